using System.Diagnostics;
using Paxi.Actors.Configuration;
using Paxi.Bench.Comparisons;
using Paxi.Bench.Processes;

namespace Paxi.Bench.Versus;

/// <summary>Three members of Paxi or of etcd, with fresh data on disk. From here on nothing tells the two apart but their names.</summary>
internal sealed class Contender(
    string name, IReadOnlyList<Uri> members, IReadOnlyList<(string Name, int Id)> processes, Task<BenchException> death, IAsyncDisposable cluster)
{
    public const string Paxi = "paxi";
    public const string Etcd = "etcd";

    private const int Members = 3;
    private static readonly TimeSpan LeaderPatience = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    private readonly Task<BenchException> _death = death;
    private readonly IAsyncDisposable _cluster = cluster;

    public string Name => name;

    /// <summary>In the order of <see cref="Session.Leader"/>.</summary>
    public IReadOnlyList<(string Name, int Id)> Processes => processes;

    /// <summary>Starts the systems, does the work, and leaves nothing of them.</summary>
    /// <exception cref="BenchException">A member died, or none leads.</exception>
    public static async Task<T> WithAsync<T>(
        VersusSpec spec, IEnumerable<string> systems, Func<List<Contender>, CancellationToken, Task<T>> work, CancellationToken cancellation)
    {
        using var directory = new TemporaryDirectory(spec.Data);
        var all = new List<Contender>();
        try
        {
            foreach (var system in systems)
            {
                // One after the other, or the second might be given a port that the first has not bound yet.
                var started = system == Paxi ? StartPaxi(spec, directory.Path) : StartEtcd(spec, directory.Path);
                all.Add(started);
                await Lives.WhileAsync(started._death, started.FindLeaderAsync, cancellation);
            }

            return await Lives.WhileAsync(Task.WhenAny(all.Select(static one => one._death)).Unwrap(), stop => work(all, stop), cancellation);
        }
        finally
        {
            await Task.WhenAll(all.Select(static one => one._cluster.DisposeAsync().AsTask()));
        }
    }

    /// <summary>New connections to the member that leads now.</summary>
    public async Task<Session> ConnectAsync(int connections, CancellationToken cancellation)
    {
        var leader = await FindLeaderAsync(cancellation);
        return await Session.OpenAsync(members[leader], leader, connections, cancellation);
    }

    private static Contender StartPaxi(VersusSpec spec, string directory)
    {
        var path = ClusterFile.Write(directory, 1, Members, servesRest: true, spec.Settings, servesEtcd: true);
        var settings = ClusterFile.Load(path, new SettingsOverrides { Algorithm = "paxos", Journal = "disk", Data = Path.Combine(directory, Paxi) });
        var cluster = LocalCluster.Start(path, settings);
        return new Contender(Paxi, [.. settings.Replicas.Select(static replica => replica.Etcd!)], cluster.Processes, cluster.Death, cluster);
    }

    private static Contender StartEtcd(VersusSpec spec, string directory)
    {
        var cluster = EtcdCluster.Start(spec.Program, Members, directory);
        return new Contender(Etcd, cluster.Clients, cluster.Processes, cluster.Death, cluster);
    }

    /// <summary>Returns once every member takes writes, so that none is still starting.</summary>
    private async Task<int> FindLeaderAsync(CancellationToken cancellation)
    {
        for (var start = Stopwatch.GetTimestamp(); ; await Task.Delay(Poll, cancellation))
        {
            try
            {
                var leader = -1;
                for (var index = 0; index < members.Count; index++)
                {
                    using var session = await Session.OpenAsync(members[index], index, 1, cancellation);
                    await session.MarkAsync(cancellation);
                    leader = await session.IsLeaderAsync(cancellation) ? index : leader;
                }

                return leader >= 0 ? leader : throw new BenchException("none says so");
            }
            catch (BenchException fault)
            {
                if (Stopwatch.GetElapsedTime(start) > LeaderPatience)
                {
                    throw new BenchException($"no member of {name} leads after {LeaderPatience.TotalSeconds} s: {fault.Message}");
                }
            }
        }
    }
}

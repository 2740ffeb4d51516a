using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using Paxi.Actors.Configuration;
using Paxi.Bench.Comparisons;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Node.Configuration;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Bench.Versus;

/// <summary>A new three-member cluster of Paxi or etcd, on disk. Once started, both are treated identically.</summary>
internal sealed class Contender(string name, IReadOnlyList<Uri> members, ProcessGroup group)
{
    public const string Paxi = "paxi";
    public const string Etcd = "etcd";
    public const int Members = 3;

    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RecoveryTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReadPoll = TimeSpan.FromMilliseconds(50);

    private long _writes;

    public string Name => name;

    /// <summary>If false, the first member takes the leader's place.</summary>
    public bool HasLeader { get; init; } = true;

    /// <summary>The members' processes, in the order that <see cref="Session.Leader"/> indexes.</summary>
    public IReadOnlyList<(string Name, int Id)> Processes => group.Processes;

    /// <summary>Where each member serves the etcd API.</summary>
    public IReadOnlyList<Uri> Addresses => members;

    public ProcessGroup Group => group;

    /// <summary>The name of a build of Paxi, counted from 0: paxi, paxi2, paxi3 and so on.</summary>
    public static string PaxiName(int build) => build == 0 ? Paxi : $"{Paxi}{build + 1}";

    /// <summary>Starts the systems, runs the work, and then stops them and removes their data.</summary>
    /// <exception cref="BenchException">A member died, or no leader was elected.</exception>
    public static async Task<T> WithAsync<T>(
        VersusSpec spec, IEnumerable<string> systems, Func<List<Contender>, CancellationToken, Task<T>> work, CancellationToken cancellation)
    {
        using var directory = new TemporaryDirectory(spec.Data);
        var all = new List<Contender>();
        try
        {
            foreach (var system in systems)
            {
                // Start one system at a time, or the second might get a port that the first has not bound yet.
                var started = system == Etcd
                    ? StartEtcd(spec, directory.Path)
                    : StartPaxi(spec, system, directory.Path);
                all.Add(started);
                await ProcessMonitor.RunWhileAliveAsync(started.Group.Death, started.FindLeaderAsync, cancellation);
            }

            var death = Task.WhenAny(all.Select(static one => one.Group.Death)).Unwrap();
            return await ProcessMonitor.RunWhileAliveAsync(death, stop => work(all, stop), cancellation);
        }
        finally
        {
            await Task.WhenAll(all.Select(static one => one.Group.DisposeAsync().AsTask()));
        }
    }

    /// <summary>The key of the next write. Each turn continues after the last one, so that all keys are used.</summary>
    public ByteString NextKey(int keys) => Session.Key('k', (Interlocked.Increment(ref _writes) - 1) % keys);

    /// <summary>New connections to the member that leads now.</summary>
    public async Task<Session> ConnectAsync(int connections, CancellationToken cancellation) =>
        await ConnectToAsync(await FindLeaderAsync(cancellation), connections, cancellation);

    public Task<Session> ConnectToAsync(int member, int connections, CancellationToken cancellation) =>
        Session.OpenAsync(members[member], member, connections, cancellation);

    /// <summary>Waits until each member has answered a linearizable read of a key.</summary>
    /// <exception cref="BenchException">A member does not answer, or does not have the key.</exception>
    public Task UntilAllReadAsync(ByteString key, CancellationToken cancellation) =>
        Task.WhenAll(members.Select(member => UntilReadAsync(member, key, cancellation)));

    /// <summary>A field of <c>/proc/PID/status</c> for the running members. It needs Linux.</summary>
    public Spread Mebibytes(string field) => Spread.Of(Processes.Select(member =>
        File.ReadLines($"/proc/{member.Id}/status")
            .FirstOrDefault(line => line.StartsWith(field, StringComparison.Ordinal)) is { } found
            ? double.Parse(found[field.Length..^"kB".Length], CultureInfo.InvariantCulture) / 1024
            : 0));

    /// <summary>Returns the leader's index once every member accepts writes, so none is still starting.</summary>
    public async Task<int> FindLeaderAsync(CancellationToken cancellation)
    {
        for (var start = Stopwatch.GetTimestamp(); ; await Task.Delay(Poll, cancellation))
        {
            try
            {
                var leader = HasLeader ? -1 : 0;
                for (var index = 0; index < members.Count; index++)
                {
                    using var session = await Session.OpenAsync(members[index], index, 1, cancellation);
                    await session.MarkAsync(cancellation);
                    leader = HasLeader && await session.IsLeaderAsync(cancellation) ? index : leader;
                }

                return leader >= 0 ? leader : throw new BenchException("no member reports that it is the leader");
            }
            catch (BenchException fault)
            {
                if (Stopwatch.GetElapsedTime(start) > LeaderTimeout)
                {
                    throw new BenchException(
                        $"{name} did not elect a leader within {LeaderTimeout.TotalSeconds} s: {fault.Message}");
                }
            }
        }
    }

    /// <summary>The configuration that replicas get with these settings.</summary>
    /// <inheritdoc cref="ClusterFile.Load" path="/exception"/>
    public static Deployment DeploymentOf(string? settings)
    {
        using var directory = new TemporaryDirectory(null);
        var path = ClusterFile.Write(directory.Path, 1, Members, servesRest: true, $"algorithm = paxos\n{settings}");
        return Deployment.Of(ClusterFile.Load(path, SettingsOverrides.None));
    }

    public static LocalCluster StartReplicas(VersusSpec spec, string name, string algorithm, string directory)
    {
        var own = Directory.CreateDirectory(Path.Combine(directory, name)).FullName;
        var path = ClusterFile.Write(own, 1, Members, servesRest: true, spec.Settings, servesEtcd: true);
        var settings = ClusterFile.Load(
            path, new SettingsOverrides { Algorithm = algorithm, Journal = "disk", Data = Path.Combine(own, "data") });
        return LocalCluster.Start(path, settings, spec.Servers[name]);
    }

    private static Contender StartPaxi(VersusSpec spec, string name, string directory)
    {
        var cluster = StartReplicas(spec, name, spec.Algorithm, directory);
        return new Contender(name, [.. cluster.Settings.Replicas.Select(static one => one.Etcd!)], cluster.Group)
        {
            HasLeader = spec.HasTotalOrder,
        };
    }

    private static Contender StartEtcd(VersusSpec spec, string directory)
    {
        var cluster = EtcdCluster.Start(spec.Program, Members, directory);
        return new Contender(Etcd, cluster.Clients, cluster.Group);
    }

    private async Task UntilReadAsync(Uri member, ByteString key, CancellationToken cancellation)
    {
        for (var start = Stopwatch.GetTimestamp(); ; await Task.Delay(ReadPoll, cancellation))
        {
            // A channel that failed to connect waits before it tries again, so each attempt has a new one.
            using var connection = new EtcdConnection(member);
            try
            {
                var read = await connection.Keys.RangeAsync(
                    new RangeRequest { Key = key }, EtcdConnection.Within(ReadTimeout));
                if (read.Kvs.Count == 0)
                {
                    throw new BenchException($"{name} at {member} has lost the key {key.ToStringUtf8()}");
                }

                return;
            }
            catch (RpcException fault)
            {
                if (Stopwatch.GetElapsedTime(start) > RecoveryTimeout)
                {
                    throw new BenchException($"{name} at {member} did not answer a read within "
                        + $"{RecoveryTimeout.TotalSeconds} s: {fault.Status.Detail}", fault);
                }
            }
        }
    }
}

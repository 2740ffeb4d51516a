using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Paxi.Actors.Store;
using Paxi.Bench.Drivers;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;

namespace Paxi.Bench.MultiRegion;

/// <summary>Paxi with a zone in each region, called through one <see cref="PaxiClient"/> for each region.</summary>
internal sealed class PaxiRegionStore : IRegionStore
{
    /// <summary>
    /// Replica 1.1 is the first to stand for election, so zone 1 is put into the leader's region. The other replicas
    /// get this setting, so that they do not overtake it while it starts.
    /// </summary>
    private const string FollowerSettings = "paxi.election-timeout = 10s";

    private readonly LocalCluster _cluster;
    private readonly ActorSystem _system;
    private readonly RegionTransport[] _transports;
    private readonly PaxiClient[] _clients;
    private readonly int _leader;

    public PaxiRegionStore(RegionSpec spec, RegionSystem system, RegionNetwork network, string directory)
    {
        _leader = spec.Leader;
        var path = ClusterFile.Write(
            directory, spec.Regions.Count, spec.MembersInRegion(system), servesRest: true,
            spec.SettingsOf(system, RegionOf));
        var settings = ClusterFile.Load(path, new SettingsOverrides
        {
            Algorithm = system.Algorithm,
            Journal = "disk",
            Data = Path.Combine(directory, "data"),
        });

        string FileOf(ReplicaId id) => Path.Combine(directory, $"{id}.hocon");
        foreach (var replica in settings.Replicas)
        {
            var port = network.Expose(replica.Remote.Port!.Value, RegionOf(replica.Id));
            var role = system == RegionSystem.Paxos && replica.Id.Zone != 1 ? FollowerSettings : "";
            File.WriteAllText(FileOf(replica.Id), FormattableString.Invariant(
                $"{File.ReadAllText(path)}\n{role}\nakka.remote.dot-netty.tcp.port = {port}\n"));
        }

        _cluster = LocalCluster.Start(FileOf, settings, spec.Build);
        foreach (var (name, process) in _cluster.Processes)
        {
            network.Place(process, RegionOf(ReplicaId.Parse(name)));
        }

        // As in an application, a client knows all replicas, and asks those of its own region first.
        _system = ActorSystem.Create("paxi-bench", QuietConfiguration.Client(settings));
        var transport = new AkkaTransport(_system, settings);
        var firsts = settings.Ids.DistinctBy(static id => id.Zone).OrderBy(RegionOf).ToList();
        _transports =
        [
            .. firsts.Select(from => new RegionTransport(transport, firsts.Where(to => to != from)
                .Select(to => ((int)to.Zone, spec.Regions.RoundTrip(RegionOf(from), RegionOf(to)))))),
        ];
        _clients =
        [
            .. firsts.Zip(_transports, (first, delayed) => PaxiClient.Start(
                _system, ClientSettings.Create(settings.Section, settings.IdsFrom(first)), delayed, $"client-{first}")),
        ];
    }

    public Task<BenchException> Death => _cluster.Death;

    /// <summary>Does nothing, because <see cref="FollowerSettings"/> places the leader at startup.</summary>
    public Task MoveLeaderAsync(int zone, CancellationToken cancellation) => Task.CompletedTask;

    public async Task<int?> FindLeaderAsync(CancellationToken cancellation)
    {
        var reply = await _clients[0].SendAsync(new Set("leader", new byte[1]), cancellation);
        return reply.Outcome != Outcome.Done ? throw new BenchException($"a write did not succeed: {reply.Error}")
            : _cluster.Settings.Algorithm == RegionSystem.Paxos.Algorithm ? RegionOf(reply.Ballot.Owner)
            : null;
    }

    public async Task<IReadOnlyList<ReplicaCount>?> CountAsync(CancellationToken cancellation)
    {
        using var counters = new ReplicaCounters(_cluster.Settings);
        var counts = await counters.ReadAsync(cancellation);
        return counts.Count == _cluster.Processes.Count ? counts : null;
    }

    public Task<IRegionClient> ConnectAsync(int zone, CancellationToken cancellation) =>
        Task.FromResult<IRegionClient>(new Client(_clients[zone - 1]));

    public IContender ContenderIn(int zone) => new Contender(_clients[zone - 1]);

    public IQueueClient QueueIn(int zone) => new PaxiQueueClient(_clients[zone - 1].SendAsync);

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_clients.Select(static client => client.DisposeAsync().AsTask()));
        Array.ForEach(_transports, static transport => transport.Dispose());
        await _system.Terminate();
        await _cluster.DisposeAsync();
    }

    private int RegionOf(ReplicaId replica) => RegionOf(replica.Zone);

    /// <summary>Zone 1 and the leader's region swap their numbers; all other zones equal their regions.</summary>
    private int RegionOf(int zone) => zone == 1 ? _leader : zone == _leader ? 1 : zone;

    private sealed class Contender(PaxiClient client) : IContender
    {
        public async Task<long> ReadRevisionAsync(string key, CancellationToken cancellation) =>
            (await client.GetEntryAsync(key, cancellation))?.ModRevision ?? 0;

        public async Task<long[]?> SwapAsync(
            string[] keys, long[] revisions, byte[] value, CancellationToken cancellation)
        {
            var answer = await client.TransactIfAsync(
                [.. keys.Zip(revisions, Condition.ModifiedAt)], [.. keys.Select(key => new Put(key, value))],
                [.. keys.Select(static key => new Scan(KeyRange.Of(key)))], cancellation);
            return answer.Succeeded ? null : [.. answer.Results.Select(static read =>
                read is ScanResult { Entries: [var entry] } ? entry.ModRevision : 0)];
        }

        public async Task<bool> WriteGuardedAsync(
            string guard, long revision, string key, byte[] value, CancellationToken cancellation) =>
            (await client.TransactIfAsync(
                [Condition.ModifiedAt(guard, revision)], [new Put(key, value)], [], cancellation)).Succeeded;
    }

    private sealed class Client(PaxiClient client) : IRegionClient
    {
        public Task WriteAsync(string key, byte[] value, CancellationToken cancellation) =>
            client.SetAsync(key, value, cancellation);

        public Task WriteAllAsync(string[] keys, byte[] value, CancellationToken cancellation) =>
            client.TransactAsync([.. keys.Select(key => new Set(key, value))], cancellation);

        public async Task<bool> ReadAsync(string key, CancellationToken cancellation) =>
            await client.GetAsync(key, cancellationToken: cancellation) is not null;

        public async Task<Func<Task>> LockAsync(string name, CancellationToken cancellation)
        {
            try
            {
                var held = await client.AcquireLockAsync(name, cancellationToken: cancellation)
                    .WaitAsync(RegionSpec.Timeout, cancellation);
                return () => held.DisposeAsync().AsTask();
            }
            catch (StoreRefusedException refusal) when (refusal.Fault == StoreFault.NoOrder)
            {
                throw new NotSupportedException(refusal.Message, refusal);
            }
        }
    }
}

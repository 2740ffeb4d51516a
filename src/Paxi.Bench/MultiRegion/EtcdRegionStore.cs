using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Paxi.Bench.Comparisons;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Node.Etcd.Messages;
using Paxi.Node.Etcd.Messages.Locks;

namespace Paxi.Bench.MultiRegion;

/// <summary>etcd with one member in each region, called through Grpc.Net.Client.</summary>
internal sealed class EtcdRegionStore : IRegionStore
{
    /// <summary>Longer than any run, so the leases need no keep-alive.</summary>
    private const int LeaseSeconds = 86_400;

    private readonly EtcdCluster _cluster;
    private readonly EtcdConnection[] _connections;

    public EtcdRegionStore(RegionSpec spec, RegionNetwork network, string directory)
    {
        _cluster = EtcdCluster.Start(
            spec.Program, spec.Regions.Count, directory, (member, port) => network.Expose(port, member + 1));
        foreach (var (member, process) in _cluster.Processes.Index())
        {
            network.Place(process.Id, member + 1);
        }

        _connections = [.. _cluster.Clients.Select(static member => new EtcdConnection(member))];
    }

    public Task<BenchException> Death => _cluster.Death;

    public async Task MoveLeaderAsync(int zone, CancellationToken cancellation)
    {
        var leader = (await FindLeaderAsync(cancellation))!.Value;
        if (leader != zone)
        {
            await _connections[leader - 1].MoveLeaderAsync(_connections[zone - 1], Options(cancellation));
        }
    }

    public async Task<int?> FindLeaderAsync(CancellationToken cancellation)
    {
        var leads = await Task.WhenAll(_connections.Select(member => member.IsLeaderAsync(Options(cancellation))));
        return leads.Contains(true) ? Array.IndexOf(leads, true) + 1 : throw new BenchException("etcd has no leader");
    }

    public Task<IReadOnlyList<ReplicaCount>?> CountAsync(CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<ReplicaCount>?>(null);

    public async Task<IRegionClient> ConnectAsync(int zone, CancellationToken cancellation)
    {
        var connection = _connections[zone - 1];
        var request = new LeaseGrantRequest { Seconds = LeaseSeconds };
        return new Client(connection, (await connection.Leases.LeaseGrantAsync(request, Options(cancellation))).Id);
    }

    public IContender ContenderIn(int zone) => new Contender(_connections[zone - 1]);

    public IQueueClient QueueIn(int zone) => new QueueClient(_connections[zone - 1]);

    public ValueTask DisposeAsync()
    {
        Array.ForEach(_connections, static connection => connection.Dispose());
        return _cluster.DisposeAsync();
    }

    private static CallOptions Options(CancellationToken cancellation) =>
        EtcdConnection.Within(RegionSpec.Timeout).WithCancellationToken(cancellation);

    private static PutRequest Put(string key, byte[] value) =>
        new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(value) };

    private static RangeRequest Range(string key) => new() { Key = ByteString.CopyFromUtf8(key) };

    /// <summary>
    /// etcd cannot add to a number, and a compare-and-swap loop would cost it more round trips. So a counter is the
    /// version of its key, which each put increments.
    /// </summary>
    private sealed class QueueClient(EtcdConnection connection) : IQueueClient
    {
        public async Task PutAsync(string key, string value, CancellationToken cancellation) =>
            await connection.Keys.PutAsync(Put(key, Encoding.UTF8.GetBytes(value)), Options(cancellation));

        public async Task<bool> MoveAsync(
            string from, string to, string value, string? counter, CancellationToken cancellation)
        {
            var source = ByteString.CopyFromUtf8(from);
            var exists = new Compare
            {
                Key = source,
                Target = Compare.Types.Target.Version,
                Result = Compare.Types.Result.Greater,
                Version = 0,
            };
            var request = new TxnRequest { Compare = { exists } };
            request.Success.Add(new RequestOp { DeleteRange = new DeleteRangeRequest { Key = source } });
            request.Success.Add(new RequestOp { Put = Put(to, Encoding.UTF8.GetBytes(value)) });
            if (counter is not null)
            {
                request.Success.Add(new RequestOp { Put = Put(counter, []) });
            }

            return (await connection.Keys.TxnAsync(request, Options(cancellation))).Succeeded;
        }

        public async Task<bool> ExistsAsync(string key, CancellationToken cancellation) =>
            await ReadCounterAsync(key, cancellation) > 0;

        public async Task<long> ReadCounterAsync(string counter, CancellationToken cancellation) =>
            (await connection.Keys.RangeAsync(Range(counter), Options(cancellation))).Kvs.FirstOrDefault()?.Version
            ?? 0;
    }

    private sealed class Contender(EtcdConnection connection) : IContender
    {
        public async Task<long> ReadRevisionAsync(string key, CancellationToken cancellation) =>
            RevisionIn(await connection.Keys.RangeAsync(Range(key), Options(cancellation)));

        public async Task<long[]?> SwapAsync(
            string[] keys, long[] revisions, byte[] value, CancellationToken cancellation)
        {
            var request = new TxnRequest
            {
                Compare = { keys.Zip(revisions, ModifiedAt) },
                Success = { keys.Select(key => new RequestOp { Put = Put(key, value) }) },
                Failure = { keys.Select(static key => new RequestOp { Range = Range(key) }) },
            };
            var answer = await connection.Keys.TxnAsync(request, Options(cancellation));
            return answer.Succeeded ? null : [.. answer.Responses.Select(static one => RevisionIn(one.Range))];
        }

        public async Task<bool> WriteGuardedAsync(
            string guard, long revision, string key, byte[] value, CancellationToken cancellation)
        {
            var request = new TxnRequest
            {
                Compare = { ModifiedAt(guard, revision) },
                Success = { new RequestOp { Put = Put(key, value) } },
            };
            return (await connection.Keys.TxnAsync(request, Options(cancellation))).Succeeded;
        }

        private static long RevisionIn(RangeResponse range) => range.Kvs.FirstOrDefault()?.ModRevision ?? 0;

        private static Compare ModifiedAt(string key, long revision) =>
            new() { Key = ByteString.CopyFromUtf8(key), Target = Compare.Types.Target.Mod, ModRevision = revision };
    }

    /// <summary>It keeps one lease for all its locks, as a session of etcd's Go client does.</summary>
    private sealed class Client(EtcdConnection connection, long lease) : IRegionClient
    {
        public async Task WriteAsync(string key, byte[] value, CancellationToken cancellation) =>
            await connection.Keys.PutAsync(Put(key, value), Options(cancellation));

        public async Task WriteAllAsync(string[] keys, byte[] value, CancellationToken cancellation)
        {
            var request = new TxnRequest { Success = { keys.Select(key => new RequestOp { Put = Put(key, value) }) } };
            await connection.Keys.TxnAsync(request, Options(cancellation));
        }

        public async Task<bool> ReadAsync(string key, CancellationToken cancellation)
        {
            var request = new RangeRequest { Key = ByteString.CopyFromUtf8(key) };
            return (await connection.Keys.RangeAsync(request, Options(cancellation))).Kvs.Count == 1;
        }

        public async Task<Func<Task>> LockAsync(string name, CancellationToken cancellation)
        {
            var request = new LockRequest { Name = ByteString.CopyFromUtf8(name), Lease = lease };
            var held = await connection.Locks.LockAsync(request, Options(cancellation));
            return async () =>
                await connection.Locks.UnlockAsync(new UnlockRequest { Key = held.Key }, Options(cancellation));
        }
    }
}

using System.Diagnostics;
using Google.Protobuf;
using Paxi.Bench.Processes;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Bench.Versus;

/// <summary>Connections to one member, which clients share in turn, and the calls of etcd's interface that the loads make.</summary>
internal sealed class Session : IAsyncDisposable
{
    public static readonly byte[] Watch = GrpcConnection.Method("Watch/Watch");
    public static readonly byte[] KeepAlive = GrpcConnection.Method("Lease/LeaseKeepAlive");

    /// <summary>For so long nothing at all may be answered.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static readonly byte[] Put = GrpcConnection.Method("KV/Put");
    private static readonly byte[] Txn = GrpcConnection.Method("KV/Txn");
    private static readonly byte[] Range = GrpcConnection.Method("KV/Range");
    private static readonly byte[] Grant = GrpcConnection.Method("Lease/LeaseGrant");
    private static readonly byte[] Status = GrpcConnection.Method("Maintenance/Status");
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);

    private readonly List<GrpcConnection> _connections = [];

    private Session(int leader) => Leader = leader;

    /// <summary>Which member it is, from 0.</summary>
    public int Leader { get; }

    public GrpcConnection this[int client] => _connections[client % _connections.Count];

    public static async Task<Session> OpenAsync(Uri address, int member, int connections, CancellationToken cancellation)
    {
        var session = new Session(member);
        try
        {
            while (session._connections.Count < connections)
            {
                session._connections.Add(await GrpcConnection.OpenAsync(address, cancellation));
            }

            return session;
        }
        catch
        {
            await session.DisposeAsync();
            throw;
        }
    }

    /// <summary>A letter, a slash and eight digits.</summary>
    public static ByteString Key(char prefix, long number) => ByteString.CopyFromUtf8($"{prefix}/{number:D8}");

    /// <summary>All keys with that letter.</summary>
    public static (ByteString Key, ByteString End) Keys(char prefix) => (ByteString.CopyFromUtf8($"{prefix}/"), ByteString.CopyFromUtf8($"{prefix}0"));

    /// <summary>The same bytes in every run.</summary>
    public static byte[] Value(int bytes)
    {
        var value = new byte[bytes];
        new Random(1).NextBytes(value);
        return value;
    }

    /// <summary>Runs clients that each take one step after the other, until it says that there is no more.</summary>
    /// <param name="step">Gets the client's number and its own, which counts the steps of all from 0.</param>
    /// <exception cref="BenchException">No step ended for <see cref="Patience"/>.</exception>
    public static async Task LoopAsync(int clients, Func<int, long, Task<bool>> step, CancellationToken cancellation)
    {
        long steps = 0;
        var all = Task.WhenAll(Enumerable.Range(0, clients).Select(async client =>
        {
            while (await step(client, Interlocked.Increment(ref steps) - 1))
            {
                cancellation.ThrowIfCancellationRequested();
            }
        }));
        for (long seen = -1; !all.IsCompleted;)
        {
            var now = Volatile.Read(ref steps);
            seen = now > seen ? now : throw Silent();
            await Task.WhenAny(all, Task.Delay(Patience, cancellation));
            cancellation.ThrowIfCancellationRequested();
        }

        // What follows may block, so it leaves the thread that reads the sockets.
        await all.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
    }

    /// <returns>False when the patience is over first.</returns>
    public static async Task<bool> UntilAsync(Func<bool> condition, TimeSpan patience, CancellationToken cancellation)
    {
        for (var start = Stopwatch.GetTimestamp(); !condition(); await Task.Delay(Poll, cancellation))
        {
            if (Stopwatch.GetElapsedTime(start) > patience)
            {
                return false;
            }
        }

        return true;
    }

    /// <returns>Null when it ended with an error; so do the next two.</returns>
    public Task<PutResponse?> PutAsync(int client, ByteString key, ByteString value, long lease = 0) =>
        this[client].CallAsync(Put, new PutRequest { Key = key, Value = value, Lease = lease }, PutResponse.Parser);

    public Task<HeaderResponse?> TransactAsync(int client, TxnRequest request) => this[client].CallAsync(Txn, request, HeaderResponse.Parser);

    public Task<LeaseTimeResponse?> GrantAsync(int client, long id, int seconds) =>
        this[client].CallAsync(Grant, new LeaseGrantRequest { Id = id, Seconds = seconds }, LeaseTimeResponse.Parser);

    /// <summary>Writes a key that no load has.</summary>
    /// <returns>The revision of that.</returns>
    public async Task<long> MarkAsync(CancellationToken cancellation) =>
        (await AnswerAsync("Put", PutAsync(0, Key('r', 0), ByteString.Empty), cancellation)).Header.Revision;

    public async Task<long> CountAsync(char prefix, CancellationToken cancellation)
    {
        var request = new RangeRequest { Key = Keys(prefix).Key, RangeEnd = Keys(prefix).End, CountOnly = true };
        return (await AnswerAsync("Range", this[0].CallAsync(Range, request, RangeResponse.Parser), cancellation)).Count;
    }

    public async Task<bool> IsLeaderAsync(CancellationToken cancellation)
    {
        var status = await AnswerAsync("Status", this[0].CallAsync(Status, new Nothing(), StatusResponse.Parser), cancellation);
        return status.Leader == status.Header.MemberId;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections)
        {
            await connection.DisposeAsync();
        }

        await Task.Yield();
    }

    private static BenchException Silent() => new($"nothing was answered for {Patience.TotalSeconds} s");

    private static async Task<T> AnswerAsync<T>(string method, Task<T?> call, CancellationToken cancellation)
    {
        await Task.WhenAny(call, Task.Delay(Patience, cancellation));
        cancellation.ThrowIfCancellationRequested();
        return call.IsCompleted
            ? await call.ConfigureAwait(ConfigureAwaitOptions.ForceYielding) ?? throw new BenchException($"{method} ended with an error")
            : throw Silent();
    }
}

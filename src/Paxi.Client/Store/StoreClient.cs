using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// The watches, leases, locks and scans of one <see cref="IPaxiClient"/>, built on that client's <c>SendAsync</c>.
/// </summary>
internal sealed class StoreClient : StoreClientBase
{
    private readonly Func<Command, CancellationToken, Task<Reply>> _send;
    private volatile bool _hasSeenRevisions;
    private long _watchAnsweredAt;
    private int _runningDeletes;

    public StoreClient(Func<Command, CancellationToken, Task<Reply>> send, TimeProvider time)
        : this(send, new ClientRuntime(time))
    {
    }

    public StoreClient(Func<Command, CancellationToken, Task<Reply>> send, ClientRuntime runtime)
        : base(runtime)
    {
        _send = send;
        Watches = new WatchManager(this);
        Leases = new LeaseManager(this);
        KeyLeases = new SingleKeyLeases(this, Leases, send);
        Waiters = new LocalWaiters(runtime);
        Ranges = new RangeReader(this, send);
    }

    public WatchManager Watches { get; }

    public LeaseManager Leases { get; }

    public SingleKeyLeases KeyLeases { get; }

    public LocalWaiters Waiters { get; }

    public RangeReader Ranges { get; }

    /// <summary>When a replica last answered a read of any watch, in ticks of <c>Now</c>.</summary>
    public long WatchAnsweredAt => Volatile.Read(ref _watchAnsweredAt);

    /// <summary>How many instances of <see cref="KeyByKeyDelete"/> are running.</summary>
    public int RunningDeletes => Volatile.Read(ref _runningDeletes);

    protected override bool HasSeenRevisions => _hasSeenRevisions;

    /// <summary>Also marks all leases as lost.</summary>
    public override void Close()
    {
        base.Close();
        Leases.LoseAll();
    }

    public override async Task<Reply> SendAsync(StoreCommand command, CancellationToken cancellation)
    {
        var sent = command is { Mode: null, NeedsLinearizableDefault: false }
            ? command with { Mode = ReadMode.Log }
            : command;
        var reply = await KeyLeases.SendAsync(sent, cancellation).ConfigureAwait(false);
        if (!_hasSeenRevisions && reply.Store is { Revision: > 0 })
        {
            _hasSeenRevisions = true;
        }

        if (reply.Outcome == Outcome.Done && ShowsThatWatchesAreServed(command))
        {
            Volatile.Write(ref _watchAnsweredAt, Now);
        }

        if (reply.FailureKind == FailureKind.ClientStopped)
        {
            Close();
        }

        return reply;
    }

    /// <summary>Sends any command that uses no lease, as it is.</summary>
    public Task<Reply> SendCommandAsync(Command command, CancellationToken cancellationToken) =>
        _send(command, cancellationToken);

    public Task<ScanResult> ScanPageAsync(Scan scan, CancellationToken cancellation) =>
        Ranges.PageAsync(scan, cancellation);

    public void CountDeletes(int change) => Interlocked.Add(ref _runningDeletes, change);

    public async Task<DeleteResult> DeleteRangeAsync(KeyRange range, CancellationToken cancellationToken)
    {
        var command = new DeleteRange(range);
        var reply = await SendAsync(command, cancellationToken).ConfigureAwait(false);
        if (range.IsSingle || reply.Store is not StoreRefusal { Fault: StoreFault.NoOrder })
        {
            return reply.Store as DeleteResult ?? throw ExceptionFor(command, reply, cancellationToken);
        }

        var deletion = await new KeyByKeyDelete(this, range).RunAsync(cancellationToken).ConfigureAwait(false);
        return deletion.Stop switch
        {
            null => new DeleteResult(deletion.Deleted, []) { Revision = StoreResult.NoRevision },
            var stop when deletion.HasFailed => throw ExceptionFor(command, stop, cancellationToken),
            var stop => throw Fault(Replies.Unknown(deletion.PartialError, stop.FailureKind)),
        };
    }

    public async Task CompactAsync(long revision, CancellationToken cancellation)
    {
        await Runtime.DelayAsync(Compact.Grace, cancellation).ConfigureAwait(false);
        await DoAsync<StoreResult>(new Compact(revision), cancellation).ConfigureAwait(false);
    }

    public async Task<long> CountAsync(KeyRange range, CancellationToken cancellation) =>
        (await ScanPageAsync(new Scan(range) { CountOnly = true }, cancellation).ConfigureAwait(false)).Count;

    public async Task<long> AddAsync(string key, long amount, CancellationToken cancellationToken) =>
        (await DoAsync<AddResult>(new Add(key, amount), cancellationToken).ConfigureAwait(false)).Value;

    public async Task<StoreEntry?> GetEntryAsync(string key, CancellationToken cancellation)
    {
        var scan = new Scan(KeyRange.Of(key));
        var read = scan with { NeedsLinearizableDefault = true };
        var found = await DoAsync<ScanResult>(read, cancellation).ConfigureAwait(false);
        if (found.Entries is [{ ModRevision: <= 0 }])
        {
            // A client that may not write keeps the entry without a revision, which no condition accepts.
            var reply = await SendAsync(RangeReader.StartingRevisions(scan), cancellation).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            found = reply.Store is ConditionalResult { Results: [ScanResult counted] } ? counted : found;
        }

        return found.Entries is [var entry] ? entry : null;
    }

    private static bool ShowsThatWatchesAreServed(StoreCommand answered) => answered switch
    {
        // The scans of a watch ask for deleted keys.
        ScanKeys scan => scan.WantsDeleted,

        // A replica that is cut off still answers a local read of changes that it is not asked to hold.
        ReadChanges read => read.Mode != ReadMode.Any || WatchHold.ChannelOf(read) is not null,
        _ => false,
    };
}

using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Client.Sessions;
using Paxi.Core.Commands;

namespace Paxi.Client.WatchesAndLeases;

/// <summary>
/// The state that the watches, leases and locks of one <see cref="IPaxiClient"/> share. It needs only that client's
/// <c>SendAsync</c>.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer holds nothing to release.")]
internal sealed class StoreClient
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(500);

    private readonly Func<Command, CancellationToken, Task<Reply>> _send;
    private readonly CancellationTokenSource _closed = new();
    private readonly long _origin;
    private readonly RangeReader _ranges;
    private volatile bool _hasSeenRevisions;
    private volatile StoreKind _kind;
    private long _watchAnsweredAt;

    public StoreClient(Func<Command, CancellationToken, Task<Reply>> send, TimeProvider time)
    {
        (_send, Time, _origin) = (send, time, time.GetTimestamp());
        Watches = new WatchChannels(this);
        Leases = new LeaseRenewer(this);
        KeyLeases = new SingleKeyLeases(this);
        Waiters = new LocalWaiters(time);
        _ranges = new RangeReader(this);
    }

    public TimeProvider Time { get; }

    public WatchChannels Watches { get; }

    public LeaseRenewer Leases { get; }

    public SingleKeyLeases KeyLeases { get; }

    public LocalWaiters Waiters { get; }

    /// <summary>Cancelled when the client stops or is disposed of.</summary>
    public CancellationToken Closed => _closed.Token;

    /// <summary>The monotonic clock, in ticks.</summary>
    public long Now => Time.GetElapsedTime(_origin).Ticks;

    /// <summary>When a replica last answered a read of any watch, in ticks of <see cref="Now"/>.</summary>
    public long WatchAnsweredAt => Volatile.Read(ref _watchAnsweredAt);

    /// <summary>Runs a loop that serves many callers, outside the trace of the one that happens to start it.</summary>
    public static void Detach(Func<Task> loop) =>
        ThreadPool.UnsafeQueueUserWorkItem(static loop => _ = loop(), loop, preferLocal: false);

    /// <summary>
    /// Whether a retry may succeed: the command was not answered, a queue was full, or the replica is behind.
    /// </summary>
    public bool IsTransient(Reply reply) => reply switch
    {
        { FailureKind: FailureKind.ClusterReplaced } => false,
        { Outcome: Outcome.Unknown } => true,
        { Store: StoreRefusal { Fault: StoreFault.NotBegun } } => _hasSeenRevisions,
        _ => reply.FailureKind is FailureKind.TimedOut or FailureKind.Cancelled or FailureKind.Overloaded
            or FailureKind.NoQuorum or FailureKind.Unavailable,
    };

    public static PaxiException Fault(Reply reply, bool isRead = false) => reply switch
    {
        { Outcome: Outcome.Unknown } when isRead => PaxiUnknownOutcomeException.OfRead(reply),
        { Outcome: Outcome.Unknown } => new PaxiUnknownOutcomeException(reply),
        { Store: StoreRefusal } => new StoreRefusedException(reply),
        _ => new PaxiFailedException(reply),
    };

    /// <summary>Makes watches and waits throw from now on, and marks all leases as lost.</summary>
    public void Close()
    {
        _ = _closed.CancelAsync();
        Leases.LoseAll();
    }

    /// <exception cref="PaxiFailedException">The client is closed.</exception>
    public void ThrowIfEnded(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (_closed.IsCancellationRequested)
        {
            throw new PaxiFailedException(Replies.Failed(Replies.Stopped, FailureKind.ClientStopped));
        }
    }

    /// <summary>A read without a mode is linearizable, whatever the client's default is.</summary>
    public async Task<Reply> SendAsync(StoreCommand command, CancellationToken cancellation)
    {
        var sent = command.Mode is null ? command with { Mode = ReadMode.Log } : command;
        var reply = await KeyLeases.SendAsync(sent, _send, cancellation).ConfigureAwait(false);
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

    private static bool ShowsThatWatchesAreServed(StoreCommand answered) => answered switch
    {
        // The scans of a watch ask for deleted keys.
        ScanKeys scan => scan.WantsDeleted,

        // A replica that is cut off still answers a local read of changes that it is not asked to hold.
        ReadChanges read => read.Mode != ReadMode.Any || WatchHold.ChannelOf(read) is not null,
        _ => false,
    };

    /// <summary>Sends a command once, and throws unless it succeeds.</summary>
    public async Task<T> DoAsync<T>(StoreCommand command, CancellationToken cancellation)
        where T : StoreResult
    {
        var reply = await SendAsync(command, cancellation).ConfigureAwait(false);
        return reply.Outcome == Outcome.Done ? (T)reply.Store! : throw Ending(command, reply, cancellation);
    }

    /// <summary>Sends a plain read once, and throws unless it succeeds. Null if the key is absent.</summary>
    public async Task<ReadOnlyMemory<byte>?> GetAsync(Get get, CancellationToken cancellation)
    {
        var reply = await _send(get, cancellation).ConfigureAwait(false);
        if (reply.Outcome == Outcome.Done)
        {
            return reply.Value;
        }

        Exception fault = Fault(reply, isRead: true);
        throw cancellation.IsCancellationRequested
            ? new OperationCanceledException(reply.Error, fault, cancellation)
            : fault;
    }

    /// <summary>Sends an idempotent command with priority, and retries until it succeeds or is refused.</summary>
    /// <param name="onUnknownOutcome">
    /// Called for each attempt whose outcome is unknown. A later refusal says nothing about those.
    /// </param>
    public async Task<T> DoWithRetriesAsync<T>(
        StoreCommand command, CancellationToken cancellation, Action<Reply>? onUnknownOutcome = null)
        where T : StoreResult =>
        (T)(await SendWithRetriesAsync(command, cancellation, onUnknownOutcome).ConfigureAwait(false)).Store!;

    /// <summary>Retries an idempotent command until it succeeds or is refused, and returns the reply.</summary>
    public async Task<Reply> SendWithRetriesAsync(
        StoreCommand command, CancellationToken cancellation, Action<Reply>? onUnknownOutcome = null)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Closed);
        command = command with { HasPriority = true };
        Reply? unknown = null;
        for (var failures = 0; ; failures++)
        {
            var reply = await SendAsync(command, ended.Token).ConfigureAwait(false);
            if (reply.Outcome == Outcome.Done)
            {
                return reply;
            }

            if (reply.Outcome == Outcome.Unknown)
            {
                unknown = reply;
                onUnknownOutcome?.Invoke(reply);
            }

            if (!ended.IsCancellationRequested && (!IsTransient(reply) || KeyCursor.IsRefusedScan(command, reply)))
            {
                throw Fault(reply, StoreBodies.IsReadOnly(command));
            }

            await PauseAsync(failures, ended.Token).ConfigureAwait(false);
            if (cancellation.IsCancellationRequested)
            {
                throw Ending(command, unknown ?? reply, cancellation);
            }

            ThrowIfEnded(CancellationToken.None);
        }
    }

    /// <summary>
    /// Retries a cleanup for a few seconds, and then leaves it to the expiry of the lease. No outcome throws an
    /// exception.
    /// </summary>
    public async Task CleanUpAsync(StoreCommand command)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(5), Time);
        command = command with { HasPriority = true };
        for (var failures = 0; !timeout.IsCancellationRequested; failures++)
        {
            if (!IsTransient(await SendAsync(command, timeout.Token).ConfigureAwait(false)))
            {
                return;
            }

            await PauseAsync(failures, timeout.Token).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Backs off for longer with each consecutive failure. Cancellation ends the wait without an exception.
    /// </summary>
    public Task PauseAsync(int failures, CancellationToken cancellation) =>
        SleepAsync(failures < 6 ? MinBackoff * (1 << failures) : MaxBackoff, cancellation);

    public async Task SleepAsync(TimeSpan time, CancellationToken cancellation)
    {
        var delay = Task.Delay(time, Time, cancellation);
        if (BlockingCall.IsActive)
        {
            // The timer fires on the thread pool.
            BlockingCall.Wait(delay, time);
            return;
        }

        await delay.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task<ScanResult> ScanPageAsync(Scan scan, CancellationToken cancellation) =>
        _ranges.PageAsync(scan, cancellation);

    /// <summary>All pages of a scan in the order of keys, at the revision of the first if there is one.</summary>
    public async IAsyncEnumerable<StoreEntry> ScanAsync(
        Scan scan, [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (true)
        {
            var page = await ScanPageAsync(scan, cancellation).ConfigureAwait(false);
            foreach (var entry in page.Entries)
            {
                yield return entry;
            }

            if (!page.HasMore)
            {
                yield break;
            }

            scan = scan with
            {
                Range = scan.Range.After(page.Entries[^1].Key),
                Revision = scan.Revision == 0 ? page.Revision : scan.Revision,
            };
        }
    }

    public async Task CompactAsync(long revision, CancellationToken cancellation)
    {
        await Task.Delay(Compact.Grace, Time, cancellation).ConfigureAwait(false);
        await DoAsync<StoreResult>(new Compact(revision), cancellation).ConfigureAwait(false);
    }

    public async Task<long> CountAsync(KeyRange range, CancellationToken cancellation) =>
        (await ScanPageAsync(new Scan(range) { CountOnly = true }, cancellation).ConfigureAwait(false)).Count;

    public async Task<StoreEntry?> GetEntryAsync(string key, CancellationToken cancellation)
    {
        var scan = new Scan(KeyRange.Of(key));
        var found = await DoAsync<ScanResult>(scan, cancellation).ConfigureAwait(false);
        if (found.Entries is [{ ModRevision: 0 }])
        {
            // A client that may not write keeps the entry without a revision, on which no condition will hold.
            var reply = await SendAsync(StartingRevisions(scan), cancellation).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            found = reply.Store is ConditionalResult { Results: [ScanResult counted] } ? counted : found;
        }

        return found.Entries is [var entry] ? entry : null;
    }

    /// <summary>
    /// The scan of one key as a command that counts as a write, which gives the key a revision where each key has its
    /// own log. It changes no value: its condition always holds, and only makes the gateway ask for revisions.
    /// </summary>
    public static Conditional StartingRevisions(Scan scan) => new(
        [new Condition(scan.Range, EntryField.ModRevision, Relation.Greater) { Number = -1 }],
        [scan],
        [new DeleteRange(scan.Range)]);

    /// <summary>Asks the cluster which revisions it has. Asking enables per-key revisions.</summary>
    /// <exception cref="PaxiException">No answer came, or not every voter supports revisions yet.</exception>
    public async Task<StoreKind> KindAsync(CancellationToken cancellation)
    {
        if (_kind == StoreKind.Plain)
        {
            if (await OffersAsync(new GetStoreStatus(), cancellation).ConfigureAwait(false))
            {
                _kind = StoreKind.OneLog;
            }
            else
            {
                var hasRevisions = await OffersAsync(ClientProbes.Revisions, cancellation).ConfigureAwait(false);
                _kind = hasRevisions ? StoreKind.PerKey : StoreKind.Plain;
            }
        }

        return _kind;
    }

    private async Task<bool> OffersAsync(StoreCommand read, CancellationToken cancellation)
    {
        var reply = await SendAsync(read with { Mode = ReadMode.Any }, cancellation).ConfigureAwait(false);
        return reply.Outcome == Outcome.Done || (reply.Store is StoreRefusal { Fault: StoreFault.NoOrder }
            ? false
            : throw Ending(read, reply, cancellation));
    }

    /// <summary>A grant or a renewal has none, because its lease expires.</summary>
    private static bool HasLastingEffect(StoreCommand command) =>
        !StoreBodies.IsReadOnly(command) && command is not (GrantLease or RenewLeases);

    /// <summary>Picks the exception. A cancellation must not hide an unknown outcome that matters.</summary>
    private static Exception Ending(StoreCommand command, Reply reply, CancellationToken cancellation) =>
        cancellation.IsCancellationRequested && (reply.Outcome == Outcome.Failed || !HasLastingEffect(command))
            ? new OperationCanceledException(reply.Error, Fault(reply, StoreBodies.IsReadOnly(command)), cancellation)
            : Fault(reply, StoreBodies.IsReadOnly(command));
}

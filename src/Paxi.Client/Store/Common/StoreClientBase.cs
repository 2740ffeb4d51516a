using System.Diagnostics.CodeAnalysis;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// Sends store commands, retries them, and turns failures into exceptions. Watches, leases and scans are built on it.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer holds nothing to release.")]
internal abstract class StoreClientBase(ClientRuntime runtime)
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _closed = new();
    private readonly long _origin = runtime.Time.GetTimestamp();
    private volatile bool _hasTotalOrder;
    private volatile bool _hasKeyLogs;

    public ClientRuntime Runtime => runtime;

    public TimeProvider Time => runtime.Time;

    /// <summary>Cancelled when the client stops or is disposed of.</summary>
    public CancellationToken Closed => _closed.Token;

    /// <summary>The monotonic clock, in ticks.</summary>
    public long Now => Time.GetElapsedTime(_origin).Ticks;

    /// <summary>Whether a reply has had a revision. A replica that has none is then only behind.</summary>
    protected abstract bool HasSeenRevisions { get; }

    /// <summary>Whether a scan cannot be served now. A watch then decides itself when to scan again.</summary>
    public static bool IsRefusedScan(StoreCommand command, Reply reply) =>
        command is ScanKeys && reply is { Outcome: Outcome.Failed, Store: null }
        && reply.FailureKind is FailureKind.NoQuorum or FailureKind.Overloaded or FailureKind.Unavailable
            or FailureKind.FailedPrecondition;

    /// <summary>
    /// Whether a retry may succeed: the command was not answered, a queue was full, or the replica is behind.
    /// </summary>
    public bool IsTransient(Reply reply) => reply switch
    {
        { FailureKind: FailureKind.ClusterReplaced } => false,
        { Outcome: Outcome.Unknown } => true,
        { Store: StoreRefusal { Fault: StoreFault.NotBegun } } => HasSeenRevisions,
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

    /// <summary>The exception for a command that has not succeeded, and may have been cancelled.</summary>
    public static Exception ExceptionFor(StoreCommand command, Reply reply, CancellationToken cancellation)
    {
        var fault = Fault(reply, StoreBodies.IsReadOnly(command));

        // A cancellation must not hide that the command may have taken effect.
        var mayHaveEffect = reply.Outcome != Outcome.Failed && HasLastingEffect(command);
        return cancellation.IsCancellationRequested && !mayHaveEffect
            ? new OperationCanceledException(reply.Error, fault, cancellation)
            : fault;
    }

    /// <summary>Makes watches and waits throw from now on.</summary>
    public virtual void Close() => runtime.Cancel(_closed);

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
    public abstract Task<Reply> SendAsync(StoreCommand command, CancellationToken cancellation);

    /// <summary>Sends a command once, and throws unless it succeeds.</summary>
    public async Task<T> DoAsync<T>(StoreCommand command, CancellationToken cancellation)
        where T : StoreResult
    {
        var reply = await SendAsync(command, cancellation).ConfigureAwait(false);
        return reply.Outcome == Outcome.Done ? (T)reply.Store! : throw ExceptionFor(command, reply, cancellation);
    }

    /// <summary>Sends an idempotent command with priority, and retries until it succeeds or is refused.</summary>
    /// <param name="onUnknownOutcome">
    /// Called for each attempt whose outcome is unknown. A later refusal says nothing about those.
    /// </param>
    public async Task<T> DoWithRetriesAsync<T>(
        StoreCommand command, CancellationToken cancellation, Action<Reply>? onUnknownOutcome = null)
        where T : StoreResult
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Closed);
        command = command with { HasPriority = true };
        Reply? unknown = null;
        for (var failures = 0; ; failures++)
        {
            var reply = await SendAsync(command, ended.Token).ConfigureAwait(false);
            if (reply.Outcome == Outcome.Done)
            {
                return (T)reply.Store!;
            }

            if (reply.Outcome == Outcome.Unknown)
            {
                unknown = reply;
                onUnknownOutcome?.Invoke(reply);
            }

            var isFinal = !IsTransient(reply) || IsRefusedScan(command, reply);
            if (isFinal && !ended.IsCancellationRequested)
            {
                throw Fault(reply, StoreBodies.IsReadOnly(command));
            }

            await PauseAsync(failures, ended.Token).ConfigureAwait(false);
            if (cancellation.IsCancellationRequested)
            {
                throw ExceptionFor(command, unknown ?? reply, cancellation);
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

    public async Task SleepAsync(TimeSpan duration, CancellationToken cancellation)
    {
        var delay = runtime.DelayAsync(duration, cancellation);
        if (BlockingCall.IsActive)
        {
            // The timer fires on the thread pool.
            BlockingCall.Wait(delay, duration);
            return;
        }

        await delay.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Whether each key has its own log and revisions. Asking enables those revisions.</summary>
    /// <exception cref="PaxiException">No answer came, or not every voter supports revisions yet.</exception>
    public async Task<bool> HasKeyLogsAsync(CancellationToken cancellation)
    {
        if (_hasTotalOrder || _hasKeyLogs)
        {
            return _hasKeyLogs;
        }

        if (await OffersAsync(new GetStoreStatus(), cancellation).ConfigureAwait(false))
        {
            _hasTotalOrder = true;
            return false;
        }

        return _hasKeyLogs = await OffersAsync(ClientProbes.Revisions, cancellation).ConfigureAwait(false);
    }

    private async Task<bool> OffersAsync(StoreCommand read, CancellationToken cancellation)
    {
        var reply = await SendAsync(read with { Mode = ReadMode.Any }, cancellation).ConfigureAwait(false);
        return reply switch
        {
            { Outcome: Outcome.Done } => true,
            { Store: StoreRefusal { Fault: StoreFault.NoOrder } } => false,
            _ => throw ExceptionFor(read, reply, cancellation),
        };
    }

    /// <summary>A grant or a renewal has none, because its lease expires.</summary>
    private static bool HasLastingEffect(StoreCommand command) =>
        !StoreBodies.IsReadOnly(command) && command is not (GrantLease or RenewLeases);
}

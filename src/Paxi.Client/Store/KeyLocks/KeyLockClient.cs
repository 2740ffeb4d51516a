using System.Runtime.CompilerServices;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>
/// Runs the locks and elections of one client on a protocol without a total order, where a lock is a
/// <see cref="LockRecord"/> in a single key. It sends the commands of their <see cref="LockStep"/>s, and caches the
/// last record that it saw of each lock (a sighting). Thread-safe.
/// </summary>
internal sealed class KeyLockClient
{
    /// <summary>The most locks whose last record is remembered. Forgetting one costs only time.</summary>
    private const int MaxSightings = 4096;

    /// <summary>
    /// A call that does not wait through outages throws after its commands have failed for this long.
    /// </summary>
    private static readonly TimeSpan OutageTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan OwnRecordPollInterval = TimeSpan.FromSeconds(1);

    private static readonly ConditionalWeakTable<StoreClient, KeyLockClient> ByStore = [];

    private readonly Dictionary<string, LockSighting> _sightings = [];
    private volatile bool _isNeeded;
    private volatile bool _isNeedKnown;
    private volatile bool _hasRevisions;

    private KeyLockClient(StoreClient store) =>
        (Store, Clock) = (store, new LockClock(() => store.Now, store.Time.GetUtcNow));

    public StoreClient Store { get; }

    public LockClock Clock { get; }

    /// <summary>Whether the cluster has refused a lease or a range because it has no total order.</summary>
    /// <remarks>Null until it is known.</remarks>
    public bool? IsNeeded
    {
        get => _isNeedKnown ? _isNeeded : null;
        set => (_isNeeded, _isNeedKnown) = (value == true, value is not null);
    }

    public static KeyLockClient Of(StoreClient store) => ByStore.GetOrAdd(store, static store => new(store));

    /// <summary>Asks the nearest replica, unless <see cref="IsNeeded"/> is known.</summary>
    /// <exception cref="PaxiException">It did not answer.</exception>
    public async Task<bool> IsNeededAsync(CancellationToken cancellation)
    {
        if (IsNeeded is null)
        {
            var status = new GetStoreStatus { Mode = ReadMode.Any, HasPriority = true };
            var reply = await Store.SendAsync(status, cancellation).ConfigureAwait(false);
            IsNeeded = reply.Outcome != Outcome.Done
                && (reply.Store is StoreRefusal { Fault: StoreFault.NoOrder }
                    ? true
                    : throw StoreClient.Fault(reply, isRead: true));
        }

        return _isNeeded;
    }

    public async Task<IClientLock> AcquireAsync(string name, LockOptions options, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Store.Closed);
        using var waiter = Store.Waiters.Add(name, createRevision: 0);
        await waiter.WaitUntilEarliestAsync(ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (true)
        {
            var (held, _) = await AttemptAsync(name, options, LockWait.UntilAcquired, cancellation)
                .ConfigureAwait(false);
            if (held is not null)
            {
                return held;
            }
        }
    }

    public async Task<IClientLock?> TryAcquireAsync(string name, LockOptions options, CancellationToken cancellation)
    {
        var (held, isLate) = await AttemptAsync(name, options, LockWait.Never, cancellation).ConfigureAwait(false);
        return isLate
            ? throw StoreRefusedException.Of(StoreFault.NoSuchLease, $"the lock '{name}' could not be renewed in time")
            : held;
    }

    /// <summary>Makes one attempt of an acquisition that any client can repeat with the same ID.</summary>
    /// <returns>The attempt after its last step. Nothing renews the lock.</returns>
    public async Task<LockAcquisition> ContinueAsync(
        string name, long id, LockOptions options, bool waits, CancellationToken cancellation)
    {
        using var waiter = waits ? Store.Waiters.Add(name, createRevision: 0) : null;
        var turn = waiter?.WaitUntilEarliestAsync(cancellation) ?? Task.CompletedTask;

        // The earlier waiters of this client may be waiting for another attempt of this acquisition.
        while (!turn.IsCompleted && !await SeemsHeldByAsync(name, id, cancellation).ConfigureAwait(false))
        {
            await Task.WhenAny(turn, Store.SleepAsync(OwnRecordPollInterval, cancellation)).ConfigureAwait(false);
        }

        var (view, wait) = (ViewOf(name), waits ? LockWait.UntilAcquired : LockWait.Never);
        var attempt = new LockAcquisition(view, id, options.TimeToLive, Encoding.UTF8.GetBytes(options.Value), wait)
        {
            IsRepeatable = true,
        };
        try
        {
            await RunAsync(attempt.Steps(), waits, cancellation).ConfigureAwait(false);
            return attempt;
        }
        finally
        {
            await FinishAttemptAsync(view, attempt.Tenure is null ? attempt.Cleanup : []).ConfigureAwait(false);
        }
    }

    public async Task<StoreEntry?> LeaderAsync(string name, CancellationToken cancellation)
    {
        var view = ViewOf(name);
        var reader = new LeaderReader(view);
        try
        {
            await RunAsync(reader.Read(), waitsThroughOutages: false, cancellation).ConfigureAwait(false);
            return EntryOf(view, reader.Leader);
        }
        finally
        {
            CacheSighting(name, view.Sighting);
        }
    }

    public async IAsyncEnumerable<StoreEntry?> ObserveAsync(
        string name, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var view = ViewOf(name);
        var reader = new LeaderReader(view);
        for (var steps = reader.Read(); ; steps = reader.ReadNext())
        {
            await RunAsync(steps, waitsThroughOutages: true, cancellation).ConfigureAwait(false);
            yield return EntryOf(view, reader.Leader);
        }
    }

    /// <summary>
    /// Caches the released record, because the replica that this client reads from may not have it yet. If the release
    /// has failed, the next acquisition finds that out.
    /// </summary>
    public void RememberRelease(string name, LockRecord released) =>
        CacheSighting(name, new LockSighting(released, Store.Now), unlessLater: true);

    /// <summary>Runs the steps: sends their commands and sleeps for their pauses.</summary>
    /// <exception cref="PaxiException">
    /// A required command was refused, or not answered and it does not wait.
    /// </exception>
    public async Task RunAsync(IEnumerable<LockStep> steps, bool waitsThroughOutages, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Store.Closed);
        Store.ThrowIfEnded(cancellation);
        using var pauses = new LockPauses(Store);
        long? failingSince = null;
        foreach (var step in steps)
        {
            if (step.Posted is not null)
            {
                Store.Runtime.Detach(() => PostAsync(step));
                continue;
            }

            var sentAt = Store.Now;
            if (step.Commands.Count == 0)
            {
                await pauses.WaitAsync(step, ended.Token).ConfigureAwait(false);
            }

            // A blocking call cannot send a command before it has the reply to the previous one.
            var followed = BlockingCall.IsActive ? 0 : step.Commands.Count - 1;
            var sent = step.Commands
                .Select((command, index) => command with { HasPriority = true, IsFollowed = index < followed })
                .Select(command => Store.SendAsync(command, ended.Token))
                .ToArray();
            for (var index = 0; index < sent.Length; index++)
            {
                step.Replies[index] = await sent[index].ConfigureAwait(false);
            }

            Store.ThrowIfEnded(cancellation);
            if (!step.IsRequired)
            {
                continue;
            }

            var reply = step.Replies[0];
            _hasRevisions |= reply.Outcome == Outcome.Done;
            failingSince = reply.Outcome == Outcome.Done ? null : failingSince ?? sentAt;
            if (failingSince is { } since
                && !(IsTransient(reply) && (waitsThroughOutages || Store.Now - since < OutageTimeout.Ticks)))
            {
                throw Fault(reply);
            }
        }
    }

    /// <summary>
    /// CreateRevision is the fencing token (<see cref="ClientConditions"/>), and Version counts the leader's values.
    /// There is no lease, but a put with the lease 0 would make its key permanent, so the store must refuse this one.
    /// </summary>
    private static StoreEntry? EntryOf(LockView view, LockRecord? leader) => leader is null
        ? null
        : new(
            view.Keys.State, leader.Value, CreateRevision: leader.Fence, ModRevision: StoreResult.NoRevision,
            leader.Version, Lease: StoreResult.NoRevision);

    private static PaxiException Fault(Reply reply) =>
        StoreClient.Fault(reply.Store is StoreRefusal { Fault: StoreFault.NoOrder }
            ? reply with
            {
                Error = $"locks need a linearizable compare-and-set, which this protocol lacks: {reply.Error}",
            }
            : reply);

    private async Task PostAsync(LockStep step)
    {
        if (await Store.SendAsync(step.Commands[0], Store.Closed).ConfigureAwait(false) is { Outcome: Outcome.Done })
        {
            step.Posted!();
        }
    }

    private bool IsTransient(Reply reply) =>
        Store.IsTransient(reply) || (_hasRevisions && reply.Store is StoreRefusal { Fault: StoreFault.NotBegun });

    /// <returns>The lock, or whether it was acquired too late to be of use.</returns>
    private async Task<(HeldKeyLock? Held, bool IsLate)> AttemptAsync(
        string name, LockOptions options, LockWait wait, CancellationToken cancellation)
    {
        var view = ViewOf(name);
        var id = LeaseManager.NewId(Store.Runtime.Random);
        var acquisition = new LockAcquisition(
            view, id, options.TimeToLive, Encoding.UTF8.GetBytes(options.Value), wait);
        HeldKeyLock? held = null;
        try
        {
            await RunAsync(acquisition.Steps(), wait == LockWait.UntilAcquired, cancellation).ConfigureAwait(false);
            if (acquisition.Tenure is { First.TimeToLive: var timeToLive } tenure
                && Store.Now < acquisition.RenewedAt + LeaseState.Validity(timeToLive))
            {
                held = new HeldKeyLock(this, tenure, Store.Leases.Keep(tenure, timeToLive, acquisition.RenewedAt));
            }

            return (held, held is null && acquisition.Tenure is not null);
        }
        finally
        {
            await FinishAttemptAsync(view, held is null ? acquisition.Cleanup : []).ConfigureAwait(false);
        }
    }

    private Task FinishAttemptAsync(LockView view, IEnumerable<Conditional> cleanup)
    {
        CacheSighting(view.Keys.Name, view.Sighting);
        return Task.WhenAll(Store.Closed.IsCancellationRequested ? [] : cleanup.Select(Store.CleanUpAsync));
    }

    private async Task<bool> SeemsHeldByAsync(string name, long holder, CancellationToken cancellation)
    {
        Store.ThrowIfEnded(cancellation);
        var read = await Store.SendAsync(new KeyLock(name).ReadState(ReadMode.Any), cancellation).ConfigureAwait(false);
        return read.Store is ConditionalResult result && KeyLock.Found(result) is { } bytes
            && LockRecord.Parse(bytes) is { IsHeld: true } record && record.Holder == holder;
    }

    private LockView ViewOf(string name)
    {
        lock (_sightings)
        {
            return new LockView(new KeyLock(name), Clock, _sightings.GetValueOrDefault(name));
        }
    }

    private void CacheSighting(string name, LockSighting? sighting, bool unlessLater = false)
    {
        lock (_sightings)
        {
            if (_sightings.Remove(name, out var known) && unlessLater && known.Record.IsAfter(sighting!.Record))
            {
                sighting = known;
            }

            if (_sightings.Count == MaxSightings)
            {
                _sightings.Clear();
            }

            if (sighting is not null)
            {
                var claim = sighting.Record is { IsHeld: false, Value: { Length: <= LockTurn.MaxClaimBytes } value }
                    ? value.ToArray()
                    : null;
                _sightings[name] = sighting with { Record = sighting.Record with { Value = claim } };
            }
        }
    }
}

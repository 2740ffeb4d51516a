using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Gateway;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

/// <summary>A signal to the gateway's <see cref="StoreAdmission"/>, which proposes the maintenance commands.</summary>
internal sealed record StoreSignal(string Name) : IAdmissionMessage, INoSerializationVerificationNeeded
{
    public static readonly StoreSignal Ticked = new(nameof(Ticked));
    public static readonly StoreSignal TickDue = new(nameof(TickDue));
    public static readonly StoreSignal BeginDue = new(nameof(BeginDue));
    public static readonly StoreSignal TrimBegan = new(nameof(TrimBegan));
    public static readonly StoreSignal ExpiryDue = new(nameof(ExpiryDue));
    public static readonly StoreSignal TrimDue = new(nameof(TrimDue));
}

/// <summary>
/// A thread-safe view of the key-value store's state. The executing role writes it, and the gateway reads it. It
/// survives epoch changes, and is recreated when the roles start from the journal.
/// </summary>
internal sealed class StoreMonitor
{
    /// <summary>How long the first fallback replica waits for a key's owner before it expires the key.</summary>
    private static readonly TimeSpan FirstFallbackDelay = TimeSpan.FromSeconds(1);

    /// <summary>Each further replica waits this much longer.</summary>
    private static readonly TimeSpan FallbackDelayStep = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private KeyDeadlines? _deadlines;
    private IActorRef? _gateway;
    private StoreNotification _scheduleNotification;
    private bool _isSignalled;
    private long _revision;
    private long _oldVersionBytes;
    private long _maxContentBytes = long.MaxValue;
    private volatile bool _isTrimming;
    private volatile bool _allowsRevisions;
    private volatile bool _allowsWriteLimits;
    private volatile KeyRetentionLimits _keyLimits = KeyRetentionLimits.None;

    /// <summary>Whether the state machine is the key-value store; null until one is created.</summary>
    public bool? IsStore { get; private set; }

    /// <summary>The replicas that take turns to expire a key. Settable, as attached states outlive an epoch.</summary>
    public ImmutableArray<ReplicaId> Members { get; set; } = [];

    public ChangeFeed Feed { get; } = new();

    /// <summary>0 until revisions are enabled.</summary>
    public long Revision => Volatile.Read(ref _revision);

    public bool HasRevisions => Revision > 0;

    /// <summary>
    /// Whether revisions may be used. It is false only with <c>store.revisions = off</c>, and only while the store has
    /// none, because revisions that are enabled stay enabled.
    /// </summary>
    public bool AllowsRevisions => _allowsRevisions || HasRevisions;

    /// <summary>Whether writes may limit what their keys retain (<see cref="FeatureLevel.WriteLimits"/>).</summary>
    public bool AllowsWriteLimits => _allowsWriteLimits && IsStore == true;

    /// <summary>Whether any replica has nearly reached its quota. The gateway sets it.</summary>
    public bool IsNearlyFull { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The bytes of the quota that old versions may use. The gateway sets it.</summary>
    public long QuotaShare { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } =
        long.MaxValue;

    public VersionBudget VersionBudget => new(OldVersionBytes, QuotaShare, _keyLimits);

    /// <summary>Only the executing role uses it.</summary>
    public TrimPass? TrimPass { get; set; }

    public long OldVersionBytes => Volatile.Read(ref _oldVersionBytes);

    /// <summary>The store's size limit, which is independent of the quota.</summary>
    public long MaxContentBytes => Volatile.Read(ref _maxContentBytes);

    /// <summary>
    /// Whether versions remain to be dropped. A voter's gateway gets <see cref="StoreSignal.TrimBegan"/>.
    /// </summary>
    public bool IsTrimming => _isTrimming;

    /// <summary>Permanently allows the features of a level that is configured, or that the store has used.</summary>
    public void Allow(FeatureLevel level)
    {
        if (level >= FeatureLevel.Revisions)
        {
            _allowsRevisions = true;
        }

        if (level >= FeatureLevel.WriteLimits)
        {
            _allowsWriteLimits = true;
        }
    }

    public KeyDeadlines DeadlinesOf(ReplicaContext context)
    {
        lock (_gate)
        {
            return _deadlines ??= new KeyDeadlines(context.Settings.GetInt("lease.max-drift") / 1e6);
        }
    }

    /// <summary>Subscribes to the decided states of keys, to track when their leases and locks expire.</summary>
    /// <returns>The same states.</returns>
    public ObjectStates Attach(ObjectStates states, ReplicaContext context)
    {
        var (deadlines, self) = (DeadlinesOf(context), context.Self);
        Members = context.Members;
        (states.Erased, states.Loaded) = (deadlines.OnErased, deadlines.OnLoaded);
        states.Decided = (key, record, lockRecord, owner, now) =>
        {
            Allow(record.Metadata.Mod > 0 ? FeatureLevel.PerKey : FeatureLevel.Plain);
            if (record.Metadata.Lease != 0 || lockRecord is not null || !deadlines.IsEmpty)
            {
                deadlines.Track(key, record, lockRecord, owner == self ? TimeSpan.Zero : DelayAfter(owner), now);
            }
        };
        return states;

        // The owner's zone comes first, so that the key stays there if only the owner has failed.
        TimeSpan DelayAfter(ReplicaId owner) =>
            FirstFallbackDelay + (FallbackDelayStep * Members.Count(member => member != owner
                && (member.Zone != owner.Zone, member).CompareTo((self.Zone != owner.Zone, self)) < 0));
    }

    /// <summary>
    /// Tracks lock deadlines in a store whose keys have no owners. Each replica that stores a lock proposes its expiry.
    /// </summary>
    /// <returns>The same machine.</returns>
    public IStateMachine FollowLocks(IStateMachine machine, ReplicaContext context, ITimeProvider clock)
    {
        var deadlines = DeadlinesOf(context);
        IWrappedMachine.StoreWithin(machine)?.FollowLocks((key, value) =>
            deadlines.Track(key, default, LockRecord.ParseHeader(value, out _), TimeSpan.Zero, clock.MonotonicClock));
        return machine;
    }

    /// <summary>Subscribes to the state machine if it is the key-value store, and returns it.</summary>
    public IStateMachine Attach(IStateMachine machine)
    {
        var store = IWrappedMachine.StoreWithin(machine);
        store?.StateChanged = notification => OnStateChanged(store, notification);
        store?.Retained = OnRetained;
        IsStore = store is not null;
        return machine;
    }

    /// <summary>Returns the last notification for which <see cref="StoreNotification.Reschedules"/> was true.</summary>
    /// <param name="gateway">Receives one <see cref="StoreSignal.Ticked"/> when there is a newer one.</param>
    public StoreNotification Read(IActorRef gateway)
    {
        lock (_gate)
        {
            (_gateway, _isSignalled) = (gateway, false);
            return _scheduleNotification;
        }
    }

    private void OnRetained(RetentionNotification notification)
    {
        Volatile.Write(ref _oldVersionBytes, notification.OldVersionBytes);
        Volatile.Write(ref _maxContentBytes, notification.MaxContentBytes);
        _keyLimits = notification.KeyLimits;
        Allow(notification.Level);
        if (notification.IsTrimming == _isTrimming)
        {
            return;
        }

        IActorRef? gateway;
        lock (_gate)
        {
            _isTrimming = notification.IsTrimming;
            gateway = notification.IsTrimming ? _gateway : null;
        }

        gateway?.Tell(StoreSignal.TrimBegan, ActorRefs.NoSender);
    }

    private void OnStateChanged(KeyValueStore store, StoreNotification notification)
    {
        if (notification.Revision != _revision)
        {
            Volatile.Write(ref _revision, notification.Revision);
            if (Feed.IsOpen)
            {
                Feed.Follow(store, notification.Revision);
            }
        }

        if (!notification.Reschedules(_scheduleNotification))
        {
            return;
        }

        IActorRef? gateway;
        lock (_gate)
        {
            _scheduleNotification = notification;
            if (_isSignalled)
            {
                return;
            }

            _isSignalled = true;
            gateway = _gateway;
        }

        gateway?.Tell(StoreSignal.Ticked, ActorRefs.NoSender);
    }
}

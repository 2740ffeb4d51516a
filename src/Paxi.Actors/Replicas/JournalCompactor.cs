using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Asks a replica to shrink its journal now, and to erase deleted values from its files. It is answered with
/// <see cref="JournalCompacted"/>.
/// </summary>
internal sealed record CompactJournal : INoSerializationVerificationNeeded;

/// <param name="Error">Null if the journal was compacted, or is in memory.</param>
internal sealed record JournalCompacted(string? Error) : INoSerializationVerificationNeeded, IDeadLetterSuppression
{
    /// <summary>Snapshots are stored by slot, so one cannot be replaced before the log has grown.</summary>
    public const string NeedsNewSlot = "the newest snapshot may have deleted values, and only a later entry of the log "
        + "can replace it; try again when the cluster has a quorum";
}

/// <summary>
/// Shrinks the journal, and so the memory that a restart needs, after the store has shrunk. Snapshots and RocksDB's own
/// compactions are paced by writes, so an idle replica would keep deleted data forever. A run (the steps below) begins
/// on request, when the store has lost half of its size, and under <see cref="DiskPressure"/>. If the state cannot be
/// saved, the run fails, but still removes the records that were deleted earlier.
/// <code>
/// Step         Waits until
/// Saving       the roles have stored their present state, as a snapshot or as checkpoints
/// Deleting     each role has answered a status query, and so has deleted the records that this state replaces
/// Syncing      those deletions are durable
/// Compacting   RocksDB has rewritten its files
/// </code>
/// </summary>
internal sealed class JournalCompactor(RocksDbJournalStore store, StoreUsage usage) : UntypedActor, IWithTimers
{
    /// <summary>A smaller gain would not be noticeable beside RocksDB's write-ahead logs.</summary>
    private const long MinFreedBytes = 32 << 20;

    /// <summary>
    /// A journal normally takes up to this multiple of the store's size. That gives an estimate of the size before a
    /// restart, which is not recorded.
    /// </summary>
    private const int JournalFactor = 4;

    private const int MaxWaiting = 64;

    private static readonly TimeSpan s_checkInterval = TimeSpan.FromSeconds(1);

    /// <summary>The minimum time between automatic runs, in case a store keeps filling and emptying.</summary>
    private static readonly TimeSpan s_pause = TimeSpan.FromMinutes(1);

    /// <summary>Limits the steps that wait for the roles, which may stop without an answer.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(10);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly DiskPressure _pressure = new();

    /// <summary>The requests for the next run. The current one may have saved an earlier state.</summary>
    private List<IActorRef> _nextRequesters = [];

    private List<IActorRef> _currentRequesters = [];
    private Step _step;
    private TimeSpan _beganAt;
    private TimeSpan _notBefore;

    /// <summary>The largest size of the store since the last run began.</summary>
    private long _peak = store.DiskBytes() / JournalFactor;

    /// <summary>The peak before the current run, which counts again if that run fails.</summary>
    private long _earlierPeak;
    private long? _lastSize;

    /// <summary>Why the current run has not saved the state; null if it has, or still may.</summary>
    private string? _saveError;

    private enum Step
    {
        Idle,
        Saving,
        Deleting,
        Syncing,
        Compacting,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Clock().MonotonicClock;

    /// <summary>A requested run leaves no deleted value in the files. An automatic one only frees space.</summary>
    private bool Erases => _currentRequesters.Count > 0;

    private DiskSpace? Space => ((IMeasuredStore)store).Space;

    public static Props Props(RocksDbJournalStore store, StoreUsage usage) =>
        Akka.Actor.Props.Create(() => new JournalCompactor(store, usage));

    protected override void PreStart() => ScheduleCheck();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case CheckDue:
                Check();
                ScheduleCheck();
                break;
            case CompactJournal when _nextRequesters.Count >= MaxWaiting:
                Sender.Tell(new JournalCompacted($"{MaxWaiting} requests wait for a compaction already"));
                break;
            case CompactJournal:
                _nextRequesters.Add(Sender);
                BeginIfRequested();
                break;
            case RolesRestarted when _step is Step.Saving or Step.Deleting or Step.Syncing:
                Save();
                break;
            case CheckpointRequest when _step is Step.Saving:
                _step = Step.Deleting;
                Context.Parent.Tell(StatusRequest.Instance);
                break;
            case ReplicaStatus when _step is Step.Deleting:
                _step = Step.Syncing;
                Context.Parent.Tell(new Sync());
                break;
            case Persisted when _step is Step.Syncing:
                Compact(saveError: null);
                break;
            case CheckpointFailed failed when _step is Step.Saving or Step.Syncing:
                Compact(failed.Reason);
                break;
            case RolesStopped when _step is Step.Saving or Step.Deleting or Step.Syncing:
                Compact("the replica has stopped; see its log");
                break;
            case JournalCompacted result when _step is Step.Compacting:
                EndRun(new JournalCompacted(_saveError ?? result.Error));
                break;
        }
    }

    private void ScheduleCheck() => Timers.StartSingleTimer(nameof(CheckDue), new CheckDue(), s_checkInterval);

    private void Check()
    {
        if (_step is not (Step.Idle or Step.Compacting) && Now - _beganAt > s_timeout)
        {
            EndRun(new JournalCompacted(
                $"the replica has not saved its state within {s_timeout.TotalMinutes} minutes"));
        }

        // The size still changes quickly while keys are being deleted, or while the replica loads them.
        var size = usage.Bytes;
        var isSteady = _lastSize is { } last && Math.Abs(size - last) <= _peak / 64;
        (_lastSize, _peak) = (usage.HasStore ? size : null, Math.Max(_peak, size));
        if (_step is Step.Idle && isSteady && Now >= _notBefore && _peak - size >= Math.Max(size, MinFreedBytes))
        {
            _notBefore = Now + s_pause;
            BeginRun();
        }
        else if (_step is Step.Idle && Space is { } space && _pressure.IsDue(space, usage.SavedBytes, Now))
        {
            BeginRun();
        }
    }

    private void BeginIfRequested()
    {
        if (_step is Step.Idle && _nextRequesters.Count > 0)
        {
            BeginRun();
        }
    }

    private void BeginRun()
    {
        (_currentRequesters, _nextRequesters, _beganAt, _earlierPeak, _peak) =
            (_nextRequesters, [], Now, _peak, usage.Bytes);
        Save();
    }

    private void Save()
    {
        _step = Step.Saving;
        Context.Parent.Tell(new RolesRequest(new SaveState(Erases)));
    }

    private void Compact(string? saveError)
    {
        (_step, _saveError) = (Step.Compacting, saveError);
        var self = Self;
        store.Compact(Erases, error => self.Tell(new JournalCompacted(error), ActorRefs.NoSender));
    }

    private void EndRun(JournalCompacted result)
    {
        if (result.Error is null)
        {
            _log.Info("The journal was compacted, and now takes {0} bytes.", store.DiskBytes());
        }
        else
        {
            _log.Warning("The journal was not compacted, so it may keep deleted data: {0}.", result.Error);
            _peak = Math.Max(_peak, _earlierPeak);
        }

        if (Space is { } space)
        {
            _pressure.OnRunEnded(space, usage.SavedBytes, Now);
        }

        _step = Step.Idle;
        _currentRequesters.ForEach(asker => asker.Tell(result));
        BeginIfRequested();
    }

    /// <summary>Asks the replica to store its state. It answers with a <see cref="CheckpointRequest"/>.</summary>
    internal sealed record SaveState(bool Erases) : INoSerializationVerificationNeeded;

    /// <summary>Asks the replica to sync its journal, which answers with <see cref="Persisted"/>.</summary>
    internal sealed record Sync : INoSerializationVerificationNeeded;

    /// <summary>The roles and the journal actor have stopped, so no answer of theirs will come.</summary>
    internal sealed record RolesStopped : INoSerializationVerificationNeeded;

    private sealed record CheckDue : INoSerializationVerificationNeeded;
}

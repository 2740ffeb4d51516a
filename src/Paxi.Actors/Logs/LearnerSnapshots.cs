using Akka.Actor;
using Akka.Event;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// Restores and writes the snapshots of a learner, and sends them to lagging peers. It also tells the proposer when the
/// state cannot serve requests.
/// </summary>
internal sealed class LearnerSnapshots : IDisposable
{
    /// <summary>How often the free space is checked while a snapshot does not fit on the disk.</summary>
    private static readonly TimeSpan s_diskInterval = TimeSpan.FromSeconds(1);

    /// <summary>The delay after a failed snapshot, which may have cost as much as a successful one.</summary>
    private static readonly TimeSpan s_retryInterval = TimeSpan.FromSeconds(30);

    private readonly LogRoles _roles;
    private readonly IRoleHost _host;
    private readonly AppliedState _applied;
    private readonly IDivergenceRepair _repair;
    private readonly SnapshotSchedule _schedule;
    private readonly DiskBudget _disk;
    private bool _reportedUnavailable;

    /// <summary>The pending checkpoint request, with the slot to cover. A later request replaces it.</summary>
    private (IActorRef Sender, long Slot, bool Erases)? _request;

    /// <summary>The snapshots before this slot may have results that were dropped to erase their values.</summary>
    private long _firstErasedSlot;

    public LearnerSnapshots(
        ReplicaContext context, LogOptions options, IRoleHost host, AppliedState applied, IDivergenceRepair repair)
    {
        (_roles, _host, _applied, _repair) = (options.Roles, host, applied, repair);
        _schedule = new SnapshotSchedule(
            options, context.Quorums.IndexOf(context.Self), context.Members.Length, !context.Store.IsVolatile);
        Store = new SnapshotStore(context, options, () => host.Now, OnFailed)
        {
            Log = applied.Log,
            MayCommit = repair.MayCommitSnapshot,
            EstimateBytes = () => applied.EstimatedBytes,
        };
        _disk = context.DiskBudget;
        _disk.Reserve(() => Store.ReservedBytes);
    }

    public SnapshotStore Store { get; }

    /// <summary>The state is behind what this replica had before its journal was damaged.</summary>
    public bool HasLostState => _applied.Slot < Store.LostSlot;

    /// <summary>Whether this replica may lead and serve reads.</summary>
    public bool IsServing => !HasLostState && !_repair.BlocksServing;

    /// <summary>False while the state is about to be replaced.</summary>
    public bool MayWrite => Store.DownloadSlot is null && !_repair.IsDiverged;

    /// <summary>Reads the journal's snapshot into the state. The state stays empty if that is damaged.</summary>
    /// <param name="replayed">The entries that <see cref="StartupReplay"/> has executed after that snapshot.</param>
    public void Restore(LogGrowth replayed)
    {
        _schedule.Add(replayed);
        switch (_applied.Restore())
        {
            case { Damage: { } damage } snapshot:
                Store.KeepDamaged(snapshot.Header, damage);
                break;
            case { } snapshot:
                Store.Keep(snapshot.Header, snapshot.ChunkBytes);
                break;
        }
    }

    /// <summary>Replaces <see cref="Restore"/> where the state was kept from the previous epoch.</summary>
    public void Follow(LearnerSnapshots previousEpoch)
    {
        Store.Follow(previousEpoch.Store);
        _schedule.Follow(previousEpoch._schedule);
        _firstErasedSlot = previousEpoch._firstErasedSlot;
    }

    public void EndEpoch()
    {
        Store.EndEpoch(_host.Self);
        if (Store.IsWriting)
        {
            _schedule.GiveUp();
        }
    }

    public void OnExecuted(LogEntry entry)
    {
        Store.KeepPace(entry.Size);
        var isDue = _schedule.IsDue(entry, Store.LastSlot, Store.DurableLength, Store.NeededFrom < Store.DurableSlot,
            _applied.EstimatedBytes, _applied.LastWrites);
        if (isDue && !Store.IsWriting && !_repair.IsDiverged)
        {
            WriteWhenItFits();
        }
    }

    /// <summary>
    /// Schedules a snapshot if the log is more than half full. A full log accepts no entries, so execution would never
    /// make one due.
    /// </summary>
    public void RetryIfLogIsLong()
    {
        if (_applied.Slot - Store.DurableSlot > LogStore.LargestWindow / 2)
        {
            _host.StartTimer(new RetryDue(Store.DurableSlot), s_retryInterval);
        }
    }

    public void Receive(ILogSnapshotMessage message)
    {
        switch (message)
        {
            case SnapshotRequest when _repair.IsOutvoted:
                // The snapshot may be wrong. Without an answer, the peer asks another replica.
                break;
            case SnapshotRequest request:
                Store.Answer(request);
                break;
            case LogAsked asked:
                // A peer is fetching the log from this slot on.
                Store.RetainFor(asked.FirstSlot);
                break;
            case RetryDue retry:
                OnRetry(retry);
                break;
        }
    }

    /// <summary>Answers a <see cref="CheckpointRequest"/> when the current state is durable.</summary>
    public void OnRequest(IActorRef sender, bool erases)
    {
        if (erases && _applied.State.DropValuesInResults())
        {
            _firstErasedSlot = Math.Max(_applied.Slot, Store.LastSlot + 1);
        }

        _request = (sender, _applied.Slot, erases);
        if (erases && _firstErasedSlot > _applied.Slot)
        {
            AnswerRequest(new CheckpointFailed(JournalCompacted.NeedsNewSlot));
        }

        ServeRequest();
    }

    /// <summary>Begins to write the current state, and abandons an older snapshot that is being written.</summary>
    /// <param name="isInstall">Whether the state is ahead of the log, so that execution must wait.</param>
    public void Write(bool isInstall)
    {
        if (isInstall)
        {
            FailErasure();
        }

        _schedule.Begin();
        Store.Write(_applied.Slot, _applied.Ballot, _applied.State, isInstall, _host.Self);
        ReportAvailability();
    }

    /// <summary>Commits a downloaded snapshot whose chunks have all been sent to the journal.</summary>
    public void Install(SnapshotHeader header, int chunkBytes)
    {
        FailErasure();
        _schedule.Install(header.Length);
        Store.Install(header, chunkBytes, _host.Self);
    }

    public void OnPersisted(object token)
    {
        if (Store.OnPersisted(token, _host.Self) is not null)
        {
            _host.Tell(_roles.Keeper, new SnapshotDurable(Store.NeededFrom, Store.NeededFromBallot));
            _repair.OnProgress();
            ServeRequest();
        }
    }

    /// <summary>Makes the proposer step down while this replica cannot answer, and reports when it can again.</summary>
    public void ReportAvailability()
    {
        var isUnavailable = Store.DownloadSlot is not null || Store.IsInstalling || !IsServing;
        if (isUnavailable != _reportedUnavailable)
        {
            _reportedUnavailable = isUnavailable;
            _host.Tell(_roles.Proposer, new Installing(isUnavailable));
        }
    }

    public void Dispose() => Store.Dispose();

    private void OnRetry(RetryDue retry)
    {
        // A snapshot has succeeded since the timer was started.
        if (retry.DurableSlot != Store.DurableSlot)
        {
            return;
        }

        var isNeeded = _applied.Slot > Store.DurableSlot && !Store.IsWriting;
        if (isNeeded && MayWrite && !HasLostState)
        {
            WriteWhenItFits();
        }
    }

    private void WriteWhenItFits()
    {
        if (Store.HasRoomForNext(_host.Log))
        {
            Write(isInstall: false);
        }
        else if (!_host.IsTimerActive(typeof(RetryDue)))
        {
            _host.StartTimer(new RetryDue(Store.DurableSlot), s_diskInterval);
        }
    }

    private void ServeRequest()
    {
        if (_request is not var (_, slot, erases) || Store.IsWriting)
        {
            return;
        }

        if (erases && Store.DurableSlot >= slot && Store.NeededFrom < slot)
        {
            AnswerRequest(new CheckpointFailed("a peer has been downloading an older snapshot; try again later"));
        }
        else if (Store.DurableSlot >= slot)
        {
            if (erases)
            {
                var durable = new SnapshotDurable(Store.NeededFrom, Store.NeededFromBallot) { KeepsTail = false };
                _host.Tell(_roles.Keeper, durable);
            }

            AnswerRequest(new CheckpointRequest());
        }
        else if (_disk.FindShortage(_applied.EstimatedBytes) is { } shortage)
        {
            AnswerRequest(new CheckpointFailed(shortage));
        }
        else if (MayWrite && !HasLostState)
        {
            Write(isInstall: false);
        }
        else
        {
            AnswerRequest(new CheckpointFailed("the replica is repairing its state"));
        }
    }

    /// <summary>The state of a peer has the results that this replica has dropped.</summary>
    private void FailErasure()
    {
        if (_request is { Erases: true })
        {
            AnswerRequest(new CheckpointFailed("the replica is catching up from a peer's snapshot; try again later"));
        }
    }

    private void AnswerRequest(object answer)
    {
        _request?.Sender.Tell(answer, _host.Self);
        _request = null;
    }

    private void OnFailed(long slot, Exception fault)
    {
        AnswerRequest(new CheckpointFailed("the snapshot has failed; see the log of the replica"));
        _schedule.Fail(slot);
        RetryIfLogIsLong();
        _repair.OnSnapshotFailed();
        _host.Log.Error(
            "The snapshot of slot {0} failed. Until one succeeds, the log grows, "
            + "and it accepts no commands beyond {1} slots: {2}: {3}",
            slot, LogStore.LargestWindow, fault.GetType().Name, fault.Message.ReplaceLineEndings(" "));
    }

    /// <summary>A snapshot is due, unless one after this slot has become durable meanwhile.</summary>
    internal sealed record RetryDue(long DurableSlot) : ILogSnapshotMessage, INoSerializationVerificationNeeded;
}

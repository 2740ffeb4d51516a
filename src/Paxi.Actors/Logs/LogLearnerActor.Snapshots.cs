using Akka.Event;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <content>Snapshots: own ones, and those that come from other replicas.</content>
public sealed partial class LogLearnerActor
{
    /// <summary>A snapshot that comes from another replica.</summary>
    private SnapshotArrival? _arrival;

    /// <summary>What the proposer was told last.</summary>
    private bool _isBehind;

    /// <summary>The last step of the repair found that the state was lost.</summary>
    private bool _hadLostState;

    /// <summary>The state is behind what this replica had before its journal was damaged.</summary>
    private bool HasLostState => _executed < _snapshots.LostSlot;

    /// <summary>At the start: the state becomes the snapshot's. It stays empty if that is damaged.</summary>
    private void Restore(SnapshotHeader header)
    {
        try
        {
            using var target = _state.BeginRestore();
            _snapshots.Keep(header, SnapshotJournal.Restore(_context.Store, header, target));
        }
        catch (JournalException damage) when (damage.IsDamage && JournalRepair.HasPeers(_context))
        {
            // Intact bytes that the state machine cannot read are no damage; those of a peer would be the same.
            _snapshots.KeepDamaged(header, damage);
            return;
        }

        Restored(header);
    }

    /// <summary>A step of <see cref="JournalRepair"/>: gets the lost state back, and then stores it.</summary>
    private void Repair()
    {
        if ((HasLostState || _hadLostState) && !IsReplacing)
        {
            // The entries that the keeper handed over meanwhile were skipped.
            _context.Role(_options.Roles.Keeper).Tell(new LogWanted(_executed), Self);
            _hadLostState = HasLostState;
        }

        if (HasLostState)
        {
            Want(_snapshots.LostSlot, _context.Self);
        }
        else if (_arrival is null && !IsAstray && _repair.TryBeginWrite())
        {
            WriteSnapshot(isInstall: false);
        }

        TellBehind();
        AnswerReads();
    }

    private void Restored(SnapshotHeader header)
    {
        (_executed, _ballot) = (header.Slot, header.Ballot);
        _hashed.Hash.Reset(header.LogHash ?? LogHash.StartingAt(header.Slot));
        _context.Observer.Restored(_context.Self, "", header.Slot);
        _hasher?.Executed(_executed);
    }

    /// <summary>Begins to write the state as it is now, instead of an older one that is being written.</summary>
    private void WriteSnapshot(bool isInstall)
    {
        _due.Begin();
        _snapshots.Write(_executed, _ballot, _state, isInstall, Self);
        TellBehind();
    }

    private void OnSnapshotFailed(long slot, Exception fault)
    {
        _due.Fail(slot);
        _wishesFrom = Now + WishPause;
        _log.Error("no snapshot of slot {0}, so the log grows until one succeeds, and takes no commands beyond {1} slots: {2}: {3}",
            slot, LogStore.LargestWindow, fault.GetType().Name, fault.Message.ReplaceLineEndings(" "));
    }

    private void OnPersisted(object token)
    {
        if (token is PartWritten part)
        {
            part.Arrival.Download.Durable += part.Bytes;
            if (part.Arrival == _arrival)
            {
                Ask();
            }

            return;
        }

        var wasInstalling = _snapshots.IsInstalling;
        if (_snapshots.OnPersisted(token, Self) is not null)
        {
            _context.Role(_options.Roles.Keeper).Tell(new SnapshotDurable(_snapshots.NeededFrom), Self);
            GrantWishes();
        }

        if (wasInstalling && !_snapshots.IsInstalling)
        {
            TellBehind();
            TellLearned();
            Ask();
        }
    }

    private void OnChunk(SnapshotChunk chunk)
    {
        if (_snapshots.IsInstalling || (_catchUp.IsTakingOver && (chunk.Slot < LeastSlot || !_catchUp.MayAsk(chunk.From))))
        {
            return;
        }

        if (chunk.Slot <= _executed && !_catchUp.IsTakingOver)
        {
            if (_catchUp.EndOvertaken(_executed, chunk.From))
            {
                EndArrival();
                Ask();
            }

            return;
        }

        if (_catchUp.TurnsBack(chunk))
        {
            Ask();
        }
        else if (_catchUp.OnChunk(chunk, out var isSane) is { } download)
        {
            Take(download, chunk);
        }
        else if (!isSane)
        {
            _refused.Add();
            Discard();
        }
    }

    private void Take(SnapshotDownload download, SnapshotChunk chunk)
    {
        List<JournalWrite> unused = [];
        if (_arrival?.Download != download)
        {
            EndArrival();
            unused = _snapshots.DropUnused();
            _arrival = new SnapshotArrival(download, _state.BeginRestore());
            _snapshots.Arriving = download.Slot;
            TellBehind();
        }

        try
        {
            foreach (var part in download.Take(chunk))
            {
                JournalWrite[] writes = [.. unused, _arrival.Add(part)];
                _context.Journal.Tell(new Persist(writes, new PartWritten(_arrival, part.Length)), Self);
                unused.Clear();
            }

            if (download.IsTaken)
            {
                Install(_arrival, chunk.From);
            }
            else
            {
                Ask();
            }
        }
        catch (Exception damage) when (damage is WireFormatException || (IsAstray && damage is not OutdatedMachineException))
        {
            // A state that is astray is given up anyway, so whatever the state machine did to it must not cost a voter.
            _refused.Add();
            _log.Warning("refused a snapshot of slot {0} from {1}: {2}", download.Slot, chunk.From, damage.Message);
            Discard();
        }
    }

    /// <summary>All parts are on their way to the disk; what makes them count follows them.</summary>
    private void Install(SnapshotArrival arrival, ReplicaId source)
    {
        var header = arrival.Complete() with { LogHash = _hashed.HashOfSnapshot(source, arrival.Download.Slot) };
        Restored(header);
        if (_doubts is not null)
        {
            ForgetRefusals(header, source);
        }

        _due.Install(header.Length);
        _unanswered.Add(_early.DropTo(_executed));
        StopWaiting(_executed);
        Timers.Cancel(CatchUpTimeout.Instance);
        _snapshots.Install(header, arrival.Download.ChunkBytes, Self);
        _catchUp.EndTakeover();
        _catchUp.EndDownload();
        EndArrival();
        AnswerReads();
    }

    private void Discard()
    {
        var bytes = _catchUp.Download?.Taken ?? 0;
        _catchUp.Discard();
        EndArrival();
        if (_catchUp.IsTakingOver)
        {
            PutOffTakeover(bytes);
        }
    }

    /// <summary>The snapshot is here, or does not come.</summary>
    private void EndArrival()
    {
        if (_arrival is not null)
        {
            _arrival.Dispose();
            (_arrival, _snapshots.Arriving) = (null, null);
        }

        TellBehind();
    }

    /// <summary>
    /// The log goes on behind the snapshot, as it does behind one that was downloaded: whatever is executed before that
    /// is durable would be missing in the log too.
    /// </summary>
    private void OnLogBehind()
    {
        if (!_snapshots.IsInstalling && _arrival is null && !IsAstray && _executed > _snapshots.NeededFrom)
        {
            WriteSnapshot(isInstall: true);
            if (_snapshots.IsInstalling)
            {
                Timers.Cancel(CatchUpTimeout.Instance);
            }
        }
    }

    /// <summary>Whoever waits for a snapshot or stands aside cannot answer, so the proposer gives way meanwhile.</summary>
    private void TellBehind()
    {
        var isBehind = _arrival is not null || _snapshots.IsInstalling || StandsAside;
        if (isBehind != _isBehind)
        {
            _isBehind = isBehind;
            TellProposer(new Installing(isBehind));
        }
    }
}

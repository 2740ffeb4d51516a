using Akka.Event;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>Receives the chunks of a peer's snapshot, and replaces the state when all have arrived.</summary>
/// <param name="refused">Counts the snapshots that are invalid or do not fit on the disk.</param>
internal sealed class SnapshotInstaller(
    ReplicaContext context, IRoleHost host, AppliedState applied, IDivergenceRepair repair, LearnerSnapshots snapshots,
    LogFetcher fetcher, LogExecutor executor, RoleCounter refused) : IDisposable
{
    private readonly SnapshotStore _store = snapshots.Store;
    private readonly CatchUpSession _session = fetcher.Session;
    private SnapshotArrival? _arrival;

    /// <summary>
    /// The lowest slot of a snapshot that may replace a diverged state. An older one would move execution backward, or
    /// overwrite the durable snapshot.
    /// </summary>
    private long MinReplacementSlot => Math.Max(applied.Slot, _store.DurableSlot + 1);

    /// <inheritdoc cref="IRepairedLearner.ReplaceState"/>
    public void ReplaceState(ReplicaId[] sources, Action<ReplicaId, long> request)
    {
        EndDownload();
        _session.BeginReplacement(sources, peer => request(peer, MinReplacementSlot));
        fetcher.RequestNext();
    }

    public void OnChunk(SnapshotChunk chunk)
    {
        if (_store.IsInstalling
            || (_session.IsReplacingState && (chunk.Slot < MinReplacementSlot || !_session.MayAsk(chunk.From))))
        {
            return;
        }

        if (chunk.Slot <= applied.Slot && !_session.IsReplacingState)
        {
            if (_session.TryEndObsoleteDownload(applied.Slot, chunk.From))
            {
                EndDownload();
                fetcher.RequestNext();
            }
        }
        else if (!_store.HasRoomFor(chunk, host.Log))
        {
            refused.Add();
        }
        else if (_session.TryRetrySender(chunk))
        {
            fetcher.RequestNext();
        }
        else if (_session.OnChunk(chunk, out var isValid) is { } download)
        {
            AddChunk(download, chunk);
        }
        else if (!isValid)
        {
            Discard();
        }
    }

    public void OnPersisted(object token)
    {
        if (token is ChunkWritten part)
        {
            part.Arrival.Download.Durable += part.Bytes;
            if (part.Arrival == _arrival)
            {
                fetcher.RequestNext();
            }

            return;
        }

        var wasInstalling = _store.IsInstalling;
        snapshots.OnPersisted(token);
        if (wasInstalling && !_store.IsInstalling)
        {
            snapshots.ReportAvailability();
            executor.ReportProgress();
            fetcher.RequestNext();
        }
    }

    /// <summary>
    /// Installs a snapshot of the local state, which is ahead of the log. Execution waits as for a downloaded one,
    /// because the log would also lack whatever is executed before the snapshot is durable.
    /// </summary>
    public void OnLogBehind()
    {
        if (!_store.IsInstalling && snapshots.MayWrite && applied.Slot > _store.NeededFrom)
        {
            snapshots.Write(isInstall: true);
            if (_store.IsInstalling)
            {
                fetcher.Pause();
            }
        }
    }

    /// <summary>Releases a download that is complete or was abandoned.</summary>
    public void EndDownload()
    {
        Dispose();
        _arrival = null;
        _store.EndDownload();
        snapshots.ReportAvailability();
    }

    public void Dispose() => _arrival?.Dispose();

    private void AddChunk(SnapshotDownload download, SnapshotChunk chunk)
    {
        List<JournalWrite> cleanupWrites = [];
        if (_arrival?.Download != download)
        {
            EndDownload();
            cleanupWrites = _store.DropUnused();
            _arrival = new SnapshotArrival(download, applied.State.BeginRestore());
            _store.BeginDownload(download.Slot);
            snapshots.ReportAvailability();
        }

        try
        {
            foreach (var part in download.Take(chunk))
            {
                JournalWrite[] writes = [.. cleanupWrites, _arrival.Add(part)];
                context.Journal.Tell(new Persist(writes, new ChunkWritten(_arrival, part.Length)), host.Self);
                cleanupWrites.Clear();
            }

            if (download.IsComplete)
            {
                Install(_arrival, chunk.From);
            }
            else
            {
                fetcher.RequestNext();
            }
        }
        catch (Exception fault) when (fault is WireFormatException
            || (repair.IsDiverged && fault is not (OutdatedMachineException or InvariantException)))
        {
            // A diverged state is discarded anyway, so an exception from its state machine must not stop a voter.
            host.Log.Warning("Refused a snapshot of slot {0} from {1}: {2}", download.Slot, chunk.From, fault.Message);
            Discard();
        }
    }

    private void Install(SnapshotArrival arrival, ReplicaId source)
    {
        var header = arrival.Complete() with { LogHash = applied.Log.HashOfSnapshot(source, arrival.Download.Slot) };
        applied.OnRestored(header);
        repair.OnSnapshotInstalled(source, header.Length);
        executor.OnSnapshotInstalled();
        fetcher.Pause();
        snapshots.Install(header, arrival.Download.ChunkBytes);
        _session.EndReplacement();
        _session.EndDownload();
        EndDownload();
        executor.Reads.AnswerReady();
    }

    private void Discard()
    {
        refused.Add();
        var bytes = _session.Download?.Taken ?? 0;
        _session.Discard();
        EndDownload();
        if (_session.IsReplacingState)
        {
            repair.OnReplacementFailed(bytes);
            _session.EndReplacement();
            fetcher.RequestNext();
        }
    }
}

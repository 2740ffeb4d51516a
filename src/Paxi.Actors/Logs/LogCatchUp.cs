using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// Brings a lagging learner up to date. <see cref="LogFetcher"/> requests what is missing from a peer. The peer answers
/// with decided entries, which are executed and then stored, or with a snapshot if it has truncated them.
/// </summary>
/// <param name="refused">Counts the answers of replicas that are not voters.</param>
internal sealed class LogCatchUp(
    ReplicaContext context, LogFetcher fetcher, LogExecutor executor, SnapshotInstaller installer,
    LearnerSnapshots snapshots, RoleCounter refused)
{
    public void Receive(ILogCatchUpMessage message)
    {
        switch (message)
        {
            case CommitSeen seen:
                fetcher.Want(seen.Slot, seen.Peer);
                break;
            case CatchUpEntries entries when IsVoter(entries.From):
                executor.OnFetched(entries);
                break;
            case SnapshotChunk chunk when IsVoter(chunk.From):
                installer.OnChunk(chunk);
                break;
            case CatchUpEntries or SnapshotChunk:
                refused.Add();
                break;
            case LearnedKept kept:
                // The fetched entries are durable, so more may be requested.
                fetcher.OnStored(kept.Bytes);
                break;
            case CatchUpTimeout:
                fetcher.OnTimeout();
                break;
        }
    }

    /// <summary>What the learner waits for, as its status shows it.</summary>
    public string Describe()
    {
        var store = snapshots.Store;
        if (store.IsInstalling)
        {
            return $"{StatusValues.Snapshot} {store.LastSlot} to the disk";
        }

        var fetch = fetcher.Session.State;
        return snapshots.HasLostState
            ? $"{StatusValues.Snapshot} or log up to slot {store.LostSlot} to repair damage: {fetch}"
            : fetch;
    }

    private bool IsVoter(ReplicaId id) => context.Quorums.IndexOf(id) >= 0;
}

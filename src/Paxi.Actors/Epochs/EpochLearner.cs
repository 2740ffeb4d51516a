using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>The Paxos learner (see EpochMessages.cs): it checks whether this replica may adopt an epoch.</summary>
/// <param name="changesMembers">Whether the protocol supports membership changes.</param>
internal sealed class EpochLearner(
    IEpochHost host, EpochState state, IJournalStore store, bool changesMembers, LocalJournal journal,
    EpochProposer proposer, RoleControl roles, ClusterIdConflicts conflicts, VoterReplacement replacement,
    MissedSweeps missed, StagedState staged, EpochAdopter adopter)
{
    /// <summary>Stores the configured epoch if the replica starts in it. Later starts use the stored one.</summary>
    public void Start()
    {
        if (!state.IsNew && EpochJournal.Find(store) is null)
        {
            host.Persist([EpochJournal.Decided(state.Current)]);
        }
    }

    /// <summary>Handles an epoch that a peer reports as decided.</summary>
    public void Learn(ReplicaId from, Epoch epoch)
    {
        if (epoch.Number <= state.Number || !conflicts.CheckEpoch(from, epoch) || StopIfZoneIsLost(epoch))
        {
            return;
        }

        if (state.IsNew)
        {
            LearnAsNew(from, staged.FirstToAdopt(epoch));
        }
        else if (epoch.Members.Contains(state.Self) && !epoch.ListsJournal(state.Self, journal.Id))
        {
            state.LoseVote(replacement.IsRequesting);
            conflicts.Reset();
            LearnAsNew(from, epoch);
        }
        else
        {
            AdoptOrFetch(from, epoch);
        }
    }

    /// <summary>Handles the epoch that this replica's own proposal has decided.</summary>
    public void OnDecided(Epoch epoch)
    {
        if (StopIfZoneIsLost(epoch))
        {
            return;
        }

        if (state.IsNew && !epoch.ListsJournal(state.Self, journal.Id))
        {
            // Others chose the first epoch without this replica, so it waits to be admitted like any latecomer.
            host.Send(state.Current.Members, new EpochNotice(state.Self, epoch));
            LearnAsNew(state.Self, epoch);
            return;
        }

        if (missed.AreNeededFor(epoch))
        {
            // This replica has decided the epoch of a sweep that it missed. The participants report it back.
            host.Send(epoch.Members.Remove(state.Self), new EpochNotice(state.Self, epoch));
            return;
        }

        adopter.Adopt(epoch, isOwnProposal: true);
    }

    /// <summary>A replica of a lost zone enters neither epoch of its removal. A rollback lets it continue.</summary>
    private bool StopIfZoneIsLost(Epoch epoch)
    {
        var self = state.Self;
        if (epoch.Generation.LostJournals.Ids.Contains(journal.Id))
        {
            host.TellReplica(new JournalRefused(
                $"Replica {self} must not run on this data directory, because zone {self.Zone} "
                + $"{ReasonMarkers.LostZone}. "
                + "The directory may hold writes that the cluster has lost. To save them, stop the "
                + "replica and run `paxi backup FILE --data DIR`. To join again, move the directory aside, and start "
                + "the replica with --join."));
            return true;
        }

        if (epoch.Generation.PendingLoss?.Zone == self.Zone)
        {
            roles.Deny($"{self} serves no requests, because zone {self.Zone} is being removed with --accept-loss");
            return true;
        }

        return false;
    }

    private void LearnAsNew(ReplicaId from, Epoch epoch)
    {
        if (state.Past is { } past && epoch.Number < past.Number && epoch.Identity?.Id == past.Identity?.Id)
        {
            return;
        }

        state.NotePast(epoch);
        proposer.Abandon();

        // A journal in memory is expected to be lost. If no new vote can be given, the replica keeps its old one,
        // because it would otherwise be unavailable until all replicas restart.
        var keepsVote = store.IsVolatile && (epoch.Identity is null || !changesMembers);
        var self = state.Self;
        if (!epoch.Members.Contains(self) || keepsVote || (epoch.Identity is not null && epoch.ListsJournal(self, journal.Id)))
        {
            AdoptOrFetch(from, epoch);
        }
        else if (epoch.Identity is null)
        {
            roles.Deny($"{self} has no journal but is a voter in {epoch}, "
                + $"and that epoch of {from} has no journal IDs to show whether it has voted before; "
                + $"remove {self} from the members with the previous release, then start it with --join");
        }
        else if (epoch.Identity.JournalOf(self) != 0)
        {
            if (state.FirstStart!.Asks)
            {
                replacement.BeginRequesting();
            }

            // Even after a restart, the replica must not bootstrap a cluster beside the one that has the data.
            host.Persist([EpochJournal.Past(epoch)]);
            replacement.ReportLostJournal();
        }
    }

    private void AdoptOrFetch(ReplicaId from, Epoch epoch)
    {
        if (missed.AreNeededFor(epoch))
        {
            missed.Fetch(from, epoch);
        }
        else
        {
            adopter.Adopt(epoch, isOwnProposal: false);
        }
    }
}

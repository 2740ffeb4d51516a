using Akka.Event;
using Paxi.Actors.Epochs.Bootstrap;
using Paxi.Actors.Epochs.Changes;
using Paxi.Actors.Epochs.InSync;
using Paxi.Actors.Epochs.KeyGenerations;
using Paxi.Actors.Epochs.Peers;
using Paxi.Actors.Epochs.State;
using Paxi.Actors.Epochs.Synod;
using Paxi.Actors.Journal;
using Paxi.Core.Status;

namespace Paxi.Actors.Epochs;

/// <summary>The Paxos learner (see EpochMessages.cs): it adopts and stores epochs, and starts the roles.</summary>
/// <param name="changesMembers">Whether the protocol supports membership changes.</param>
internal sealed class EpochLearner(
    IEpochHost host, EpochState state, IJournalStore store, bool changesMembers, LocalJournal journal,
    EpochPeers peers, EpochAcceptor acceptor, EpochProposer proposer, VoterLiveness liveness, ReadLeases leases,
    EpochHeartbeats heartbeats, RoleControl roles, ClusterIdConflicts conflicts, PendingRemoval removal,
    MembershipChanger changer, VoterReplacement replacement, MissedSweeps missed)
{
    /// <summary>Whether this replica's proposal was decided, so that it must announce the epoch.</summary>
    private bool _mustAnnounce;

    /// <summary>The last epoch in which the roles have reported that they are synced.</summary>
    private long _rolesSyncedIn;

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
        if (epoch.Number <= state.Number || !conflicts.CheckEpoch(from, epoch) || StopIfLost(epoch))
        {
            return;
        }

        if (state.IsNew)
        {
            LearnAsNew(from, epoch);
        }
        else if (epoch.Members.Contains(state.Self) && !epoch.Seats(state.Self, journal.Id))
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
        if (StopIfLost(epoch))
        {
            return;
        }

        if (state.IsNew && !epoch.Seats(state.Self, journal.Id))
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

        _mustAnnounce = true;
        Adopt(epoch);
    }

    /// <summary>Puts an adopted epoch into effect, now that it is on disk.</summary>
    /// <returns>False if a newer epoch has been adopted in the meantime.</returns>
    public bool TryActivate(Epoch epoch)
    {
        if (epoch != state.Current)
        {
            return false;
        }

        var before = state.Durable;
        state.MarkDurable();

        // A sweep (the erasure of deleted keys) is already logged by the replica that drives it.
        var isSweep = epoch.Generation.SweptEpoch == epoch.Number && before?.Number == epoch.Number - 1;
        host.Log.Log(isSweep ? LogLevel.DebugLevel : LogLevel.InfoLevel, $"{epoch} begins at {state.Self}");
        if (before?.Level < epoch.Level && before.Identity is not null)
        {
            host.Log.Warning("The upgrade is finished, so earlier releases can no longer run replica {0}.", state.Self);
        }

        removal.Begin(before, epoch);
        if (before?.Members.Contains(state.Self) == true && !epoch.Members.Contains(state.Self))
        {
            // A node exits when its roles start without a vote.
            removal.WhenConfirmed(() => StartRoles(epoch));
        }
        else
        {
            StartRoles(epoch);
        }

        if (changer.IsActive || _mustAnnounce)
        {
            // A member that misses this notice asks for the epoch when it sees it in a heartbeat.
            host.Send(epoch.Members, new EpochNotice(state.Self, epoch));
            _mustAnnounce = false;
        }

        changer.OnEpochDurable();
        heartbeats.Broadcast(withIdentity: true);
        foreach (var removed in before?.Members.Except(epoch.Members).Where(other => other != state.Self) ?? [])
        {
            heartbeats.Send(removed, withIdentity: false);
        }

        removal.Check(peers);
        return true;
    }

    /// <summary>
    /// Reports at once that the roles are synced. The joint epoch waits for that, and the shorter it lasts, the fewer
    /// requests are interrupted twice.
    /// </summary>
    public void OnSynced(long number)
    {
        _rolesSyncedIn = number;
        missed.FetchToJoin();
        ReportIfSynced();
    }

    /// <summary>Called when the key lists of the missed sweeps are on disk (see MissedSweeps.cs).</summary>
    public void OnListsCopied(ReplicaId from, Epoch epoch)
    {
        Learn(from, epoch);
        ReportIfSynced();
    }

    /// <summary>Asks the voters that have yet to confirm an epoch that removes others.</summary>
    public void QueryUnconfirmed()
    {
        foreach (var voter in removal.ToAsk(peers))
        {
            heartbeats.Query(voter);
        }
    }

    private void ReportIfSynced()
    {
        if (!missed.AreNeededToJoin && state.TryMarkSynced(_rolesSyncedIn))
        {
            heartbeats.Broadcast(withIdentity: false);
        }
    }

    /// <summary>A replica of a lost zone enters neither epoch of its removal. A rollback lets it continue.</summary>
    private bool StopIfLost(Epoch epoch)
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
        if (!epoch.Members.Contains(self) || keepsVote || (epoch.Identity is not null && epoch.Seats(self, journal.Id)))
        {
            AdoptOrFetch(from, epoch);
        }
        else if (epoch.Identity is null)
        {
            roles.Deny($"{self} has no journal but is a voter in {epoch}, "
                + $"and {from} runs a release that cannot determine whether it has voted before; "
                + $"remove {self} from the members, then start it with --join");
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
            Adopt(epoch);
        }
    }

    private void Adopt(Epoch epoch)
    {
        if (state.IsNew)
        {
            conflicts.Reset();
        }

        state.Adopt(epoch);
        if (!conflicts.IsSuspended)
        {
            roles.ClearDenial();
        }

        liveness.Reset();
        leases.OnNewEpoch();
        acceptor.ResetAfter(epoch);
        proposer.OnNewEpoch();
        host.Persist([EpochJournal.Decided(epoch)], epoch);
    }

    private void StartRoles(Epoch epoch)
    {
        if (!conflicts.IsSuspended)
        {
            roles.StartRoles(epoch);
        }
    }
}

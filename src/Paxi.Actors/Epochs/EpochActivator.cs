using Akka.Event;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Starts the roles in a stored epoch, and reports to the peers when it has begun, and when this replica is synced,
/// which means that it has copied the state of the old voters (EpochMessages.cs).
/// </summary>
internal sealed class EpochActivator(
    IEpochHost host, EpochState state, EpochPeers peers, EpochHeartbeats heartbeats, RoleControl roles,
    ClusterIdConflicts conflicts, PendingRemoval removal, MembershipChanger changer, MissedSweeps missed)
{
    /// <summary>Whether this replica's proposal was decided, so that it must announce the epoch.</summary>
    private bool _mustAnnounce;

    /// <summary>The last epoch in which the roles have reported that they are synced.</summary>
    private long _rolesSyncedIn;

    public void AnnounceWhenDurable() => _mustAnnounce = true;

    /// <summary>Puts an adopted epoch into effect, now that it is on disk.</summary>
    /// <returns>False if a newer epoch has been adopted in the meantime.</returns>
    public bool TryActivate(Epoch epoch)
    {
        if (epoch != state.Current)
        {
            return false;
        }

        var previous = state.Durable;
        state.MarkDurable();

        // A sweep (the erasure of deleted keys) is already logged by the replica that drives it.
        var isSweep = epoch.Generation.SweptEpoch == epoch.Number && previous?.Number == epoch.Number - 1;
        host.Log.Log(isSweep ? LogLevel.DebugLevel : LogLevel.InfoLevel, $"{epoch} begins at {state.Self}");
        if (previous is { Identity: not null } && epoch.Level > Math.Max(previous.Level, Epoch.LowestLevel))
        {
            host.Log.Warning("The upgrade is finished, so earlier releases can no longer run replica {0}.", state.Self);
        }

        removal.Begin(previous, epoch);
        if (previous?.Members.Contains(state.Self) == true && !epoch.Members.Contains(state.Self))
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
        foreach (var removed in previous?.Members.Except(epoch.Members).Where(other => other != state.Self) ?? [])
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
    public void OnListsCopied() => ReportIfSynced();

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

    private void StartRoles(Epoch epoch)
    {
        if (!conflicts.IsSuspended)
        {
            roles.StartRoles(epoch);
        }
    }
}

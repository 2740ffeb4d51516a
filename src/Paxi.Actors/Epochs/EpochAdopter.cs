using Paxi.Actors.Journal;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Makes a decided epoch the current one: it resets what belonged to the previous epoch, and stores the new one.
/// <see cref="EpochActivator"/> continues when that is on disk.
/// </summary>
internal sealed class EpochAdopter(
    IEpochHost host, EpochState state, EpochAcceptor acceptor, EpochProposer proposer, VoterLiveness liveness,
    ReadLeases leases, RoleControl roles, ClusterIdConflicts conflicts, StagedState staged, EpochActivator activator)
{
    /// <param name="isOwnProposal">Whether this replica's proposal has decided the epoch.</param>
    public void Adopt(Epoch epoch, bool isOwnProposal)
    {
        if (isOwnProposal)
        {
            activator.AnnounceWhenDurable();
        }

        if (state.IsNew)
        {
            conflicts.Reset();
        }

        var previous = state.IsNew ? state.Durable : state.Current;
        var settled = state.IsNew ? staged.Settle(epoch) : [];
        state.Adopt(epoch);
        if (!conflicts.IsSuspended)
        {
            roles.ClearDenial();
        }

        liveness.Reset();
        leases.OnNewEpoch();
        acceptor.ResetAfter(epoch);
        proposer.OnNewEpoch();
        host.Persist([.. EpochJournal.Adopted(previous, epoch, state.Self), .. settled], epoch);
    }
}

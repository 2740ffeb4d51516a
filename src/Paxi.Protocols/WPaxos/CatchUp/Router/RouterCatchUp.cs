using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The router's part after a failure. It records what the failure detector reports (HeartbeatMessages.cs), and has the
/// slots decided that a failed proposer has left open (RepairMessages.cs).
/// </summary>
internal sealed class RouterCatchUp(RouterContext router, OwnerPool owners, Routes routes)
{
    /// <summary>
    /// With a probability of one in this many, a replica takes an unsettled object that another one should settle, in
    /// case that one cannot.
    /// </summary>
    private const int TakeOverOdds = 16;

    /// <summary>The limit for such attempts in one report, because steals slow an overloaded owner further.</summary>
    private const int MaxRandomTakeOvers = 64;

    public void Receive(object message)
    {
        switch (message)
        {
            case PeerSuspected suspected:
                router.Neighbours.Suspect(suspected.Peer, suspected.IsSuspected);
                ReportIfReplaceable(suspected.Peer);
                break;
            case PeerLate late:
                router.Neighbours.SetLate(late.Peer, late.IsLate);
                break;
            case PeerReaches reach:
                router.Neighbours.SetReach(reach.Peer, reach.Members);
                ReportIfReplaceable(reach.Peer);
                break;
            case Unsettled unsettled:
                OnUnsettled(unsettled);
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the router");
        }
    }

    /// <summary>
    /// Has the requests that went to a failed owner sent again. A replica that cannot take the objects says nothing,
    /// because it may be cut off itself, and its clients should then try another.
    /// </summary>
    private void ReportIfReplaceable(ReplicaId peer)
    {
        var index = router.Quorums.IndexOf(peer);
        if (router.Neighbours.Groups.Any(
            voters => voters.All.Contains(index) && voters.IsGone(peer) && voters.CanPrepare))
        {
            router.Tell(KernelRoles.Gateway, new ProposerLost(peer));
        }
    }

    /// <summary>
    /// Handles votes whose outcome was never announced. A local owner, or an actor that is stealing the object, is
    /// about to find out. Otherwise this replica takes the object to settle it.
    /// </summary>
    private void OnUnsettled(Unsettled unsettled)
    {
        if (router.Neighbours.IsStopping || !router.Replica.Epoch.Voters.Contains(router.Self))
        {
            // This replica is not a member yet, or is leaving, and others have the votes too.
            return;
        }

        var randomAttemptsLeft = unsettled.AreRecovered ? 0 : MaxRandomTakeOvers;

        // Without a quorum nothing can be settled, and an owner that can still commit would lose the object.
        foreach (var (key, reported) in unsettled.Objects.Where(open => router.VotersOf(open.Object).CanPrepare))
        {
            var ballot = Ballot.Max(reported, owners.Table[key].Ballot);

            // Every acceptor detects this. If each took the object, they would steal it from each other forever over
            // slow links.
            var resolver = routes.Resolver(key, ballot);
            var mustSettleHere = resolver == router.Self || unsettled.AreOverlooked;
            if (mustSettleHere || IsChosenAtRandom())
            {
                owners.TakeOver(key);
            }
            else
            {
                router.Replica.Links.Send(resolver, new Handover(router.Self, key, ballot));
            }
        }

        bool IsChosenAtRandom() => randomAttemptsLeft-- > 0 && router.Random.Next(TakeOverOdds) == 0;
    }
}

using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// Reading an object that was never written, without storing anything.
//
// The replica sends Confirm with the zero ballot, and an acceptor refuses each object of which it knows anything. A
// refused read goes to the owner as usual. If a quorum refuses nothing, no slot of the object was decided when the read
// arrived, and the learner answers from its empty state.
//
// A phase-1 quorum is always enough, because it has a vote or a state for every decided slot. A phase-2 quorum is
// nearer, and has a promise of every ballot that was won in this epoch or the previous one. It can miss older objects,
// because its members may have joined since. So it is enough only together with the replica's own acceptor, once that
// has copied the rows of the older objects (SyncActor).
//
// For a ballot that was won for a range, that promise is the key's floor (RangeMessages.cs). The range's holder may
// have created the key with another phase-2 quorum, so a read under a floor moves to a round that needs a phase-1
// quorum. It stays only if this replica could create the key in at least that ballot, because no lower one has then
// decided a slot.

/// <summary>Answers the reads of objects that have no known owner, if a quorum confirms that they are absent.</summary>
/// <param name="route">Routes a read that needs an owner after all.</param>
/// <param name="forward">Forwards a read to the holder of its range.</param>
internal sealed class AbsenceRounds(
    RouterContext router, OwnerPool owners, Action<ObjectKey, OwnedRequest> route,
    Action<ReplicaId, OwnedRequest> forward)
{
    private readonly OpenRounds<ReadRound> _rounds = new(router.Replica);
    private readonly RoundBatcher<(Place Place, OwnedRequest Request)> _reads = ReadRound.CreateQueue(router);
    private readonly RoundBatcher<(Place Place, OwnedRequest Request)> _readsInRanges = ReadRound.CreateQueue(router);
    private readonly int _self = router.Quorums.IndexOf(router.Self);

    /// <summary>Whether the local acceptor has a row for each object written before the last epoch.</summary>
    public bool KnowsOlderObjects { get; set; }

    private Retransmissions<ReadRound> Retransmissions => field ??= new(router, _rounds);

    /// <summary>Returns false if the read needs an owner.</summary>
    /// <param name="key">An object for which this replica has seen no ballot.</param>
    public bool TryAdd(ObjectKey key, OwnedRequest request)
    {
        if (_self < 0 || owners.Table.Find(key) is not null)
        {
            return false;
        }

        owners.Waiting += request.Batch.Count;
        _reads.Add(key, (new Place(key, Ballot: default, 1), request));
        return true;
    }

    public void Send()
    {
        while (ReadRound.TakeNext(_reads, router, owners) is { } round)
        {
            _rounds.Add(round);
            _rounds.Ask(round, KnowsOlderObjects ? round.Voters.Targets.With(_self) : round.Voters.All);
        }

        while (ReadRound.TakeNext(_readsInRanges, router, owners) is { } round)
        {
            round.NeedsPhase1Quorum = true;
            _rounds.Add(round);
            _rounds.Ask(round, round.Voters.All);
        }
    }

    /// <returns>The round, if this answer completes its quorum. Its remaining reads can then be answered.</returns>
    public ReadRound? OnConfirmed(Confirmed confirmed)
    {
        if (!_rounds.TryCount(confirmed.Round, confirmed.From, out ReadRound? round, out _))
        {
            return null;
        }

        Retransmissions.OnAnswer(confirmed.From, round);
        foreach (var refused in confirmed.Refused)
        {
            if (!refused.Promised.IsZero)
            {
                owners.SeeBallot(refused.Object, refused.Promised);
            }

            SendToOwner(round, refused.Index);
        }

        foreach (var (index, floor) in round.NeedsPhase1Quorum ? [] : confirmed.InRanges)
        {
            OnFloor(round, index, floor);
        }

        if (!IsQuorum(round, round.Answered))
        {
            return null;
        }

        _rounds.End(round);
        return round;
    }

    /// <summary>Drops the overdue rounds, and retransmits the others to all members.</summary>
    public void Retransmit()
    {
        foreach (var round in _rounds.GiveUp(round => round.IsOverdue(router)))
        {
            round.Drop(router);
        }

        Retransmissions.AskAgain();
    }

    private bool IsQuorum(ReadRound round, VoteSet members) => round.Voters.Quorums.IsPhase1Quorum(members)
        || (!round.NeedsPhase1Quorum && KnowsOlderObjects && members.Contains(_self)
            && round.Voters.Quorums.IsPhase2Quorum(members));

    private void OnFloor(ReadRound round, int index, Ballot floor)
    {
        if (index >= round.Places.Count || router.Ranges.BallotFor(round.Places[index].Object) >= floor
            || round.Take(index) is not { } request)
        {
            return;
        }

        var (voters, holder) = (round.Voters, floor.Owner);
        if (request.Hops == 0 && holder != router.Self && !voters.IsGone(holder) && PrefersHolder(voters, holder))
        {
            forward(holder, request);
        }
        else if (voters.HasQuorums)
        {
            owners.Waiting += request.Batch.Count;
            _readsInRanges.Add(round.Places[index].Object, (round.Places[index], request));
        }
        else
        {
            // The read would wait until the quorum returns, in queue space that other keys need.
            router.Drop(request);
        }
    }

    /// <summary>The holder needs only a phase-2 quorum, which may be nearer, or all that is left.</summary>
    private static bool PrefersHolder(KeyVoters voters, ReplicaId holder) =>
        !voters.CanPrepare || (voters.IsNear(holder) && !voters.Quorums.IsPhase1Quorum(voters.Targets));

    private void SendToOwner(ReadRound round, int index)
    {
        if (round.Take(index) is { } request)
        {
            route(round.Places[index].Object, request with { NeedsOwner = true });
        }
    }
}

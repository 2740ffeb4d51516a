using Paxi.Actors.Quorums;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Owners.Replication;
using Paxi.Protocols.WPaxos.Owners.RouterState;
using Paxi.Protocols.WPaxos.Owners.Topology;

namespace Paxi.Protocols.WPaxos.Owners.Reads;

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

/// <summary>Answers the reads of objects that have no known owner, if a quorum confirms that they are absent.</summary>
/// <param name="route">Routes a read that needs an owner after all.</param>
internal sealed class AbsenceRounds(RouterContext router, OwnerPool owners, Action<ObjectKey, OwnedRequest> route)
{
    private readonly OpenRounds<ReadRound> _rounds = new(router.Replica);
    private readonly RoundBatcher<(Place Place, OwnedRequest Request)> _reads = ReadRound.CreateQueue(router);
    private readonly int _self = router.Quorums.IndexOf(router.Self);

    /// <summary>The members that have ever answered. Releases up to 0.3.0 ignore the zero ballot.</summary>
    private VoteSet _answering;

    /// <summary>An unanswered round without reads. While it exists, too few members can confirm an absence.</summary>
    private ReadRound? _probe;

    /// <summary>Whether the local acceptor has a row for each object written before the last epoch.</summary>
    public bool KnowsOlderObjects { get; set; }

    private Retransmissions<ReadRound> Retransmissions => field ??= new(router, _rounds);

    /// <summary>Returns false if the read needs an owner.</summary>
    /// <param name="key">An object for which this replica has seen no ballot.</param>
    public bool TryAdd(ObjectKey key, OwnedRequest request)
    {
        if (_self < 0 || owners.Table.Find(key) is not null || (_probe is not null && _probe.Voters.HasQuorums))
        {
            return false;
        }

        owners.Waiting += request.Batch.Count;
        _reads.Add(key, (PlaceOf(key), request));
        return true;
    }

    public void Send()
    {
        while (ReadRound.TakeNext(_reads, router, owners) is { } round)
        {
            _rounds.Add(round);
            _rounds.Ask(round, KnowsOlderObjects ? round.Voters.Targets.With(_self) : round.Voters.All);
        }
    }

    /// <returns>The round, if this answer completes its quorum. Its remaining reads can then be answered.</returns>
    public ReadRound? OnConfirmed(Confirmed confirmed)
    {
        if (!_rounds.TryCount(confirmed.Round, confirmed.From, out ReadRound? round, out _))
        {
            return null;
        }

        _answering = _answering.Union(round.Answered);
        Retransmissions.OnAnswer(confirmed.From, round);
        foreach (var refused in confirmed.Refused)
        {
            if (!refused.Promised.IsZero)
            {
                owners.SeeBallot(refused.Object, refused.Promised);
            }

            SendToOwner(round, refused.Index);
        }

        if (!IsQuorum(round.Voters, round.Answered))
        {
            return null;
        }

        _rounds.End(round);
        _probe = round == _probe ? null : _probe;
        return round;
    }

    /// <summary>Retransmits to all members, or falls back to phase 1 if too many may run 0.3.0 or earlier.</summary>
    public void Retransmit()
    {
        var now = router.Now;

        // An epoch with a placement has no such member. Without a placement, all objects have the same voters.
        var voters = router.VotersOf(default);
        var needsOwners = router.Replica.Epoch.Placement is null && voters.HasQuorums
            && !IsQuorum(voters, _answering.Except(router.Neighbours.Suspected));
        foreach (var round in _rounds.GiveUp(round => round != _probe
            && (needsOwners ? now - round.Began >= router.Options.RetransmitInterval : round.IsOverdue(router))))
        {
            if (needsOwners)
            {
                _probe ??= StartProbe();
                for (var index = 0; index < round.Places.Count; index++)
                {
                    SendToOwner(round, index);
                }
            }
            else
            {
                round.Drop(router);
            }
        }

        Retransmissions.AskAgain();
    }

    private static Place PlaceOf(ObjectKey key) => new(key, default, 1);

    private bool IsQuorum(KeyVoters voters, VoteSet members) => voters.Quorums.IsPhase1Quorum(members)
        || (KnowsOlderObjects && members.Contains(_self) && voters.Quorums.IsPhase2Quorum(members));

    private ReadRound StartProbe()
    {
        var probe = new ReadRound([PlaceOf(default)], [null], router, owners) { Voters = router.VotersOf(default) };
        _rounds.Add(probe);
        _rounds.Ask(probe);
        return probe;
    }

    private void SendToOwner(ReadRound round, int index)
    {
        if (round.Take(index) is { } request)
        {
            route(round.Places[index].Object, request with { NeedsOwner = true });
        }
    }
}

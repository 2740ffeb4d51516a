using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Has a phase-2 quorum confirm that this replica still owns the objects of some reads, as in Raft's ReadIndex.
/// ReadMessages.cs explains why that is enough.
/// </summary>
/// <param name="route">Routes a read whose object this replica has just lost.</param>
internal sealed class ReadRounds(RouterContext router, OwnerPool owners, Action<ObjectKey, OwnedRequest> route)
{
    private readonly OpenRounds<ReadRound> _rounds = new(router.Replica);
    private readonly RoundBatcher<(Place Place, OwnedRequest Request)> _reads = ReadRound.CreateQueue(router);

    private Retransmissions<ReadRound> Retransmissions => field ??= new(router, _rounds);

    public void Add(Place place, OwnedRequest request)
    {
        owners.Waiting += request.Batch.Count;
        _reads.Add(place.Object, (place, request));
    }

    public void Send()
    {
        while (ReadRound.TakeNext(_reads, router, owners) is { } round)
        {
            _rounds.Add(round);
            _rounds.Ask(round, round.Voters.Targets);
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
            owners.SeeBallot(refused.Object, refused.Promised);
            if (round.Take(refused.Index) is { } request)
            {
                // Another replica has the object, or wants it. The higher ballot may also be this replica's own.
                route(round.Places[refused.Index].Object, request with { NeedsOwner = true });
            }
        }

        return round.Voters.Quorums.IsPhase2Quorum(round.Answered) && _rounds.End(round) ? round : null;
    }

    /// <summary>Retransmits to all members, for as long as a client may be waiting.</summary>
    public void Retransmit()
    {
        foreach (var round in _rounds.GiveUp(round => round.IsOverdue(router)))
        {
            round.Drop(router);
        }

        Retransmissions.AskAgain();
    }
}

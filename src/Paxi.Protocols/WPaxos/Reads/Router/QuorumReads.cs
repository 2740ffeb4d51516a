using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// Reading another replica's object from the nearest quorum (spec/reads.qnt).
//
//   Learner             Router                        Acceptors of Q1, and the owner's
//     | <-- ExecutedQuery |                                |
//     | ExecutedKnown (s) |                                |
//     |                   | Confirm (zero ballot, s + 1) > |  refuses if it has a vote or a state after slot s,
//     |                   | <------------------- Confirmed |  or has frozen the key
//     | <- ReadsConfirmed |                                |
//
// Every slot that was decided when the read arrived has a vote, or a state that covers it, at some acceptor of each
// phase-1 quorum. So if such a quorum refuses nothing, the learner had executed all those slots, and its state is at
// least as new as every earlier write and read. No clock is involved. One refusal sends the read to the owner.
//
// Transactions. A transaction takes effect only when each of its parts has a phase-2 quorum, so a later read finds the
// object's part like any other decided slot. In a two-phase commit, it finds the object's hold in the same way. If the
// hold is slot s itself, only the owner knows whether the transaction has happened, and the read goes there.
//
// Epochs. A round ends with its epoch, and each phase-1 quorum of a later epoch has a member that has copied the older
// votes (SyncMessages.cs). After a sweep, a key's new log may be shorter than s. But each quorum of the old epoch has a
// member that has frozen the key or has left that epoch, so a reader that has missed the sweep gets no quorum.

/// <summary>Answers reads from the local learner if that is faster than asking the owner.</summary>
/// <param name="route">Routes a read that needs the owner after all.</param>
internal sealed class QuorumReads(RouterContext router, OwnerPool owners, Action<ObjectKey, OwnedRequest> route)
{
    private readonly OpenRounds<ReadRound> _rounds = new(router.Replica);
    private readonly RoundBatcher<(Place Place, OwnedRequest Request)> _reads = ReadRound.CreateQueue(router);
    private readonly List<(ObjectKey Object, OwnedRequest Request)> _arrived = [];
    private readonly bool _hasLeases = router.Options.HasLeasesIn(router.Replica);

    /// <summary>The number of requests that went to the owner after an attempt.</summary>
    public long Failed { get; private set; }

    /// <summary>The number of requests that a quorum has confirmed.</summary>
    public long Confirmed { get; private set; }

    /// <summary>Returns false if the read should go to the owner.</summary>
    /// <param name="owner">Another member, which may be down.</param>
    public bool TryAdd(ObjectKey key, OwnedRequest request, ReplicaId owner)
    {
        // With fixed owners, every request goes to its owner. With steal.adaptive = off, a request normally steals its
        // object, which a quorum read would not do.
        if (router.FixedOwners is not null || !router.Options.IsAdaptive)
        {
            return false;
        }

        // A stopping replica leaves its requests to its successor.
        if (router.Neighbours.IsStopping)
        {
            return false;
        }

        // This replica is already taking the object.
        if (owners.Table.Find(key) is { IsPreparing: true })
        {
            return false;
        }

        var voters = router.VotersOf(key);
        if (request.Hops > 0 || owner.Zone == router.Self.Zone || !voters.AllowsQuorumReads)
        {
            return false;
        }

        router.Probe.SendIfDue();
        if (!voters.IsReadQuorumFaster(owner, isLeased: _hasLeases && request.Mode == ReadMode.Leader)
            || !voters.Quorums.IsPhase1Quorum(voters.ReadTargets.Intersect(router.Probe.Answering))
            || owners.Table.UsageOf(key).Reads.SkipsNext())
        {
            return false;
        }

        owners.Waiting += request.Batch.Count;
        _arrived.Add((key, request));
        router.Flusher.Queue();
        return true;
    }

    public void OnExecutedKnown(ExecutedKnown known)
    {
        for (var index = 0; index < known.Reads.Count; index++)
        {
            var (key, request) = known.Reads[index];
            if (known.Objects[index] is { Slot: > 0 and var slot, IsTied: false })
            {
                _reads.Add(key, (new Place(key, Ballot: default, slot + 1), request));
            }
            else
            {
                owners.Waiting -= request.Batch.Count;
                SendToOwner(key, request);
            }
        }
    }

    public void Send()
    {
        if (_arrived.Count > 0)
        {
            router.Tell(WPaxosRoles.Learner, new ExecutedQuery([.. _arrived]));
            _arrived.Clear();
        }

        while (ReadRound.TakeNext(_reads, router, owners) is { } round)
        {
            // The owners are asked too, so that the reads count for their steal policies.
            var targets = round.Voters.ReadTargets;
            foreach (var place in round.Places)
            {
                var owner = router.Quorums.IndexOf(owners.Table[place.Object].Ballot.Owner);
                targets = owner < 0 ? targets : targets.With(owner);
            }

            _rounds.Add(round);
            _rounds.Ask(round, targets);
        }
    }

    /// <returns>The round, if this answer completes its quorum. Its remaining reads can then be answered.</returns>
    public ReadRound? OnConfirmed(Confirmed confirmed)
    {
        router.Probe.OnConfirmed(confirmed);
        if (!_rounds.TryCount(confirmed.Round, confirmed.From, out ReadRound? round, out _))
        {
            return null;
        }

        foreach (var refused in confirmed.Refused)
        {
            owners.SeeBallot(refused.Object, refused.Promised);
            Fail(round, refused.Index);
        }

        if (!round.Voters.Quorums.IsPhase1Quorum(round.Answered))
        {
            return null;
        }

        _rounds.End(round);
        foreach (var place in round.Remaining)
        {
            Confirmed++;
            owners.Table.UsageOf(place.Object).Reads.OnConfirmed();
        }

        return round;
    }

    /// <summary>A round is never retransmitted, because the owner can still answer its reads.</summary>
    public void GiveUpOverdue()
    {
        var timeout = router.Options.RetransmitInterval;
        foreach (var round in _rounds.GiveUp(round => router.Now - round.Began >= timeout + round.Voters.ReadRoundTrip))
        {
            for (var index = 0; index < round.Places.Count; index++)
            {
                Fail(round, index);
            }
        }
    }

    private void Fail(ReadRound round, int index)
    {
        if (round.Take(index) is { } request)
        {
            var key = round.Places[index].Object;
            owners.Table.UsageOf(key).Reads.OnFailed();
            SendToOwner(key, request);
        }
    }

    private void SendToOwner(ObjectKey key, OwnedRequest request)
    {
        Failed++;
        route(key, request with { NeedsOwner = true });
    }
}

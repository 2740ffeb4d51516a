using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Phase 2a for all objects. It batches the proposals of the owner actors into rounds, each of which costs an acceptor
/// one message and one disk sync. It counts the answers, and retransmits.
/// </summary>
/// <param name="onDecided">Called when all proposals of a round are decided.</param>
/// <param name="onPartVoted">Called when a part in a joint round has a quorum, with the round's targets.</param>
internal sealed class VoteRounds(
    RouterContext router, OwnerPool owners, Announcer announcer, Action<VoteRound> onDecided,
    Action<Proposal, VoteSet> onPartVoted)
{
    /// <summary>The size limit of a round or an announcement.</summary>
    public const int MaxBytes = 1 << 20;

    /// <summary>The limit for the proposals or reads in a round.</summary>
    public const int MaxItems = 1024;

    /// <summary>A larger round is never sent to additional zones to measure their distance.</summary>
    private const int MaxProbeBytes = 64 << 10;

    private readonly OpenRounds<VoteRound> _rounds = new(router.Replica);
    private readonly RoundBatcher<(Proposal Proposal, IActorRef? Owner)> _offers =
        new(router, static offer => offer.Proposal.Size);

    private long _proposed;

    /// <summary>Whether an owner actor still waits for a round.</summary>
    public bool HasWanted => _rounds.All.Any(round => round.IsWanted(owners.Table));

    private Retransmissions<VoteRound> Retransmissions => field ??= new(router, _rounds);

    public (string, object)[] Status() =>
    [
        ("rounds", _rounds.Count),
        ("targets", router.Quorums.Show(router.Neighbours.Groups[0].Targets)),
        ("proposed", _proposed),
    ];

    public void OnOffer(Offer offer, IActorRef owner)
    {
        if (offer.HasQueuedCommands)
        {
            owners.ReduceWaiting(offer.Proposal.Place.Object, offer.Proposal.Batch.Count);
        }

        _offers.Add(offer.Proposal.Place.Object, (offer.Proposal, offer.IsJoint ? null : owner));
    }

    public void Send()
    {
        while (_offers.TryTake(out var voters, out var offers))
        {
            SendRound(voters, offers);
        }
    }

    private void SendRound(KeyVoters voters, ReadOnlySpan<(Proposal Proposal, IActorRef? Owner)> offers)
    {
        var count = offers.Length;
        var proposals = new Proposal[count];
        var proposers = new IActorRef?[count];
        var bytes = 0;
        for (var index = 0; index < count; index++)
        {
            (proposals[index], proposers[index]) = offers[index];
            bytes += proposals[index].Size;
        }

        var targets = bytes > MaxProbeBytes ? voters.Targets : voters.TargetsWithProbe(router.Now);
        _proposed += count;
        var piggybacked = announcer.TakePiggybacked(targets, WPaxosWire.MaxPartBytes - bytes);
        var accepts = new Accepts(router.Self, router.Start, router.NextRound(), proposals, piggybacked);
        var round = new VoteRound(accepts, proposers, voters, targets) { SentAt = router.Now };
        _rounds.Add(round);
        _rounds.Ask(round, targets);
    }

    public void OnAccepted(Accepted accepted)
    {
        if (!router.IsFromMember(accepted.From) || accepted.Start != router.Start
            || !_rounds.TryCount(accepted.Round, accepted.From, out VoteRound? round, out var isFirst))
        {
            return;
        }

        Retransmissions.OnAnswer(accepted.From, round);
        if (round.Resent == 0)
        {
            router.Neighbours.Measure(accepted.From, router.Now - round.SentAt);
        }

        var member = router.Quorums.IndexOf(accepted.From);
        router.Neighbours.RemoveSlow(member);
        round.Refuse(member, isFirst ? accepted.Refused : []);
        foreach (var refused in accepted.Refused)
        {
            owners.SeeBallot(refused.Object, refused.Promised);
        }

        round.Decide(onPartVoted);
        if (round.Undecided == 0)
        {
            _rounds.End(round);
            onDecided(round);
            if (round.Resent > 0 && !round.Voters.Quorums.IsPhase2Quorum(round.Answered.Intersect(round.FirstTargets)))
            {
                router.Neighbours.AddSlow(round.FirstTargets.Except(round.Answered));
            }
        }
    }

    /// <summary>
    /// Retransmits to every acceptor that has not voted, including those that were not asked at first.
    /// </summary>
    public void Retransmit()
    {
        var now = router.Now;
        _rounds.GiveUp(round => now - round.SentAt >= PauseOf(round) && !round.IsWanted(owners.Table));
        foreach (var round in Retransmissions.TakeDue(PauseOf))
        {
            round.Resent++;
            round.Targets = round.Voters.All;
            router.Counts.Resent += _rounds.Ask(round, round.Targets);
        }

        TimeSpan PauseOf(VoteRound round) => round.Pause(router.Options.RetransmitInterval);
    }
}

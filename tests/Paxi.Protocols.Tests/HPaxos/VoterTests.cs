using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Protocols.HPaxos;
using Paxi.Protocols.Paxos;
using Paxi.Protocols.Tests.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.HPaxos;

/// <summary>One of three voters, in a ballot that another has opened.</summary>
public sealed class VoterTests : RoleSpec
{
    private static readonly Ballot s_open = Ballot(1, Second);
    private static readonly Ballot s_next = Ballot(2, Second);
    private static readonly Batch s_x = Batch("x");
    private static readonly Batch s_y = Batch("y");

    public VoterTests()
        : base(HPaxosProtocol.Role, protocol: new HPaxosProtocol()) => Receive(new Open(Second, s_open, FirstSlot: 1, Decided: 0));

    [Fact]
    public void A_vote_is_told_when_it_is_durable_and_stands_after_a_restart()
    {
        Receive(new Offer(Second, s_open, 1, s_x));
        Assert.Empty(Sent<Voted>());
        Advance(5);
        Assert.Equal(BatchDigest.Of(s_x), Assert.Single(Sent<Voted>(Third)).For);

        CrashAndStart();
        Receive(new Offer(Third, s_open, 1, s_y));
        Receive(new Open(Second, s_open, 1, 0));
        Advance(5);
        Assert.Empty(Sent<Voted>());
        Assert.Equal(1, Assert.Single(Sent<Unsettled>(Second)).Slot);
    }

    [Fact]
    public void Another_batch_for_a_decided_slot_is_refused_under_a_higher_ballot_too()
    {
        World.IsExpected = static failure => failure.Message.StartsWith("Refused a vote", StringComparison.Ordinal);
        Tell(new Learned([new LogEntry(1, s_open, s_x)]));
        Receive(new Accept(Second, s_next, 1, 0, s_y));
        Advance(5);

        Assert.Empty(Sent<Accepted>());
        Assert.Equal("1", Status("refused"));
    }

    [Fact]
    public void Neither_a_copy_nor_a_stranger_nor_another_ballot_completes_a_fast_quorum()
    {
        Tell(new Propose(s_x));
        Advance(5);
        var vote = new Voted(Second, s_open, 1, BatchDigest.Of(s_x));
        Receive(vote);
        Receive(vote);
        Receive(vote with { From = new ReplicaId(9, 9) });
        Receive(vote with { From = Third, Ballot = s_next });
        Assert.Empty(Told<Learn>());

        Receive(vote with { From = Third });
        Assert.True(Assert.Single(Told<Learn>()).Asked!.ContentEquals(s_x));
    }

    [Fact]
    public void A_watermark_does_not_decide_the_own_offer_and_one_that_lost_takes_the_next_slot()
    {
        Tell(new Propose(s_x));
        Receive(new Open(Second, s_open, 1, Decided: 1));
        Assert.Empty(Told<Learn>());

        Tell(new Learned([new LogEntry(1, s_open, s_y)]));
        Assert.Equal([1L, 2L], Sent<Offer>(Second).Select(static offer => offer.Slot));
    }

    [Fact]
    public void A_promise_ends_the_voting_and_hands_the_own_offers_over()
    {
        Tell(new Propose(s_x));
        Receive(new Prepare(Second, s_next, 1));
        Receive(new Offer(Third, s_open, 2, s_y));
        Advance(5);
        Assert.Equal(1, Assert.Single(Assert.Single(Sent<Promise>()).Entries).Slot);
        Assert.True(Assert.Single(Told<PassOn>()).Batch.ContentEquals(s_x));
        Assert.Empty(Told<ProposalRefused>());
    }

    [Fact]
    public void Decisions_reported_as_durable_for_a_membership_change_survive_a_restart()
    {
        Receive(new Offer(Second, s_open, 1, s_x));
        Receive(new Voted(Second, s_open, 1, BatchDigest.Of(s_x)));
        Receive(new Voted(Third, s_open, 1, BatchDigest.Of(s_x)));
        Advance(5);
        Tell(new DurableQuery(1, s_open));
        Advance(5);
        Assert.Single(Told<DurableTo>());

        CrashAndStart();
        Assert.Equal("1", Status("decided"));
    }

    [Fact]
    public void A_known_decision_takes_precedence_over_other_votes()
    {
        var votes = Reported([s_y, s_y]);
        votes.Add(PromiseOf(s_x) with { Decided = 1 });
        Assert.Same(s_x, votes.Choose(1));
    }

    [Fact]
    public void The_fast_quorum_is_the_smallest_whose_batch_every_majority_recovers()
    {
        for (var members = 1; members <= VoteSet.MaxMembers; members++)
        {
            var (majority, outside) = ((members / 2) + 1, members - HPaxosOptions.SmallestFastQuorum(members));
            Assert.Same(s_x, Choice(majority, outside));
            Assert.Same(s_y, Choice(majority, outside + 1));
        }

        static Batch Choice(int promises, int against) =>
            Reported([.. Enumerable.Repeat(s_y, against), .. Enumerable.Repeat(s_x, promises - against)]).Choose(1);
    }

    private static Promise PromiseOf(Batch vote) => new(Third, s_next, 1, true, 0, 0, [new LogEntry(1, s_open, vote)]);

    private static ReportedVotes Reported(List<Batch> batches)
    {
        var votes = new ReportedVotes(1);
        batches.ForEach(batch => votes.Add(PromiseOf(batch)));
        return votes;
    }
}

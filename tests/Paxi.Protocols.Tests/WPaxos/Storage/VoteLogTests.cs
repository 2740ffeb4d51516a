using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Tests.Paxos;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

public sealed class VoteLogTests() : RoleSpec("acceptor", protocol: WPaxosProtocol.WPaxos,
    adjust: static context => context with { Epoch = context.Epoch with { Level = Epoch.HighestLevel } })
{
    /// <summary>A small vote goes to the vote log, and a large one to the table of votes.</summary>
    private const int Small = 10, Large = 10_000;

    private static readonly ObjectKey s_key = new("x");

    [Theory]
    [InlineData(Small, Large)]
    [InlineData(Large, Small)]
    public void The_later_vote_for_a_slot_survives_a_crash_whatever_its_size(int firstBytes, int laterBytes)
    {
        Vote(counter: 1, firstBytes);
        Assert.Equal(firstBytes == Small ? 1 : 0, Node.Disk.Count(JournalLogs.VoteLogTable));
        Vote(counter: 2, laterBytes);

        CrashAndStart();
        Receive(new Prepare(Third, s_key, Ballot(3, Third), 1));
        Advance(5);

        Assert.Equal(Ballot(2, Second), Assert.Single(Assert.Single(Sent<Promise>()).Votes).Place.Ballot);
    }

    [Fact]
    public void A_vote_that_is_no_longer_needed_leaves_an_idle_journal()
    {
        Vote(counter: 1, Small);
        Tell(new Checkpointed([new Place(s_key, Ballot(1, Second), 1)]));
        Assert.Equal(1, Node.Disk.Count(JournalLogs.VoteLogTable));

        Advance(5_000);

        Assert.Equal((0, 0), (Node.Disk.Count(JournalLogs.VoteLogTable), Node.Disk.Count(WPaxosJournal.VoteTable)));
    }

    [Theory]
    [InlineData(Small)]
    [InlineData(Large)]
    public void The_vote_that_creates_a_key_in_a_range_stands_for_its_promise(int bytes)
    {
        Receive(new PrepareRange(Second, new RangeBallot(s_key, Ballot(5, Second))));
        Vote(counter: 5, bytes);
        Assert.Equal(0, Node.Disk.Count(WPaxosJournal.PromiseTable));

        CrashAndStart();
        Receive(new Accepts(Third, 1, 1, [new Proposal(new Place(s_key, Ballot(4, Third), 2), Batch("late"))], []));
        Receive(new PrepareRange(Third, new RangeBallot(s_key, Ballot(6, Third))));
        Advance(5);

        Assert.Equal(Ballot(5, Second), Assert.Single(Assert.Single(Sent<Accepted>()).Refused).Promised);
        Assert.True(Assert.Single(Sent<RangePromise>()).Existing.MayContain(s_key));
    }

    [Fact]
    public void A_vote_above_the_floor_has_a_promise_of_its_own()
    {
        Receive(new PrepareRange(Second, new RangeBallot(s_key, Ballot(5, Second))));
        Vote(counter: 6, Small);

        Assert.Equal((s_key, Ballot(6, Second)), Assert.Single(WPaxosJournal.ReadPromises(Node.Store)));
    }

    private void Vote(uint counter, int bytes)
    {
        var proposal = new Proposal(new Place(s_key, Ballot(counter, Second), 1), Batch(new string('v', bytes)));
        Receive(new Accepts(Second, 1, counter, [proposal], []));
        Advance(5);
        Assert.Empty(Assert.Single(Sent<Accepted>()).Refused);
    }
}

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

    private void Vote(uint counter, int bytes)
    {
        var proposal = new Proposal(new Place(s_key, Ballot(counter, Second), 1), Batch(new string('v', bytes)));
        Receive(new Accepts(Second, 1, counter, [proposal], []));
        Advance(5);
        Assert.Empty(Assert.Single(Sent<Accepted>()).Refused);
    }
}

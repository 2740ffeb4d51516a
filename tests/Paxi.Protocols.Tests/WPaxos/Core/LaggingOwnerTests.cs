using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>A replica wants an object in which it is millions of slots behind.</summary>
public sealed class LaggingOwnerTests() : OwnersSpec(zones: 1)
{
    private const long Covered = 5_000_000;

    [Fact]
    public void An_owner_continues_after_a_checkpoint_with_the_votes_that_it_finds_there()
    {
        Propose("x=new", hops: byte.MaxValue);
        var ballot = Ballot(1, "1.1");
        Promised("1.1", "x", ballot, votes: Vote(1, "x=first"));
        Execute(Key("x"), Covered);
        Tell(new Promise(Replica("1.2"), Key("x"), ballot, 1, IsLast: true, Covered, Covered, [Vote(Covered + 1, "x=open")]));
        Assert.Equal([(Covered + 1, "x=open"), (Covered + 2, "x=new")], Proposed());
    }

    [Fact]
    public void Votes_that_another_promise_has_covered_do_not_spoil_their_own()
    {
        Propose("x=new", hops: byte.MaxValue);
        var ballot = Ballot(1, "1.1");
        Tell(new Promise(Replica("1.2"), Key("x"), ballot, 1, IsLast: true, Covered, Covered, []));
        Execute(Key("x"), Covered);
        Promised("1.1", "x", ballot, votes: [Vote(1, "x=first"), Vote(Covered + 1, "x=open")]);
        Assert.Equal([(Covered + 1, "x=open"), (Covered + 2, "x=new")], Proposed());
    }

    private static Proposal Vote(long slot, string command) =>
        new(new Place(Key("x"), Ballot(1, "1.1"), slot), Block(7, slot, command), Decided: slot - 1);

    private IEnumerable<(long, string)> Proposed() =>
        Vote().SelectMany(static round => round.Proposals).Select(static proposal => (proposal.Place.Slot, Text(proposal.Batch)));
}

using Paxi.Actors.StateMachines;
using Paxi.Protocols.Tests.Paxos;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

public sealed class AcceptorHeapTests() : RoleSpec(
    "acceptor", "snapshot.every-bytes = 4000b", protocol: WPaxosProtocol.WPaxos,
    adjust: static context => context with { HeapBytes = 60_000 })
{
    [Fact]
    public void New_votes_wait_for_a_checkpoint_while_decided_ones_take_a_sixth_of_the_heap()
    {
        Assert.True(TryVote(1));
        Assert.True(TryVote(2));
        Tell(new DecidedHere([PlaceOf(2)]));
        Assert.False(TryVote(3));

        Tell(new Checkpointed([PlaceOf(2)]));
        Assert.True(TryVote(3));
    }

    private static Place PlaceOf(long slot) => new(new ObjectKey("x"), Ballot(1, Second), slot);

    private bool TryVote(long slot)
    {
        var proposal = new Proposal(PlaceOf(slot), Batch(new string('v', 5000), sequence: slot));
        Receive(new Accepts(Second, 1, slot, [proposal], []));
        Advance(5);
        return Sent<Accepted>().Count > 0;
    }
}

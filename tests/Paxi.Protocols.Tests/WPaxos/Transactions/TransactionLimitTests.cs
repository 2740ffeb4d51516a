using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>An overloaded coordinator still serves the objects that have no part in the overload.</summary>
public sealed class TransactionLimitTests : CoordinatorSpec
{
    /// <summary>The first transactions use up the flush, so the burst is held before any of it is queued.</summary>
    [Fact]
    public void A_burst_on_one_object_leaves_room_for_other_transactions()
    {
        var first = Enumerable.Range(0, 32).Select(static number => $"a{number},b{number}=v");
        var burst = Enumerable.Repeat("hot,key=v", 1500);
        Tell(new Propose(Block(session: 1, first: 1, [.. first, .. burst])) { Asked = Self });
        Forget();

        Propose("x,y=v", session: 2);

        Assert.Empty(Told<CommandsDropped>());
        Assert.Contains(Sent<Prepare>(), static sent => sent.Message.Object == Key("x"));
    }

    /// <summary>No phase 1 is answered, so the window stays full long after <c>batch.max-wait</c>.</summary>
    [Fact]
    public void An_attempt_that_waits_for_its_turn_in_phase_1_does_not_block_its_objects_forever()
    {
        Own("a");
        Tell(new Propose(Block(session: 1, first: 1, [.. Enumerable.Range(0, 4000).Select(static key => $"k{key}=v")]))
        {
            Asked = Self,
        });
        Propose("a,z=v", session: 2);

        Advance(500);
        Assert.Equal("0", Status("failed"));
        Advance(400);

        Assert.Equal("1", Status("failed"));
        Assert.DoesNotContain(Sent<Prepare>(), static sent => sent.Message.Object == Key("z"));
        Propose("a=next", session: 3);
        VoteFor("a 2");
    }
}

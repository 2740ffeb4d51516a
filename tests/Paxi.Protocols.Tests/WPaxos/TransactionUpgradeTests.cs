using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>A cluster without an ID proposes neither brief holds nor refusals.</summary>
public sealed class TransactionUpgradeTests() : OwnersSpec(zones: 1)
{
    protected override bool IsBeingUpgraded => true;

    [Fact]
    public void Every_hold_has_the_command_and_all_objects()
    {
        Array.ForEach(["x", "y", "z"], Own);
        Propose("x,y,z=1");
        var holds = Vote().SelectMany(static round => round.Proposals).Select(static proposal => proposal.Share!);
        Assert.Equal([("x,y,z=1", 3, 3), ("x,y,z=1", 3, 3)], holds.Select(static hold => (Text(hold.Command), hold.Places.Count, hold.States.Count)));
    }

    /// <summary>No refusal can be put into the log, and one that is not there would not keep another copy from taking effect.</summary>
    [Fact]
    public void A_transaction_that_is_too_large_gets_no_answer()
    {
        StateOf = static _ => new byte[1_500_000];
        Array.ForEach(["x", "y"], Own);
        Propose("x,y=1");
        Assert.Empty(Sent<Accepts>());
        Assert.Empty(Told<Executed>());
        Assert.Equal("0", Status("waiting"));
    }
}

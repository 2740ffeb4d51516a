using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;
using Xunit;

namespace Paxi.TestKit.Tests.Checks;

/// <summary>Slots that have a share of a transaction, and no command.</summary>
public sealed class ShareCheckTests : CheckSpec
{
    private static readonly SlotShare s_hold = new(SlotShareKind.Hold, 1, 100);

    [Theory]
    [InlineData(null, 1, "no-op")]
    [InlineData(SlotShareKind.Abandon, 1, "abandon #")]
    [InlineData(SlotShareKind.Hold, 2, "hold #")]
    public void A_hold_conflicts_with_any_other_decision(SlotShareKind? kind, int attempt, string shown)
    {
        var suite = Suite(new AgreementCheck());
        suite.Decided(A, "k", 1, Batch.NoOp, s_hold);
        suite.Executed(B, "k", 1, Batch.NoOp, s_hold);
        Assert.Null(suite.Violation);
        suite.Decided(C, "k", 1, Batch.NoOp, kind is { } other ? new SlotShare(other, (UInt128)attempt, 100) : null);
        Expect(suite, "agreement", $"and {shown}");
    }

    [Fact]
    public void A_vote_for_a_no_op_does_not_count_for_a_hold()
    {
        var suite = Suite(new DecidedByQuorumCheck(new EpochBook(QuorumSystem.Majority([A, B, C]))));
        suite.Accepted(A, "k", 1, One, Batch.NoOp, s_hold);
        suite.Accepted(B, "k", 1, One, Batch.NoOp);
        suite.Decided(A, "k", 1, Batch.NoOp, s_hold);
        Expect(suite, "decided by a quorum", "as hold #");
    }

    [Theory]
    [InlineData(1_000, null)]
    [InlineData(10_000, "bytes of a transaction")]
    public void A_hold_has_the_state_of_its_object_and_not_those_of_all(int holdBytes, string? check)
    {
        var suite = Suite(new TransactionBytesCheck());
        foreach (var replica in new[] { A, B, C })
        {
            for (var key = 1; key < 10; key++)
            {
                suite.Decided(replica, $"k{key}", 1, Batch.NoOp, s_hold with { Bytes = holdBytes });
            }
        }

        Assert.Null(suite.Violation);
        suite.Decided(A, "k0", 1, X, s_hold with { Kind = SlotShareKind.Commit, Bytes = 10_000 });
        Assert.Equal(check, suite.Violation?.Check);
    }
}

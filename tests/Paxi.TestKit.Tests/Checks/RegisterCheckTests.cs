using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;
using Xunit;

namespace Paxi.TestKit.Tests.Checks;

/// <summary>Of protocols without a log: which version of a register is where, and by which a client is answered.</summary>
public sealed class RegisterCheckTests : CheckSpec
{
    private static readonly RegisterVersion s_first = new(1, 7);
    private static readonly RegisterVersion s_later = new(1, 8);
    private readonly EpochBook _book = new(QuorumSystem.Majority([A, B, C]));

    [Fact]
    public void A_version_on_disk_never_goes_back_not_across_a_restart_either()
    {
        var suite = Suite(new RegisterCheck(_book, isLinearizable: true));
        suite.Holds(A, "x", s_later);
        suite.Holds(A, "y", s_first);
        suite.Holds(B, "x", s_first);
        suite.Restarted(A);
        suite.Holds(A, "x", s_later);
        Assert.Null(suite.Violation);
        suite.Holds(A, "x", s_first);
        Expect(suite, "registers", "goes back");
    }

    [Fact]
    public void A_replica_that_has_lost_its_disk_may_hold_an_older_version()
    {
        var suite = Suite(new RegisterCheck(_book, isLinearizable: true));
        suite.Holds(A, "x", s_later);
        suite.Holds(B, "x", s_later);
        suite.LostDisk(A);

        // Nobody votes in its place: a quorum without it meets B.
        suite.Serves(C, "x", s_later);
        suite.Began(A, new Epoch(3, [A, B, C]), QuorumSystem.Majority([A, B, C]));
        suite.Holds(A, "x", s_first);
        Assert.Null(suite.Violation);
        _book.Begin(C, new Epoch(3, [A, B, C]), QuorumSystem.Majority([A, B, C]));
        suite.Serves(C, "x", s_later);
        Expect(suite, "registers", "no quorum");
    }

    [Fact]
    public void A_version_stored_in_an_epoch_counts_for_replicas_that_are_still_in_that_epoch()
    {
        var suite = Suite(new RegisterCheck(_book, isLinearizable: true));
        suite.Holds(A, "x", s_first);
        suite.Holds(B, "x", s_first);
        foreach (var epoch in new[] { 3, 4 })
        {
            // It has no vote any more, and forgets what it has.
            suite.Began(B, new Epoch(epoch, [A, C]), QuorumSystem.Majority([A, C]));
        }

        suite.Serves(A, "x", s_first);
        Assert.Null(suite.Violation);
    }

    [Fact]
    public void A_deletion_is_forgotten_when_all_have_it()
    {
        var suite = Suite(new RegisterCheck(_book, isLinearizable: true));
        suite.Holds(A, "x", s_first);
        suite.Holds(B, "x", s_later);
        suite.Holds(C, "x", s_first);
        suite.Forgets(A, "x", s_first);
        Assert.Null(suite.Violation);
        suite.Forgets(B, "x", s_later);
        Expect(suite, "registers", "but 1.1 does not have that version");
    }

    [Fact]
    public void An_answer_needs_its_version_or_a_later_one_on_the_disks_of_a_quorum()
    {
        var suite = Suite(new RegisterCheck(_book, isLinearizable: true));
        suite.Serves(A, "x", default);
        suite.Holds(A, "x", s_first);
        suite.Holds(C, "x", s_later);
        suite.Serves(B, "x", s_first);
        Assert.Null(suite.Violation);
        suite.Serves(B, "x", s_later);
        Expect(suite, "registers", "no quorum");
    }

    [Fact]
    public void Where_less_is_promised_an_answer_may_come_from_anywhere()
    {
        var suite = Suite(new RegisterCheck(_book, isLinearizable: false));
        suite.Holds(A, "x", s_later);
        suite.Serves(A, "x", s_later);
        Assert.Null(suite.Violation);
    }
}

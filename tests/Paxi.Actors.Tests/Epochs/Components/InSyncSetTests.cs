using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class InSyncSetTests : EpochComponentSpec
{
    [Fact]
    public void A_member_is_dropped_only_when_a_majority_misses_it()
    {
        Start(WithInSyncSet);
        Host.Pass(2);
        Hear(B);
        Assert.Null(Parts.InSync.NextEpoch());

        Hear(B, missed: C);
        Assert.Equal(new Lineup([A, B], 2), Parts.InSync.NextEpoch()!.Lineup);
    }

    [Fact]
    public void Of_two_live_members_with_a_broken_link_the_last_is_dropped()
    {
        Start(WithInSyncSet);
        Hear(B);
        Hear(C, missed: B);
        Assert.Equal(new Lineup([A, B], 2), Parts.InSync.NextEpoch()!.Lineup);
    }

    [Fact]
    public void A_voter_that_has_caught_up_rejoins_at_the_end_once_broken_links_would_have_been_reported()
    {
        Start(WithInSyncSet, EpochOf(2, [A, B, C]) with { Lineup = new Lineup([A, C], 2) });
        Hear(B);
        Hear(C);
        Assert.Null(Parts.InSync.NextEpoch());

        Host.Pass(3);
        Hear(B);
        Hear(C);
        Assert.Equal(new Lineup([A, C, B], 2), Parts.InSync.NextEpoch()!.Lineup);
    }

    [Fact]
    public void The_voters_must_include_a_complete_member()
    {
        Start(WithInSyncSet, EpochOf(2, [A, B, C]) with { Lineup = new Lineup([C, B], 1) });
        Assert.NotNull(Parts.InSync.Validate([A, B]));
        Hear(B);
        Assert.Null(Parts.InSync.Validate([A, B]));
    }
}

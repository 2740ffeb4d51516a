using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class EpochLearnerTests : EpochComponentSpec
{
    [Fact]
    public void The_roles_start_only_in_the_newest_epoch_and_only_when_it_is_on_disk()
    {
        Start();
        var (second, third) = (EpochOf(2, [A, B, C]), EpochOf(3, [A, B, C]));
        Parts.Learner.Learn(B, second);
        Parts.Learner.Learn(B, third);
        Assert.False(Parts.Activator.TryActivate(second));
        Assert.Empty(Host.ToReplica);

        Assert.True(Parts.Activator.TryActivate(third));
        Assert.Equal(third, Assert.IsType<EpochChanged>(Assert.Single(Host.ToReplica)).Epoch);
    }

    [Fact]
    public void A_replica_whose_journal_was_replaced_becomes_new_again()
    {
        Start();
        Parts.Learner.Learn(B, Current.ToIdentified(Current.Identity!.With(A, 99)));
        Assert.Equal(0, Parts.State.Number);
        Assert.Contains("has lost the journal", LastDenial());
    }
}

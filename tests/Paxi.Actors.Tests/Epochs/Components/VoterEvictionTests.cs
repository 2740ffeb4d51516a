using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class VoterEvictionTests : EpochComponentSpec
{
    private static readonly EpochOptions s_evicts = new() { RemovesUnreachable = true };

    [Fact]
    public void A_voter_is_removed_once_when_a_majority_misses_it()
    {
        Start(s_evicts, EpochOf(1, [A, B, C, D]));
        Host.Pass(60);
        Hear(B, missed: D);
        Hear(C);
        Parts.Eviction.Check();
        Assert.Empty(Host.ToSelf);

        Hear(C, missed: D);
        Parts.Eviction.Check();
        Parts.Eviction.Check();
        Assert.Equal([D], Assert.IsType<ChangeMembers>(Assert.Single(Host.ToSelf)).Remove);
    }

    [Fact]
    public void Three_voters_always_remain()
    {
        Start(s_evicts);
        Host.Pass(60);
        Hear(B, missed: C);
        Assert.Equal([C], Parts.Liveness.Unreachable().ToArray());
        Parts.Eviction.Check();
        Assert.Empty(Host.ToSelf);
    }
}

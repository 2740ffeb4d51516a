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
    public void A_silent_voter_is_asked_for_a_heartbeat_before_it_counts_as_unreachable()
    {
        Start(s_evicts with { UnreachableAfter = TimeSpan.FromSeconds(5) });
        Host.Pass(2.5);
        Hear(B);

        Parts.Heartbeats.OnInterval(isChanging: false);

        Assert.Empty(Parts.Liveness.Unreachable());
        Assert.Equal(C, Assert.Single(Host.Sent, static sent => sent.Message is EpochIdentity { Asks: true }).To);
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

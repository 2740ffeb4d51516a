using Paxi.Actors.Links;
using Paxi.Actors.Stamps;
using Xunit;

namespace Paxi.Actors.Tests.Links;

public sealed class PeerReleaseTests
{
    private readonly PeerRelease _peer = new();

    private (bool IsAccepted, bool IsRefused) State => (_peer.IsAccepted, _peer.IsRefused);

    [Theory]
    [InlineData(false, "000000" + "00" + "09")]
    [InlineData(true, "000000" + "01" + "09")]
    public void The_release_is_the_last_field_of_a_stamp(bool ownsNoKeys, string tail)
    {
        var bytes = (Stamp(1, release: 9) with { OwnsNoKeys = ownsNoKeys }).ToBytes();

        Assert.Equal(Convert.ToHexString(Stamp(1).ToBytes().Span) + tail, Convert.ToHexString(bytes.Span));
        var (whole, previous) = (EnvelopeStamp.TryRead(bytes)!, EnvelopeStamp.TryRead(bytes[..^1])!);
        Assert.Equal((9, ownsNoKeys), (whole.Release, whole.OwnsNoKeys));
        Assert.Equal((null, ownsNoKeys), (previous.Release, previous.OwnsNoKeys));
    }

    [Theory]
    [InlineData(null, PeerRelease.Oldest)]
    [InlineData(PeerRelease.Oldest - 1, EnvelopeStamp.OwnRelease)]
    public void An_older_peer_is_refused_once_and_whenever_it_is_rolled_back(int? older, int supported)
    {
        Assert.True(_peer.OnStamp(Stamp(1, older), cluster: 0));
        Assert.False(_peer.OnStamp(Stamp(1, older), cluster: 0));
        Assert.Equal((false, true), State);

        Assert.False(_peer.OnStamp(Stamp(2, supported), cluster: 0));
        Assert.Equal((true, false), State);

        Assert.True(_peer.OnStamp(Stamp(3, older), cluster: 0));
        Assert.Equal((false, true), State);
    }

    [Fact]
    public void The_stamp_of_another_cluster_says_nothing_about_the_peer()
    {
        Assert.False(_peer.OnStamp(Stamp(1) with { Cluster = 8 }, cluster: 7));
        Assert.Equal((false, false), State);
    }

    [Fact]
    public void A_peer_that_never_names_itself_is_never_accepted_and_is_refused_once()
    {
        Assert.Equal(0, CountRefusals(1000, TimeSpan.Zero));
        Assert.Equal(0, CountRefusals(PeerRelease.MinLateEnvelopes - 1, PeerRelease.StampTimeout));
        Assert.Equal((false, false), State);

        Assert.Equal(1, CountRefusals(1000, PeerRelease.StampTimeout));
        Assert.Equal((false, true), State);

        _peer.OnStamp(Stamp(1, PeerRelease.Oldest), cluster: 0);
        Assert.Equal(0, CountRefusals(1000, TimeSpan.FromHours(2)));
        Assert.Equal((true, false), State);
    }

    internal static EnvelopeStamp Stamp(ulong run, int? release = null) =>
        new(0, StampFlags.None, new(1, 1, [new(run, 0)], 0), null, []) { Release = release };

    private int CountRefusals(int envelopes, TimeSpan now) =>
        Enumerable.Range(0, envelopes).Count(_ => _peer.OnUnnamedEnvelope(now));
}

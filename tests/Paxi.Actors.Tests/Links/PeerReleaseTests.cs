using Paxi.Actors.Links;
using Paxi.Actors.Stamps;
using Xunit;

namespace Paxi.Actors.Tests.Links;

public sealed class PeerReleaseTests
{
    private readonly PeerRelease _peer = new();

    private (bool IsAccepted, bool IsRefused) State => (_peer.IsAccepted, _peer.IsRefused);

    /// <summary>da70e9b6 reads the same bytes up to the flag before the release, and ignores the rest.</summary>
    [Theory]
    [InlineData(false, "000000" + "00" + "09")]
    [InlineData(true, "000000" + "01" + "09")]
    public void The_release_follows_the_fields_that_the_previous_release_reads(bool ownsNoKeys, string tail)
    {
        var bytes = (Stamp(1, release: 9) with { OwnsNoKeys = ownsNoKeys }).ToBytes();

        Assert.Equal(Convert.ToHexString(Stamp(1).ToBytes().Span) + tail, Convert.ToHexString(bytes.Span));
        var (whole, previous) = (EnvelopeStamp.TryRead(bytes)!, EnvelopeStamp.TryRead(bytes[..^1])!);
        Assert.Equal((9, ownsNoKeys), (whole.Release, whole.OwnsNoKeys));
        Assert.Equal((null, ownsNoKeys), (previous.Release, previous.OwnsNoKeys));
    }

    [Fact]
    public void A_peer_that_names_its_release_is_not_asked()
    {
        Assert.False(_peer.OnStamp(Stamp(1, EnvelopeStamp.OwnRelease), TimeSpan.Zero));
        Assert.Equal((true, false), State);
    }

    [Fact]
    public void A_silent_peer_stays_accepted_and_is_asked_at_intervals_until_it_answers()
    {
        Assert.True(_peer.OnStamp(Stamp(1), TimeSpan.Zero));
        Assert.False(_peer.OnStamp(Stamp(1), PeerRelease.QuestionInterval / 2));
        Assert.True(_peer.OnStamp(Stamp(1), TimeSpan.FromHours(1)));
        Assert.Equal((true, false), State);

        Assert.False(_peer.OnAnswer(1, isSupported: true));
        Assert.False(_peer.OnStamp(Stamp(1), TimeSpan.FromHours(2)));
        Assert.Equal((true, false), State);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(EnvelopeStamp.OwnRelease)]
    public void An_older_peer_is_refused_once_and_until_it_restarts(int? nextRelease)
    {
        _peer.OnStamp(Stamp(1), TimeSpan.Zero);
        Assert.True(_peer.OnAnswer(1, isSupported: false));
        Assert.False(_peer.OnAnswer(1, isSupported: false));
        Assert.False(_peer.OnStamp(Stamp(1), TimeSpan.FromHours(1)));
        Assert.Equal((false, true), State);

        Assert.Equal(nextRelease is null, _peer.OnStamp(Stamp(2, nextRelease), TimeSpan.FromHours(2)));
        Assert.False(_peer.OnAnswer(1, isSupported: false));
        Assert.Equal((true, false), State);
    }

    [Fact]
    public void A_peer_that_is_rolled_back_is_asked_again()
    {
        _peer.OnStamp(Stamp(1, EnvelopeStamp.OwnRelease), TimeSpan.Zero);

        Assert.True(_peer.OnStamp(Stamp(2), TimeSpan.Zero));
        Assert.True(_peer.OnAnswer(2, isSupported: false));
    }

    [Fact]
    public void A_peer_that_never_names_itself_is_never_accepted_and_is_refused_once()
    {
        Assert.Equal(0, CountRefusals(1000, TimeSpan.Zero));
        Assert.Equal(0, CountRefusals(PeerRelease.MinLateEnvelopes - 1, PeerRelease.StampTimeout));
        Assert.Equal((false, false), State);

        Assert.Equal(1, CountRefusals(1000, PeerRelease.StampTimeout));
        Assert.Equal((false, true), State);

        _peer.OnStamp(Stamp(1), TimeSpan.FromHours(1));
        Assert.Equal(0, CountRefusals(1000, TimeSpan.FromHours(2)));
        Assert.Equal((true, false), State);
    }

    internal static EnvelopeStamp Stamp(ulong run, int? release = null) =>
        new(0, StampFlags.ReportsContact, new(1, 1, [new(run, 0)], 0), null, []) { Release = release };

    private int CountRefusals(int envelopes, TimeSpan now) =>
        Enumerable.Range(0, envelopes).Count(_ => _peer.OnUnnamedEnvelope(now));
}

using Akka.Actor;
using CsCheck;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.Links;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Links;

/// <summary>How saturation is measured, and the limits of what it may postpone or discard.</summary>
public sealed class SaturationTests : ITimeProvider
{
    private static readonly ReplicaId s_peer = new(1, 2);
    private static readonly ReplicaId s_other = new(1, 3);
    private static readonly Batch s_block = BatchWriter.Block(7, 1, [(1, new byte[2_000]), (2, new byte[10])]);

    private readonly LinkSaturation _saturation = new();

    public TimeSpan MonotonicClock { get; private set; }

    public TimeSpan HighResMonotonicClock => MonotonicClock;

    public DateTimeOffset Now => DateTimeOffset.UnixEpoch + MonotonicClock;

    [Theory]
    [InlineData(1, 9, false)]
    [InlineData(10, 1_000, false)]
    [InlineData(9, 1, true)]
    [InlineData(200, 1_000, true)]
    public void A_connection_is_saturated_if_it_mostly_waits_within_frames(int frameMs, int idleMs, bool expected)
    {
        var (meter, isSaturated) = (new ArrivalMeter(), false);
        for (var frame = 0; frame < 100; frame++)
        {
            MonotonicClock += TimeSpan.FromMilliseconds(idleMs);
            isSaturated |= meter.OnRead(endsInFrame: true, this);
            MonotonicClock += TimeSpan.FromMilliseconds(frameMs);
            isSaturated |= meter.OnRead(endsInFrame: false, this);
        }

        Assert.Equal(expected, isSaturated);
    }

    [Fact]
    public void A_timeout_is_postponed_only_for_that_peer_and_for_a_bounded_time()
    {
        Saturate(s_peer, seconds: 100);

        Assert.Equal(LinkSaturation.MaxPostponement, _saturation.TimeoutStart(TimeSpan.Zero, s_peer));
        Assert.Equal(TimeSpan.Zero, _saturation.TimeoutStart(TimeSpan.Zero, s_other));
    }

    [Theory]
    [InlineData(5, 0, true)]
    [InlineData(5, 1, false)]
    [InlineData(31, 0, false)]
    public void A_copy_is_discarded_only_while_the_original_may_be_queued(int saturated, int idle, bool expected)
    {
        var (link, message) = (new PeerLink(s_peer), new ForwardBatch(s_other, 1, s_block));
        link.Enqueue(message);
        link.InTransit.Add(link.TakeQueue(), _saturation, MonotonicClock);

        Saturate(s_peer, saturated);
        MonotonicClock += TimeSpan.FromSeconds(idle);

        Assert.Equal(expected, link.InTransit.Contains(message, message.SizeHint, _saturation, MonotonicClock));
    }

    [Fact]
    public void A_retry_passes_unless_it_is_large_and_unanswered_and_its_own_link_is_saturated()
    {
        var commands = new LargeCommands(_saturation, this);
        commands.Add(s_block, s_peer);

        Saturate(s_other, seconds: 0.2);
        Assert.Empty(commands.TakeNotices());
        Assert.Same(s_block, commands.WithoutRetries(s_block, isFromPeer: false));

        Saturate(s_peer, seconds: 0.2);
        Assert.Equal([1], ProgressNotice.Sequences(Assert.Single(commands.TakeNotices())));
        Assert.Equal(1, commands.WithoutRetries(s_block, isFromPeer: false).Count);
        Assert.Same(s_block, commands.WithoutRetries(s_block, isFromPeer: true));

        commands.Release(new ClientInterrupted(7));
        Assert.Same(s_block, commands.WithoutRetries(s_block, isFromPeer: false));
    }

    [Fact]
    public void A_notice_has_its_sequence_numbers_and_no_result() =>
        Gen.Long[1, long.MaxValue].Array[1, 20].ForAll(200, static sequences =>
        {
            var notice = ProgressNotice.Create(7, sequences);
            Assert.True(ProgressNotice.IsOne(notice));
            Assert.Equal(sequences, ProgressNotice.Sequences(notice));
            Assert.False(new ResultReader(notice).Next());
        });

    private void Saturate(ReplicaId peer, double seconds)
    {
        MonotonicClock += TimeSpan.FromSeconds(seconds);
        _saturation.Record(peer, MonotonicClock);
    }
}

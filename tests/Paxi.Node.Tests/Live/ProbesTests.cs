using Paxi.Actors;
using Paxi.Actors.Telemetry;
using Paxi.Node.Live;
using Xunit;

namespace Paxi.Node.Tests.Live;

public sealed class ProbesTests
{
    private readonly Probes _probes = new(new ReplicaId(1, 2));
    private readonly LinkTraffic[] _links = [.. new ushort[] { 1, 3, 4 }.Select(static node => new LinkTraffic(new(1, node), 0, 0, TimeSpan.Zero, 0))];

    [Fact]
    public void All_links_are_probed_at_first_and_then_in_rotation_or_when_their_fault_changes()
    {
        Assert.Equal(["1.1 1.3 1.4", "1.4", "1.1", "1.3"], [Turn(0), Turn(1), Turn(2), Turn(3)]);

        _links[0] = _links[0] with { Loss = 1 };

        Assert.Equal(["1.1 1.4", "1.1", "1.3"], [Turn(4), Turn(5), Turn(6)]);
    }

    [Fact]
    public void A_lost_probe_counts_unless_a_later_one_was_answered()
    {
        Turn(0);
        var (peer, number) = Assert.Single(_probes.Turn(_links, TimeSpan.FromSeconds(1)));
        _probes.Answered(peer, number, TimeSpan.FromSeconds(1.25));

        Turn(4);

        Assert.Equal(new ProbeResult(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(0.25)), _probes.Of(peer));
        Assert.Equal(new ProbeResult(TimeSpan.Zero, null), _probes.Of(_links[0].Peer));
    }

    [Theory]
    [InlineData(110, 3, 1, 2)]
    [InlineData(1, 2, 3, 110)]
    public void A_pause_of_the_process_is_not_shown_as_the_round_trip(params int[] milliseconds)
    {
        var now = TimeSpan.Zero;
        var (peer, first) = _probes.Turn(_links, now)[0];
        long? number = first;
        foreach (var trip in milliseconds)
        {
            now += TimeSpan.FromMilliseconds(trip);
            number = _probes.Answered(peer, Assert.NotNull(number), now);
        }

        Assert.Null(number);
        Assert.Equal(TimeSpan.FromMilliseconds(1), _probes.Of(peer)?.RoundTrip);
    }

    [Fact]
    public void A_link_that_became_slower_does_not_keep_its_old_round_trip()
    {
        var (peer, first) = _probes.Turn(_links, TimeSpan.Zero)[0];
        var second = _probes.Answered(peer, first, TimeSpan.FromMilliseconds(1));
        _links[0] = _links[0] with { Delay = TimeSpan.FromMilliseconds(50) };

        var (_, slowed) = _probes.Turn(_links, TimeSpan.FromMilliseconds(2))[0];
        _probes.Answered(peer, slowed, TimeSpan.FromMilliseconds(54));
        _probes.Answered(peer, second!.Value, TimeSpan.FromMilliseconds(3));

        Assert.Equal(TimeSpan.FromMilliseconds(52), _probes.Of(peer)?.RoundTrip);
    }

    private string Turn(int second) => string.Join(' ', _probes.Turn(_links, TimeSpan.FromSeconds(second)).Select(static due => due.Peer));
}

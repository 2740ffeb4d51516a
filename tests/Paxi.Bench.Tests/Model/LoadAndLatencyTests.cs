using Paxi.Bench.Model;
using Xunit;

namespace Paxi.Bench.Tests.Model;

public sealed class LoadAndLatencyTests
{
    private const int Virginia = 0;
    private const int Oregon = 1;
    private const int California = 2;
    private const int Ireland = 3;
    private const int Japan = 4;

    [Theory]
    [InlineData(0)]
    [InlineData(0.3)]
    [InlineData(1)]
    public void Load_of_nine_and_of_five_replicas(double conflict)
    {
        Assert.Equal(4, ProtocolLoad.Paxos(9).Load, 12);
        Assert.Equal(4.0 / 3 * (1 + conflict), ProtocolLoad.EPaxos(9, conflict).Load, 12);
        Assert.Equal(4.0 / 3, ProtocolLoad.WPaxos(3, 3).Load, 12);
        Assert.Equal(2, ProtocolLoad.Paxos(5).Load, 12);
        Assert.Equal(1.2 * (1 + conflict), ProtocolLoad.EPaxos(5, conflict).Load, 12);
        Assert.Equal(3 / (1 + conflict), ProtocolLoad.EPaxos(9, conflict).Capacity / ProtocolLoad.Paxos(9).Capacity, 12);
        Assert.Equal(3, ProtocolLoad.WPaxos(3, 3).Capacity / ProtocolLoad.Paxos(9).Capacity, 12);
    }

    [Fact]
    public void Latency_is_that_of_the_special_cases()
    {
        Assert.Equal(69 + 65, ProtocolLoad.Paxos(5).Latency(0, 69, 65), 12);
        Assert.Equal(1.3 * 99.8, ProtocolLoad.EPaxos(5, 0.3).Latency(1, 69, 99.8), 12);
        Assert.Equal((0.3 * 117) + 0.4, ProtocolLoad.WPaxos(5, 3).Latency(0.7, 117, 0.4), 12);
    }

    [Theory]
    [InlineData(California, 134)]
    [InlineData(Virginia, 158)]
    [InlineData(Oregon, 166)]
    [InlineData(Ireland, 255)]
    [InlineData(Japan, 255)]
    public void MultiPaxos_over_five_regions(int leader, double expected) => Assert.Equal(expected, WanLatency.OfScripts.SingleLeader(leader, 3), 0.7);

    [Fact]
    public void Flexible_quorums_over_five_regions()
    {
        Assert.Equal(97, WanLatency.OfScripts.SingleLeader(California, 2), 0.1);
        Assert.Equal(97, Enumerable.Range(0, 5).Average(static client => WanLatency.OfScripts.SingleLeader(California, 2, client)), 0.1);
    }

    [Theory]
    [InlineData(Virginia, 80)]
    [InlineData(Oregon, 86)]
    [InlineData(California, 65)]
    [InlineData(Ireland, 137)]
    [InlineData(Japan, 131)]
    public void EPaxos_from_each_region(int region, double expected) => Assert.Equal(expected, WanLatency.OfScripts.EPaxos(region, 0), 12);

    [Theory]
    [InlineData(0, 99.8)]
    [InlineData(0.02, 102)]
    [InlineData(0.3, 130)]
    [InlineData(1, 200)]
    public void EPaxos_over_five_regions(double conflict, double expected) => Assert.Equal(expected, WanLatency.OfScripts.EPaxos(conflict), 0.5);

    /// <summary>The scripts send the other 30 % unevenly (35.9 ms and a round trip); evenly it is a little less.</summary>
    [Fact]
    public void WPaxos_over_five_regions()
    {
        Assert.InRange(WanLatency.OfScripts.WPaxos(0.7, 0), 37 * 0.95, 37 * 1.02);
        Assert.Equal(QuorumDelay.LanMean, WanLatency.OfScripts.WPaxos(1, 0), 12);
        Assert.InRange(WanLatency.OfScripts.SingleLeader(California, 3) - WanLatency.OfScripts.WPaxos(0.7, 0), 95, 105);
    }

    [Fact]
    public void Latency_rises_with_the_rate_and_is_infinite_above_the_capacity()
    {
        var cost = RoundCosts.MultiPaxos(9, Machine.M5Large);
        var curve = LatencyCurve.Of("Multi-Paxos", cost, QuorumDelay.LanMean, QuorumDelay.Lan(9, 5));
        Assert.Equal(cost.Capacity, curve.Capacity, 6);
        Assert.Equal(QuorumDelay.LanMean + QuorumDelay.Lan(9, 5) + cost.ServiceTime, curve.At(0), 12);
        Assert.Equal(double.PositiveInfinity, curve.At(cost.Capacity + 1));
        var points = curve.Points(from: 100, limit: 5);
        Assert.True(points.Zip(points.Skip(1)).All(static pair => pair.First.Rate < pair.Second.Rate && pair.First.Latency < pair.Second.Latency));
        Assert.InRange(points[0].Rate, 99, 101);
        Assert.InRange(points[^1].Rate, 0.98 * cost.Capacity, cost.Capacity);
    }

    [Fact]
    public void A_fit_finds_the_queue_that_the_points_come_from()
    {
        var truth = new LatencyCurve("truth", ServiceTime: 0.1, Network: 0.5);
        var fit = LatencyCurve.Fit("fit", [.. new double[] { 500, 2_000, 4_000, 8_000, 9_500 }.Select(rate => new CurvePoint(rate, truth.At(rate)))]);
        Assert.NotNull(fit);
        Assert.Equal(truth.ServiceTime, fit.ServiceTime, 9);
        Assert.Equal(truth.Network, fit.Network, 9);
        Assert.Null(LatencyCurve.Fit("few", [new CurvePoint(1, 1), new CurvePoint(2, 1)]));
        Assert.Null(LatencyCurve.Fit("all saturated", [new CurvePoint(90, 1), new CurvePoint(95, 2), new CurvePoint(99, 3)]));
    }

    [Fact]
    public void An_empty_ragged_or_negative_matrix_is_refused()
    {
        Assert.Throws<ArgumentException>(static () => new WanLatency([]));
        Assert.Throws<ArgumentException>(static () => new WanLatency([[0, 1], [1]]));
        Assert.Throws<ArgumentException>(static () => new WanLatency([[0, -1], [1, 0]]));
    }
}

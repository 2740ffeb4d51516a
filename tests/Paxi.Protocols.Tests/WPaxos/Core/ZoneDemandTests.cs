using Paxi.Actors;
using Paxi.Protocols.Common;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The parts of the steal policy <c>share</c>.</summary>
public sealed class ZoneDemandTests
{
    private static readonly TimeSpan s_tick = TimeSpan.FromMilliseconds(100);
    private static readonly ReplicaId s_self = new(1, 1);
    private static readonly ReplicaId s_other = new(2, 1);

    private readonly ZoneDemand _demand = new(s_self, lifetime: 5 * s_tick, TimeSpan.Zero);

    [Fact]
    public void A_replica_announces_its_rate_while_it_has_requests()
    {
        Demand? last = null;
        for (var tick = 1; tick <= 100; tick++)
        {
            _demand.Count();
            _demand.Count();
            last = _demand.Tick(tick * s_tick);
        }

        Assert.Equal(new Demand(s_self, 20), last);
        Assert.Equal(1.0 / 20, _demand.WeightOf(1));
        Assert.Null(_demand.Tick(1000 * s_tick));
    }

    [Fact]
    public void A_zone_has_the_sum_of_the_rates_that_were_heard_recently()
    {
        _demand.Hear(new Demand(s_other, 30), TimeSpan.Zero);
        _demand.Hear(new Demand(new ReplicaId(2, 2), 10), 3 * s_tick);

        _demand.Tick(4 * s_tick);
        Assert.Equal(1.0 / 40, _demand.WeightOf(2));

        _demand.Tick(6 * s_tick);
        Assert.Equal((1.0 / 10, 1), (_demand.WeightOf(2), _demand.WeightOf(3)));
    }

    [Theory]
    [InlineData(1.0, false)]
    [InlineData(0.1, true)]
    public void Fewer_requests_win_if_they_weigh_more(double ownWeight, bool moves)
    {
        var policy = new MajorityPolicy(s_tick);
        policy.Hit(s_self, TimeSpan.Zero, ownWeight);
        policy.Hit(s_self, TimeSpan.Zero, ownWeight);
        policy.Hit(s_other, TimeSpan.Zero, weight: 1);

        Assert.Equal(moves, policy.Hit(s_other, s_tick, weight: 1));
    }
}

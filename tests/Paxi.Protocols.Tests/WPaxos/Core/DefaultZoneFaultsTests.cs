using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The zones that hold a write when no setting says how many. The client is in zone 1.</summary>
[Trait("Category", "medium")]
public sealed class DefaultZoneFaultsTests : IDisposable
{
    private static readonly ReplicaId s_first = new(1, 1);
    private static readonly Placement s_automatic = Placement.Of(null, null, []);

    private SimulatedCluster _cluster = null!;

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(2, "", false)]
    [InlineData(3, "", false)]
    [InlineData(3, "placement = [{ prefix = k, zones = [1, 2] }]", false)]
    [InlineData(3, "grid.fz = 0, placement = [{ prefix = k, fz = auto }]", false)]
    [InlineData(3, "placement = [{ prefix = k, zones = [1] }]", true)]
    [InlineData(3, "grid.fz = 0", true)]
    [InlineData(1, "", true)]
    public void One_of_several_zones_writes_alone_only_on_request(int zones, string settings, bool writesAlone)
    {
        Start(new() { Zones = zones, Nodes = 1, Settings = settings, IsNew = true });

        Assert.Equal(writesAlone, WritesAlone());
    }

    [Fact]
    public void A_second_zone_holds_each_write_from_its_join_until_it_leaves()
    {
        Start(new() { Zones = 1, Nodes = 3, SpareZones = 1, IsNew = true });
        _cluster.StartSpares();
        Change(new ChangeMembers(_cluster.Spares, []));
        Assert.False(WritesAlone());

        Change(new ChangeMembers([], _cluster.Spares));
        Assert.True(WritesAlone());
    }

    [Fact]
    public void The_last_zone_writes_alone_after_the_other_is_removed_as_lost()
    {
        Start(new() { ZoneSizes = [3, 1], Settings = "placement = [{ prefix = k, zones = [1, 2] }]", IsNew = true });
        _cluster.ClientAt("2.1").Execute(new Set("kept", "v"));
        _cluster.Node("2.1").Crash();

        Change(new RemoveLostZone(2, TimeSpan.Zero));

        Assert.Equal("v", _cluster.ClientAt("1.1").Execute(new Get("kept")).Text);
        Assert.True(WritesAlone());
        Assert.True(_cluster.Epochs.Newest.Placement!.Default.IsAutomatic);
    }

    [Fact]
    public void A_cluster_without_a_placement_keeps_its_rule_until_the_operator_raises_it()
    {
        Start(new() { Zones = 3, Nodes = 1, SpareZones = 1, Settings = "grid.fz = 0", StoredLevel = 6 });
        var silent = ConfigurationFactory.ParseString("grid.fz = auto").WithFallback(_cluster.Settings);
        foreach (var id in _cluster.Replicas.AddRange(_cluster.Spares))
        {
            _cluster.OwnSettings[id] = silent;
        }

        foreach (var id in _cluster.Replicas)
        {
            _cluster.Node(id).Restart();
            Pass(3);
        }

        _cluster.StartSpares();
        Change(new ChangeMembers(_cluster.Spares, []));
        Assert.Null(_cluster.Epochs.Newest.Placement);
        Assert.True(WritesAlone());

        Assert.Null(Apply(s_automatic));
        Assert.False(WritesAlone());
    }

    private void Start(ClusterOptions options)
    {
        _cluster = new SimulatedCluster(WPaxosProtocol.WPaxos, options);
        _cluster.Start();
        Pass(3);
    }

    private void Pass(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));

    private void Change(object request)
    {
        var answers = new List<object>();
        _cluster.Tell(s_first, request, answers.Add);
        _cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(100));
        Assert.Null(Assert.IsType<ChangeEnded>(Assert.Single(answers)).Error);
        Pass(3);
    }

    /// <returns>The error, or null.</returns>
    private string? Apply(Placement placement)
    {
        var answers = _cluster.ChangePlacement(s_first, placement);
        _cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(100));
        return Assert.Single(answers).Error;
    }

    /// <summary>Whether zone 1 acknowledges a write to a key that it owns while it is cut off.</summary>
    private bool WritesAlone()
    {
        var client = _cluster.ClientAt("1.1");
        client.Execute(new Set("k", "old"));
        SetCut(true);
        Reply? reply = null;
        client.Send(new Set("k", "new"), answer => reply = answer);
        _cluster.World.Run(() => reply is not null, TimeSpan.FromSeconds(100));
        SetCut(false);
        Pass(5);
        return reply!.Outcome == Outcome.Done;
    }

    private void SetCut(bool isCut)
    {
        foreach (var inside in _cluster.Started.Where(static id => id.Zone == 1))
        {
            foreach (var other in _cluster.Started.Where(static id => id.Zone != 1))
            {
                _cluster.Network.Link(inside, other).IsCut = _cluster.Network.Link(other, inside).IsCut = isCut;
            }
        }
    }
}

using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>The members change in less time than a lease lasts, and its holder does not hear of it.</summary>
public sealed class LeaseChangeTests
{
    [Theory]
    [InlineData("paxos")]
    [InlineData("sdpaxos")]
    public void The_new_voters_decide_nothing_while_a_lease_of_the_old_ones_runs(string protocol)
    {
        using var cluster = new SimulatedCluster(
            ProtocolList.Find(protocol), new ClusterOptions { Zones = 1, Nodes = 3, SpareZones = 1 });
        cluster.Start();
        cluster.StartSpares();
        Assert.Equal(Outcome.Done, cluster.AddClient().Execute(new Set("k", "old"u8.ToArray())).Outcome);
        var old = cluster.Leader!.Value;
        var reader = cluster.AddClient([old], static settings => settings with { ReadMode = ReadMode.Leader });
        cluster.World.Advance(TimeSpan.FromSeconds(2));

        var others = cluster.Replicas.Concat(cluster.Spares).Where(id => id != old).ToArray();
        cluster.Network.Split([.. others.Select(id => cluster.Node(id).Name)], [cluster.Node(old).Name]);
        var ended = cluster.ChangeMembers(others[0], [.. cluster.Spares], [.. cluster.Replicas]);
        cluster.World.Run(() => ended.Count > 0, TimeSpan.FromSeconds(10));
        Assert.Null(Assert.Single(ended).Error);
        cluster.World.Run(() => cluster.Spares.Contains(cluster.Leader!.Value), TimeSpan.FromSeconds(10));

        var writer = cluster.AddClient([cluster.Leader!.Value]);
        Assert.Equal(Outcome.Done, writer.Execute(new Set("k", "new"u8.ToArray())).Outcome);
        var read = reader.Execute(new Get("k"));
        Assert.NotEqual("old", read.Value is { } value ? Encoding.UTF8.GetString(value.Span) : null);
        cluster.ThrowIfFailed();
    }
}

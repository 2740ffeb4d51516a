using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.Links;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.Tests.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.TestKit.Tests.World;

/// <summary>What Akka.Remote would discard, at every try, is lost in the world too, and fails it.</summary>
[Trait("Category", "medium")]
public sealed class FrameTests
{
    private static readonly ReplicaId A = new(1, 1);
    private static readonly ReplicaId B = new(1, 2);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_message_larger_than_a_frame_is_lost_and_fails_the_world(bool serializes)
    {
        using var cluster = Start(serializes);
        cluster.Tolerates = Tolerated.LoggedErrors;
        var told = new Told(default, 0);
        cluster.Node(A).Transport.Send(B, new Envelope(A, 0, [told, told, OfSize(SimulatedNetwork.MaxMessageBytes)]));
        Assert.Equal(1, cluster.Network.Counters.Oversized);
        var failure = Assert.Single(cluster.World.Failures);
        Assert.Equal((SimulatedNetwork.FrameCheck, "1.1 -> 1.2"), (failure.Check, failure.Source));
        Assert.Matches("^a message larger than a frame: (Forward, 2 Told) takes 4,19[0-9],[0-9]{3} bytes, "
            + "and the limit is 4,193,792$", failure.Message);
        Assert.Throws<WorldFailedException>(cluster.ThrowIfFailed);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void What_just_fits_passes(bool serializes)
    {
        using var cluster = Start(serializes);
        cluster.Node(A).Transport.Send(B, new Envelope(A, 0, [OfSize(SimulatedNetwork.MaxMessageBytes - 100)]));
        Assert.Equal(0, cluster.Network.Counters.Oversized);
        Assert.Empty(cluster.World.Failures);
    }

    /// <summary>Requests and results pass between clients and replicas without an envelope.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Results_and_requests_count_as_well(bool serializes)
    {
        using var cluster = Start(serializes);
        cluster.Tolerates = Tolerated.LoggedErrors;
        var client = cluster.AddClient();
        Assert.Equal(Outcome.Done, client.Execute(new Set("k", "v"u8.ToArray())).Outcome);
        cluster.Node(A).Transport.Reply(client.Actor, new ClientReplies(1, A, 1, default, 1, 1, new byte[SimulatedNetwork.MaxMessageBytes]));
        Assert.Equal(1, cluster.Network.Counters.Oversized);
        var failure = Assert.Single(cluster.World.Failures);
        Assert.StartsWith("a message larger than a frame: ClientReplies takes", failure.Message, StringComparison.Ordinal);
        Assert.Equal("1.1 -> c1", failure.Source);
    }

    private static SimulatedCluster Start(bool serializes)
    {
        var cluster = new SimulatedCluster(new PrimaryCopy(), new ClusterOptions { Network = new NetworkOptions { Serializes = serializes } });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromMilliseconds(50));
        cluster.ThrowIfFailed();
        return cluster;
    }

    private static Forward OfSize(int bytes) => new(A, 0, 1, 1, ReadMode.Log, new Batch(1, new byte[bytes]));
}

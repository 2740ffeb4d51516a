using Paxi.Actors.Clients;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>A follower learns a slot from a leader that it never promised, then hears from the former leader.</summary>
public sealed class LateAcceptTests
{
    [Fact]
    public void A_late_accept_replaces_nothing_that_was_learned()
    {
        using var cluster = new SimulatedCluster(new PaxosProtocol(), new ClusterOptions { Nodes = 5 });
        cluster.Start();
        Assert.Equal(Outcome.Done, cluster.AddClient().Execute(new Set("k", "first"u8.ToArray())).Outcome);
        var former = cluster.Leader!.Value;
        var follower = cluster.Replicas.Last(id => id != former);
        var majority = cluster.Replicas.Remove(former).Remove(follower);
        var (formerClient, majorityClient) = (cluster.AddClient([former]), cluster.AddClient([.. majority]));
        Assert.Equal(Outcome.Done, formerClient.Execute(new Set("k", "second"u8.ToArray())).Outcome);
        Advance(0.5);
        var promised = Status(PaxosRoles.Acceptor, "promised");

        // The accept for "lost" reaches nobody but the follower, and that only at the end.
        var delayed = cluster.Network.Link(former, follower);
        delayed.IsHeld = true;
        foreach (var id in majority)
        {
            cluster.Network.Link(former, id).IsCut = cluster.Network.Link(id, follower).IsCut = true;
        }

        formerClient.Send(new Set("k", "lost"u8.ToArray()), static _ => { });
        Advance(0.02);
        cluster.Node(former).Pause();
        Assert.Equal(Outcome.Done, majorityClient.Execute(new Set("k", "decided"u8.ToArray())).Outcome);

        // The follower catches up without voting, so it has still promised the former leader.
        Advance(1);
        foreach (var id in majority)
        {
            cluster.Network.Link(id, follower).IsCut = false;
        }

        Advance(2);
        var executed = cluster.StatusOf(cluster.Leader!.Value)!.Find(PaxosRoles.Learner, "executed");
        Assert.Equal(executed, Status(PaxosRoles.Learner, "executed"));
        Assert.Equal(promised, Status(PaxosRoles.Acceptor, "promised"));
        Assert.NotEqual(0, delayed.HeldCount);
        while (delayed.HeldCount > 0)
        {
            delayed.Deliver();
        }

        // A restart executes the log again, and the agreement check compares each slot.
        Advance(0.1);
        cluster.Node(follower).Restart();
        Advance(2);
        Assert.Equal(executed, Status(PaxosRoles.Learner, "executed"));

        string? Status(string role, string name) => cluster.StatusOf(follower)!.Find(role, name);

        void Advance(double seconds)
        {
            cluster.World.Advance(TimeSpan.FromSeconds(seconds));
            cluster.ThrowIfFailed();
        }
    }
}

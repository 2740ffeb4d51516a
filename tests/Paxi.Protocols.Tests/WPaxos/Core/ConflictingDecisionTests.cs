using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

public sealed class ConflictingDecisionTests
{
    [Theory]
    [InlineData("red", ReplicaState.Running)]
    [InlineData("green", ReplicaState.Stopped)]
    public void A_second_decision_of_a_slot_stops_the_replica_if_it_differs(string second, ReplicaState expected)
    {
        using var cluster = new SimulatedCluster(WPaxosProtocol.WPaxos, new ClusterOptions { Nodes = 3 });
        cluster.Tolerates = expected == ReplicaState.Stopped ? Tolerated.Everything : Tolerated.Nothing;
        cluster.Start();
        cluster.AddClient().Execute(new Set("first", "value"));
        var acceptor = cluster.Node("1.3").System.ActorSystem.ActorSelection("/user/replica/acceptor");

        acceptor.Tell(Decision(new ReplicaId(1, 1), "red"));
        acceptor.Tell(Decision(new ReplicaId(1, 2), second));
        cluster.World.Advance(TimeSpan.FromSeconds(3));

        Assert.Equal(expected, cluster.StatusOf(new ReplicaId(1, 3))!.State);
    }

    private static Decided Decision(ReplicaId owner, string value)
    {
        var command = new WireWriter();
        KeyValueCodec.Write(new Set("k", value), command);
        var place = new Place(new ObjectKey("k"), new Ballot(owner.Node, owner), 5);
        return new Decided(owner, [new Proposal(place, BatchWriter.Block(7, 1, [(1, command.ToArray())]))]);
    }
}

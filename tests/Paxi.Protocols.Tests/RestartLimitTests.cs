using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests;

public sealed class RestartLimitTests : IDisposable
{
    private static readonly ReplicaId s_replica = new(1, 1);
    private readonly SimulatedCluster _cluster = new(ProtocolList.Find("paxos"), new ClusterOptions { Nodes = 1 });

    public RestartLimitTests()
    {
        _cluster.World.IsExpected = static _ => true;
        _cluster.Start();
        Run(3);
    }

    private ReplicaState State => _cluster.StatusOf(s_replica)!.State;

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void Failures_that_are_far_apart_do_not_add_up()
    {
        for (var failure = 0; failure <= ReplicaActor.MaxRestarts; failure++)
        {
            Run(90);
            FailRole();
            Assert.Equal(ReplicaState.Running, State);
        }
    }

    [Fact]
    public void A_replica_that_reached_the_limit_keeps_trying_and_resumes()
    {
        Assert.Equal(Outcome.Done, _cluster.AddClient([s_replica]).Execute(new Set("k", "v"u8.ToArray())).Outcome);
        for (var failure = 0; failure < ReplicaActor.MaxRestarts; failure++)
        {
            FailRole();
        }

        for (var attempt = 0; attempt < 2; attempt++)
        {
            FailRole();
            Assert.Equal(ReplicaState.Failed, State);
            Run(30);
            Assert.Equal(ReplicaState.Running, State);
        }

        Assert.Equal("v"u8.ToArray(), _cluster.AddClient([s_replica]).Execute(new Get("k")).Value?.ToArray());
    }

    [Fact]
    public void A_crash_without_an_end_cancels_a_pending_restart()
    {
        Crash(TimeSpan.FromSeconds(1));
        Crash(TimeSpan.Zero);
        Run(3);
        Assert.Equal(ReplicaState.Stopped, State);
    }

    [Fact]
    public void A_stopped_replica_refuses_a_membership_change()
    {
        Crash(TimeSpan.Zero);
        var outcomes = _cluster.ChangeMembers(s_replica, [new ReplicaId(1, 2)], []);
        Run(1);
        Assert.Contains("the replica is not running", Assert.Single(outcomes).ToString(), StringComparison.Ordinal);
    }

    private void Crash(TimeSpan duration)
    {
        var replica = _cluster.Node(s_replica).System.ActorSystem.ActorSelection("/user/replica");
        replica.Tell(new InjectFault(new CrashFault(duration)));
        Run(0.1);
    }

    private void FailRole()
    {
        _cluster.Node(s_replica).System.ActorSystem.ActorSelection("/user/replica/learner").Tell(Kill.Instance);
        Run(0.1);
        Assert.NotEqual(ReplicaState.Running, State);
        Run(2);
    }

    private void Run(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));
}

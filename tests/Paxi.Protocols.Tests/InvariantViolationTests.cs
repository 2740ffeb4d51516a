using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Tests.Planted;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>What a replica does when one of its roles finds an invariant violated.</summary>
public sealed class InvariantViolationTests : IDisposable
{
    private const string Rule = "a promise never decreases";

    private static readonly ReplicaId s_replica = new(1, 3);

    private readonly SimulatedCluster _cluster = new(Planting(failsAtStart: false), new ClusterOptions { Nodes = 3 });

    public InvariantViolationTests()
    {
        _cluster.Tolerates = Tolerated.Everything;
        _cluster.Start();
        Run(3);
    }

    private ReplicaStatus Status => _cluster.StatusOf(s_replica)!;

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void The_replica_logs_one_error_and_stays_stopped()
    {
        Throw("acceptor", Violation());
        Throw("learner", Violation());
        Run(35);

        const string Expected = "Replica 1.3 has stopped because of an error in its role 'acceptor'. Invariant "
            + $"violated: {Rule}, but it would fall from 2 to 1. This is a bug in Paxi; please report it with the "
            + "replica's log. Save a copy of the data directory, and restart the process. If the error returns, "
            + "replace the replica.";
        Assert.Equal(Expected, Assert.Single(_cluster.World.Failures).Message);

        // The state Failed would make a service manager restart the process.
        Assert.Equal((ReplicaState.Stopped, Expected), (Status.State, Status.Reason));
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData("Invariant violated: ", false)]
    public void A_protocol_marks_a_violation_by_its_type_alone(string? prefix, bool stops)
    {
        var error = prefix is null ? new InvariantViolationException(Rule) : new InvalidOperationException(prefix);
        Throw("acceptor", error);
        Run(3);

        Assert.Equal(stops, _cluster.StatusOf(s_replica)?.State == ReplicaState.Stopped);
    }

    [Fact]
    public void A_violation_overrides_the_restart_for_another_failure()
    {
        Throw("learner", new TimeoutException());
        Throw("acceptor", Violation());
        Run(3);

        Assert.Equal(ReplicaState.Stopped, Status.State);
        Assert.Contains(Rule, Status.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void The_others_serve_and_an_operator_can_start_the_replica_again()
    {
        _cluster.World.IsExpected = static _ => true;
        Throw("acceptor", Violation());
        Run(3);
        Assert.Equal(Outcome.Done, _cluster.AddClient().Execute(new Set("k", "v"u8.ToArray())).Outcome);

        Tell("/user/replica", new InjectFault(new CrashFault(TimeSpan.FromSeconds(1))));
        Run(3);
        Assert.Equal("v"u8.ToArray(), _cluster.AddClient([s_replica]).Execute(new Get("k")).Value?.ToArray());
        Assert.NotNull(_cluster.OwnerOf(s_replica, new ObjectKey("k"))?.Owner);
    }

    [Fact]
    public void An_injected_fault_does_not_excuse_a_violation()
    {
        _cluster.OnCopy = s_replica;
        Throw("acceptor", Violation());
        Run(1);

        Assert.Contains(Rule, Assert.Single(_cluster.World.Failures).Message, StringComparison.Ordinal);
        _cluster.Tolerates = Tolerated.LoggedErrors;
        Assert.Throws<WorldFailedException>(_cluster.Dispose);
        _cluster.Tolerates = Tolerated.Everything;
    }

    [Fact]
    public void A_simulation_fails_and_names_the_rule()
    {
        var violation = SimulationRun.Run(Planting(failsAtStart: true), Runs.One with { Seed = 1 }).Violation;

        Assert.Equal(SimulationRun.RolesFail, violation?.Check);
        Assert.Contains(Rule, violation!.Message, StringComparison.Ordinal);
    }

    private static InvariantException Violation() => new(Rule, $"it would fall from {2} to {1}");

    private static PlantedProtocol Planting(bool failsAtStart)
    {
        Plant plant = (right, context) => Props.Create(() => new Thrower(right, context, failsAtStart));
        return new PlantedProtocol(new PlantedBug("thrower", "", "")
        {
            Checks = [],
            Plants = new Dictionary<string, Plant> { ["acceptor"] = plant, ["learner"] = plant },
        });
    }

    private void Throw(string role, Exception error) => Tell($"/user/replica/{role}", new Failure(error));

    private void Tell(string path, object message) =>
        _cluster.Node(s_replica).System.ActorSystem.ActorSelection(path).Tell(message);

    private void Run(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));

    private sealed record Failure(Exception Error) : INoSerializationVerificationNeeded;

    private sealed class Thrower(RoleDefinition right, ReplicaContext context, bool failsAtStart)
        : Interposer(right, context)
    {
        protected override void PreStart()
        {
            base.PreStart();
            if (failsAtStart)
            {
                throw Violation();
            }
        }

        protected override void OnReceive(object message) =>
            Pass(message is Failure failure ? throw failure.Error : message);
    }
}

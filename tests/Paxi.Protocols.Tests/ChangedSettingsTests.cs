using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>Replicas that restart with another value of a setting on which all must agree.</summary>
[Trait("Category", "medium")]
public sealed class ChangedSettingsTests : IDisposable
{
    private const string LongLease = "read = leader, lease.duration = 8s";
    private const string ShortLease = "lease.duration = 400ms, election-timeout = 500ms";

    private static readonly ReplicaId s_last = new(3, 1);

    private SimulatedCluster _cluster = null!;

    public void Dispose()
    {
        using var cluster = _cluster;
        cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("wpaxos", "grid.fz = 1", ShortLease)]
    [InlineData("wpaxos", "grid.fz = 1", "lease.duration = 0")]
    [InlineData("paxos", "election-timeout = 8s", ShortLease)]
    [InlineData("paxos", "election-timeout = 8s", "ephemeral-leader = on")]
    [InlineData("sdpaxos", "election-timeout = 8s", ShortLease)]
    [InlineData("chain", "", ShortLease)]
    public void The_last_replica_with_the_old_settings_answers_no_stale_read(string name, string common, string changed)
    {
        Start(name, $"{LongLease}, {common}");
        Write(_cluster.Replicas[0], "red");
        var holder = name == "chain" ? s_last : _cluster.Leader!.Value;
        var others = _cluster.Replicas.Remove(holder);
        for (var read = 0; read < 3; read++)
        {
            Assert.Equal("red", Read(holder).Text);
            Run(0.2);
        }

        others.ToList().ForEach(other => Restart(other, changed));
        Write(others[0], "green");

        Assert.NotEqual("red", Read(holder).Text);
    }

    [Fact]
    public void A_replica_waits_until_one_start_has_outlasted_its_old_leases()
    {
        Start("wpaxos", LongLease);
        AssertAfterRestart("thrifty = on", 1, ReplicaState.Running);
        AssertAfterRestart(ShortLease, 1, ReplicaState.Starting);
        AssertAfterRestart(ShortLease, 7, ReplicaState.Starting);
        AssertAfterRestart(ShortLease, 9, ReplicaState.Running);
        AssertAfterRestart(ShortLease, 0.2, ReplicaState.Running);

        void AssertAfterRestart(string settings, double seconds, ReplicaState state)
        {
            Restart(s_last, settings);
            Run(seconds);
            Assert.Equal(state, _cluster.StatusOf(s_last)!.State);
        }
    }

    [Theory]
    [InlineData("wpaxos", "3.1", "lease.duration = 450ms", "lease.duration is 450ms here and 400ms at 1.1.")]
    [InlineData("paxos", "4.1", "lease.max-drift = 5", "lease.max-drift is 5 here and 1000 at 1.1.")]
    public void A_voter_or_a_joining_replica_names_the_difference(string name, string id, string changed, string text)
    {
        Start(name, "");
        var replica = ReplicaId.Parse(id);
        _cluster.Joining.UnionWith(_cluster.Spares);
        Restart(replica, changed);
        Run(4);
        Assert.Contains($"because {text}", _cluster.StatusOf(replica)!.Reason, StringComparison.Ordinal);

        Restart(replica, "thrifty = off");
        Run(4);
        Assert.All(_cluster.Started, each => Assert.Null(_cluster.StatusOf(each)!.Find("links", "difference")));
    }

    private void Start(string algorithm, string settings)
    {
        var options = new ClusterOptions { Zones = 3, Nodes = 1, SpareZones = 1, Settings = settings };
        _cluster = new SimulatedCluster(ProtocolList.Find(algorithm), options) { SendsKeepalives = true };
        _cluster.World.IsExpected =
            static failure => failure.Message.Contains("Ignoring replica", StringComparison.Ordinal);
        _cluster.Start();
        Run(2);
    }

    private void Restart(ReplicaId id, string settings)
    {
        _cluster.OwnSettings[id] = ConfigurationFactory.ParseString(settings).WithFallback(_cluster.Settings);
        _cluster.Node(id).Restart();
    }

    private void Write(ReplicaId at, string value)
    {
        var write = new Set("colour", value) { Timeout = TimeSpan.FromSeconds(40) };
        Assert.Equal(Outcome.Done, _cluster.AddClient([at]).Execute(write, TimeSpan.FromSeconds(41)).Outcome);
    }

    private Reply Read(ReplicaId at) => _cluster.AddClient([at]).Execute(new Get("colour")
    {
        // The tail of a chain uses its lease in the mode log.
        Mode = _cluster.Protocol.Name == "chain" ? ReadMode.Log : ReadMode.Leader,
        Timeout = TimeSpan.FromSeconds(1),
    });

    private void Run(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));
}

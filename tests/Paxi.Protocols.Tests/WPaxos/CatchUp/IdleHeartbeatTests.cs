using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>An idle cluster sends half of the heartbeats. All times are simulated milliseconds.</summary>
[Trait("Category", "medium")]
public sealed class IdleHeartbeatTests(ITestOutputHelper output)
{
    private const int Busy = 2_000;
    private const int Idle = 12_000;

    /// <summary>Heartbeats per second among three replicas.</summary>
    private const int FullRate = 60;

    /// <summary>Offsets that cover the time between two idle heartbeats.</summary>
    private static readonly int[] Phases = [.. Enumerable.Range(0, 8).Select(static step => 7 + (25 * step))];

    [Fact]
    public void The_rate_is_halved_only_while_nothing_is_written_and_all_replicas_run()
    {
        using var zone = new Zone(Idle);
        Assert.Equal(FullRate / 2, zone.BeatsPerSecond());
        zone.Write(at: 0);
        zone.Advance(200);
        Assert.Equal(FullRate, zone.BeatsPerSecond());
        zone.Advance(Idle);
        Assert.Equal(FullRate / 2, zone.BeatsPerSecond());
        Assert.Empty(zone.Suspicions);

        zone.Cluster.Nodes[0].Crash();
        zone.Advance(Idle);
        Assert.Equal(FullRate / 3, zone.BeatsPerSecond());
        zone.Cluster.Nodes[0].Start();
        zone.Advance(Busy + Idle);
        Assert.Equal(FullRate / 2, zone.BeatsPerSecond());
    }

    [Fact]
    public void A_short_election_timeout_keeps_the_full_rate()
    {
        using var zone = new Zone(Idle, "election-timeout = 300ms\nlease.duration = 0");
        Assert.Equal(FullRate, zone.BeatsPerSecond());
    }

    [Fact]
    public void A_crash_is_detected_as_soon_as_at_the_full_rate()
    {
        var (busy, idle) = (DetectionTimes(Busy), DetectionTimes(Idle));
        output.WriteLine($"mean {busy.Average()} and {idle.Average()}, longest {busy.Max()} and {idle.Max()}");

        // The margin is for the network's random delay and the millisecond by which the timeout must be exceeded.
        Assert.InRange(idle.Average(), 400, busy.Average() + 3);
        Assert.All(idle, static time => Assert.InRange(time, 400, 603));
    }

    [Theory]
    [InlineData(Busy)]
    [InlineData(Idle)]
    public void A_pause_of_almost_four_intervals_raises_no_suspicion(int rest)
    {
        foreach (var phase in Phases)
        {
            using var zone = new Zone(rest + phase);
            zone.Cluster.Nodes[0].Pause();
            zone.Advance(390);
            zone.Cluster.Nodes[0].Resume();
            zone.Advance(1000);
            Assert.Empty(zone.Suspicions);
        }
    }

    private static List<double> DetectionTimes(int rest)
    {
        List<double> times = [];
        foreach (var phase in Phases)
        {
            using var zone = new Zone(rest + phase);
            var crashedAt = zone.Cluster.World.Now;
            zone.Cluster.Nodes[0].Crash();
            zone.Write(at: 1);
            zone.Advance(1000);
            Assert.Equal(2, zone.Suspicions.Count);
            times.AddRange(zone.Suspicions.Values.Select(at => (at - crashedAt).TotalMilliseconds));
        }

        return times;
    }

    /// <summary>Three replicas whose timers are evenly out of phase. The first one owns a key.</summary>
    private sealed class Zone : IDisposable
    {
        private int _beats;

        public Zone(int rest, string settings = "")
        {
            var observed = Seams.Hands(context => context.Sending((to, message) => OnSent(context.Self, to, message)));
            var protocol = new PlantedProtocol(new PlantedBug("observed heartbeats", "", "")
            {
                Checks = [],
                Protocol = WPaxosProtocol.WPaxos,
                Plants = new Dictionary<string, Plant>
                {
                    [WPaxosRoles.Peers] = observed,
                    [WPaxosRoles.Owners] = observed,
                },
            });
            Cluster = new SimulatedCluster(protocol, new ClusterOptions { Settings = settings });
            foreach (var node in Cluster.Nodes)
            {
                node.Start();
                Advance(33);
            }

            Advance(500);
            Write(at: 0);
            Advance(rest);
        }

        public SimulatedCluster Cluster { get; }

        /// <summary>When each replica first reported a silent peer.</summary>
        public Dictionary<ReplicaId, TimeSpan> Suspicions { get; } = [];

        public void Advance(int milliseconds)
        {
            Cluster.World.Advance(TimeSpan.FromMilliseconds(milliseconds));
            Cluster.ThrowIfFailed();
        }

        public void Write(int at) => Assert.Equal(
            Outcome.Done, Cluster.AddClient([Cluster.Replicas[at]]).Execute(new Set("key", new byte[1])).Outcome);

        public int BeatsPerSecond()
        {
            _beats = 0;
            Advance(1000);
            return _beats;
        }

        public void Dispose() => Cluster.Dispose();

        private IWireMessage? OnSent(ReplicaId from, ReplicaId? to, IWireMessage message)
        {
            _beats += message is PeerHeartbeat or PartialHeartbeat ? 1 : 0;
            if (message is NoQuorum)
            {
                Suspicions.TryAdd(from, Cluster.World.Now);
            }

            return message;
        }
    }
}

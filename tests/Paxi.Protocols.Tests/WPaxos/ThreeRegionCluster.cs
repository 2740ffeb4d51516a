using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>California, Ohio and Virginia, with round trips of 49, 11 and 60 ms, <c>fz = 1</c> and leases.</summary>
internal sealed class ThreeRegionCluster : IDisposable
{
    public const int California = 1, Ohio = 2, Virginia = 3;

    private readonly SimulatedClient[] _clients;

    public ThreeRegionCluster(
        string settings = "", IProtocol? protocol = null, int nodes = 1, int level = Epoch.HighestLevel)
    {
        Simulated = new SimulatedCluster(protocol ?? WPaxosProtocol.WPaxos, new ClusterOptions
        {
            Zones = 3,
            Nodes = nodes,
            SupportedLevel = level,
            Settings = $"grid.fz = 1\nread = leader\n{settings}",
            Network = new NetworkOptions
            {
                Delay = DelayDistribution.Zones(new[,] { { 0.2, 24.5, 30 }, { 24.5, 0.2, 5.5 }, { 30, 5.5, 0.2 } }),
            },
        });
        Simulated.Start();
        Advance(3);
        _clients = [.. Enumerable.Range(1, 3).Select(zone => Simulated.ClientAt($"{zone}.1"))];
    }

    public SimulatedCluster Simulated { get; }

    public static Set Write(string key, byte value = 1) => new(key, new[] { value });

    public static Transact Transfer(string from, string to) => new([Write(from), Write(to)]);

    public void Dispose()
    {
        using var cluster = Simulated;
        cluster.ThrowIfFailed();
    }

    public void Advance(double seconds) => Simulated.World.Advance(TimeSpan.FromSeconds(seconds));

    public SimulatedClient ClientIn(int zone) => _clients[zone - 1];

    public Reply Do(int zone, Command command)
    {
        var reply = ClientIn(zone).Execute(command);
        Assert.Equal(Outcome.Done, reply.Outcome);
        return reply;
    }

    /// <summary>Writes numbered keys all at once, as an import does.</summary>
    public string[] Create(int zone, string prefix, int count)
    {
        string[] keys = [.. Enumerable.Range(0, count).Select(number => $"{prefix}{number}")];
        var replies = new List<Reply>();
        Array.ForEach(keys, key => ClientIn(zone).Send(Write(key), replies.Add));
        Simulated.World.Run(() => replies.Count == count, TimeSpan.FromSeconds(30));
        Assert.Equal(count, replies.Count(static reply => reply.Outcome == Outcome.Done));
        return keys;
    }

    /// <summary>Acquires a free lock for a minute.</summary>
    public LockTenure Acquire(int zone, KeyLock keys)
    {
        var wall = Simulated.Nodes[0].System.ActorSystem.Scheduler.Now;
        var view = new LockView(keys, new LockClock(() => Simulated.World.NowTicks, () => wall));
        var acquisition = new LockAcquisition(
            view, zone, TimeSpan.FromMinutes(1), default, LockWait.NeverIgnoringClaims);
        foreach (var step in acquisition.Steps())
        {
            step.Commands.Select(command => Do(zone, command)).ToArray().CopyTo(step.Replies, 0);
        }

        return Assert.IsType<LockTenure>(acquisition.Tenure);
    }

    /// <summary>Restarts the replicas in turn with support for this level, and finishes the upgrade.</summary>
    public void UpgradeTo(int level)
    {
        Simulated.SupportedLevel = level;
        foreach (var node in Simulated.Nodes)
        {
            node.Restart();
            Advance(2);
        }

        Simulated.World.Adopt();
        Simulated.Tell(new ReplicaId(Ohio, 1), FinishUpgrade.Instance, static _ => { });
        Advance(3);
        Assert.Equal(level, Simulated.Epochs.Newest.Level);
    }

    /// <summary>The virtual milliseconds that the command takes.</summary>
    public double Time(int zone, Command command)
    {
        var began = Simulated.World.Now;
        Do(zone, command);
        return (Simulated.World.Now - began).TotalMilliseconds;
    }

    public int? ZoneOf(string key) => Simulated.OwnerOf(new ReplicaId(Ohio, 1), new ObjectKey(key))!.Owner?.Zone;

    public long Count(int zone, string name) => long.Parse(
        Simulated.StatusOf(new ReplicaId((ushort)zone, 1))!.Find(WPaxosRoles.Owners, name)!,
        CultureInfo.InvariantCulture);
}

using System.Globalization;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Three zones, of one replica by default. 1.1 drives the sweeps unless it is down.</summary>
public abstract class SweepScenario : IDisposable
{
    protected const string Eager = "store.reclaim-bytes = 1, sessions.result-retention = 1s";
    protected const string FarRule = """placement = [{ prefix = "far/", zones = [3], fz = 0 }]""";

    private int _values;

    protected SimulatedCluster Cluster { get; private set; } = null!;

    protected Func<string, string?, IWireMessage, bool> IsLost { get; set; } = static (_, _, _) => false;

    protected long Sweeps => Cluster.Epochs.Newest.Generation.Number;

    public void Dispose()
    {
        GC.SuppressFinalize(this);
        using var cluster = Cluster;
        cluster.ThrowIfFailed();
    }

    protected static Reply Done(Reply reply)
    {
        Assert.True(reply.Outcome == Outcome.Done, reply.Error);
        return reply;
    }

    private protected void Start(
        string settings = Eager, PlantedBug? bug = null, int nodes = 1,
        int level = Epoch.HighestLevel)
    {
        var protocol = new PlantedProtocol(new PlantedBug("lossy", "", "")
        {
            Checks = [],
            ChangesMembers = true,
            ReadsByLease = settings.Contains("read = leader", StringComparison.Ordinal),
            Protocol = WPaxosProtocol.WPaxos,
            Journal = bug?.Journal,
            Plants = WPaxosProtocol.WPaxos.Roles.ToDictionary(static role => role.Name, _ => (Plant)Lossy),
        });
        Cluster = new SimulatedCluster(protocol, new ClusterOptions
        {
            Zones = 3,
            Nodes = nodes,
            SpareZones = 1,
            IsNew = true,
            SupportedLevel = level,
            Settings = $"grid.fz = 1, {settings}",
        });
        Cluster.Start();
        Pass(2);

        Props Lossy(RoleDefinition role, ReplicaContext context)
        {
            var lossy = context.Sending((to, sent) => IsLost($"{context.Self}", to?.ToString(), sent) ? null : sent);
            return bug?.Plants.GetValueOrDefault(role.Name)?.Invoke(role, lossy) ?? role.Props(lossy);
        }
    }

    protected byte[] Value() => [.. (++_values).ToString(CultureInfo.InvariantCulture).Select(static c => (byte)c)];

    protected Reply Do(string at, Command command) => Done(Cluster.ClientAt(at).Execute(command));

    /// <summary>Writes and deletes the key, and returns the revision of the delete.</summary>
    protected long Bury(string key, string at = "1.1")
    {
        var client = Cluster.ClientAt(at);
        Done(client.Execute(new Set(key, Value())));
        Done(client.Execute(new Delete(key)));
        return Done(client.Execute(new Scan(KeyRange.Of(key)) { Mode = ReadMode.Log })).Store!.Revision;
    }

    protected List<string> NextErased()
    {
        var erased = new List<string>();
        Cluster.Lives.Erased += erased.Add;
        Until(() => erased.Count > 0);
        return erased;
    }

    protected void Join()
    {
        Cluster.StartSpares();
        Pass(1);
        var answers = Cluster.ChangeMembers(Cluster.Replicas[0], [.. Cluster.Spares], []);
        Until(() => answers.Count > 0);
        Assert.Null(answers[0].Error);
    }

    protected void BuryAndSweep(string key)
    {
        Bury(key);
        Assert.Contains(key, NextErased());
        Pass(0.1);
    }

    /// <summary>Its clients still reach it.</summary>
    protected void Isolate(string replica)
    {
        string[] others = [.. Cluster.Replicas.Select(static id => $"{id}").Where(id => id != replica)];
        Cluster.Network.CutOneWay([replica], others);
        Cluster.Network.CutOneWay(others, [replica]);
    }

    protected void Return(string replica)
    {
        Cluster.Network.Heal();
        Until(() => Cluster.Epochs.EpochOf(ReplicaId.Parse(replica)) == Cluster.Epochs.Newest.Number);
        Pass(0.1);
    }

    protected void Heal() => IsLost = static (_, _, _) => false;

    protected void Pass(double seconds) => Cluster.World.Advance(TimeSpan.FromSeconds(seconds));

    protected void Until(Func<bool> condition)
    {
        for (var steps = 0; !condition(); steps++)
        {
            Assert.True(steps < 600, "the condition did not hold within 30 s of virtual time");
            Pass(0.05);
        }
    }

    protected ReplicaStatus StatusOf(string at) => Cluster.StatusOf(ReplicaId.Parse(at))!;

    protected bool IsSealed(string at) => StatusOf(at).Find(WPaxosRoles.Sweeper, "sweep") == "sealed";

    protected long Figure(string at, string role, string name) =>
        long.Parse(StatusOf(at).Find(role, name)!, CultureInfo.InvariantCulture);

    protected int Records(string at, byte table) => Cluster.Node(at).Store.Read(table).Count();

    /// <summary>The number of keys that a restart would load, from checkpoints or from the executed log.</summary>
    protected int DurableKeys(string at) =>
        WPaxosJournal.ReadDurableSlots(Cluster.Node(at).Store).DistinctBy(static place => place.Object).Count();
}

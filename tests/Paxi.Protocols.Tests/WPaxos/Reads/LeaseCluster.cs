using System.Collections.Immutable;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Three replicas with leases of 1 s. They steal at once, and suspect nobody during a test.</summary>
internal sealed class LeaseCluster : IDisposable
{
    public static readonly ReplicaId Owner = new(1, 1);
    public static readonly ReplicaId Thief = new(1, 2);
    public static readonly ReplicaId Third = new(1, 3);

    public LeaseCluster(ImmutableDictionary<string, Plant>? bug = null, string settings = "")
    {
        string[] roles = [WPaxosRoles.Owners, WPaxosRoles.Acceptor, WPaxosRoles.Learner];
        var planted = OwnerLeaseBugs.All[0] with
        {
            ChangesMembers = true,
            Plants = roles.ToDictionary(static role => role, role => Filtered(bug?.GetValueOrDefault(role))),
        };
        Simulated = new SimulatedCluster(new PlantedProtocol(planted), new ClusterOptions
        {
            Settings = $"read = leader\nsteal.adaptive = off\nlease.duration = 1s\nelection-timeout = 10s\n{settings}",
        });
        Simulated.Start();
        Advance(2000);
    }

    public SimulatedCluster Simulated { get; }

    /// <summary>Selects the lost messages between the owner and a peer, in both directions.</summary>
    public Func<ReplicaId, IWireMessage, bool> Drops { get; set; } = static (_, _) => false;

    public void Dispose() => Simulated.Dispose();

    public void Advance(int milliseconds) => Simulated.World.Advance(TimeSpan.FromMilliseconds(milliseconds));

    public void IsolateOwner() => Drops = static (_, _) => true;

    public SimulatedClient ClientOf(ReplicaId replica) => Simulated.AddClient([replica]);

    public void Write(ReplicaId via, string value, string key = "k") =>
        Assert.Equal(Outcome.Done, ClientOf(via).Execute(new Set(key, Encoding.UTF8.GetBytes(value))).Outcome);

    /// <summary>The first read starts the renewals, and the second is confirmed within their streams.</summary>
    public void ReadUntilLeased()
    {
        for (var read = 0; read < 3; read++)
        {
            Advance(50);
            var get = new Get("k") { Mode = Actors.Commands.ReadMode.Leader };
            Assert.Equal("old", HistoryCommands.Text(ClientOf(Owner).Execute(get).Value));
        }
    }

    public void TakeLease()
    {
        Write(Owner, "old");
        ReadUntilLeased();
    }

    /// <summary>Reads at the owner. The network heals if the owner does not answer by itself.</summary>
    public string? ReadAtOwner()
    {
        Reply? reply = null;
        ClientOf(Owner).Send(new Get("k"), answer => reply = answer);
        Advance(20);
        Drops = static (_, _) => false;
        Simulated.Network.Heal();
        Simulated.World.Run(() => reply is not null);
        return HistoryCommands.Text(reply!.Value);
    }

    private Plant Filtered(Plant? bug) => (right, context) =>
    {
        var filtered = context.Sending((to, message) => to is { } peer && (context.Self == Owner) != (peer == Owner)
            && Drops(peer == Owner ? context.Self : peer, message) ? null : message);
        return bug is null ? right.Props(filtered) : bug(right, filtered);
    };
}

using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos.Policies;
using Paxi.Protocols.Zones;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.VPaxos;

/// <summary>
/// Vertical Paxos (Lamport, Malkhi and Zhou, PODC 2009): a master moves objects between the groups of the zones.
/// <see cref="VPaxosRules"/>' file has the protocol.
/// </summary>
public sealed class VPaxosProtocol : IProtocol
{
    private static readonly ProtocolSettings Own = new("vpaxos", """
        # The zone whose replicas stand first to lead the master. 0: the first.
        master-zone = 0
        # The master survives the loss of so many zones, if that is fewer than half, and decides in one more than that.
        fz = 1
        # A zone takes back an object that it has released and that has not arrived after this time.
        move-timeout = 3s
        """)
    {
        Durable = [ZoneOptions.Fz],
        MayBeNothing = [ZoneOptions.Fz, "master-zone"],
        Drawn =
        [
            new(ZoneOptions.Fz, ["0", "1", "1"]),
            new("move-timeout", ["50ms", "500ms", "3s"]),
        ],
    };

    public string Name => Own.Name;

    public ProtocolPromises Promises { get; } =
        new(Linearizable: true, [ReadMode.Log, ReadMode.Any], Transactions: true, Owners: true) { MovesObjects = true };

    public ProtocolSettings Settings => Own;

    public IReadOnlyList<RoleDefinition> Roles { get; } =
        [new(ZoneOwnersActor.Role, static context => ZoneOwnersActor.Props(context, Options(context)))];

    public string ProposerRole => ZoneOwnersActor.Role;

    public bool ProposesAnywhere => true;

    public string ReaderRole => ZoneOwnersActor.Role;

    public string KeysRole => ZoneOwnersActor.Role;

    /// <summary>Of the master; a zone decides by its majority.</summary>
    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        ZoneOptions.WideQuorums(members, Own, settings);

    public void RegisterMessages(WireRegistry registry) => ZoneWire.Register(registry);

    public void Replay(JournalReplay replay) => ZoneReplay.Run(replay, new VPaxosRules(TimeSpan.Zero));

    public void Validate(ReplicaContext context)
    {
        ProtocolCheck.RequireObjects(this, context);
        ProtocolCheck.RequireReadMode(this, context);
        _ = Options(context);
    }

    internal static ZoneOptions Options(ReplicaContext context)
    {
        var paxi = Own.WithDefaults(context.Settings);
        var rules = new VPaxosRules(Span(paxi, Own.PathOf("move-timeout"), 1, 600_000));
        var policy = paxi.GetBoolean("steal.adaptive") ? StealPolicies.Read(paxi, "steal.") : static () => new ImmediatePolicy();
        return ZoneOptions.Create(context, Own, "master-zone", rules, policy);
    }
}

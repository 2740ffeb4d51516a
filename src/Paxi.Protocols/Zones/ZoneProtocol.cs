using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Zones;

/// <summary>
/// The base of Vertical Paxos and WanKeeper: each zone is a Paxos group, and one group across all zones moves objects
/// between them. Other assemblies cannot derive from it.
/// </summary>
internal abstract class ZoneProtocol : IProtocol
{
    private readonly ZoneRules _replayRules;

    /// <param name="settings">The protocol's name and its own settings.</param>
    /// <param name="replayRules">The rules by which a backup replays the journal.</param>
    private protected ZoneProtocol(ProtocolSettings settings, ZoneRules replayRules)
    {
        (Settings, _replayRules) = (settings, replayRules);
        Roles = [new(ZoneOwnersActor.Role, context => ZoneOwnersActor.Props(context, Options(context)))];
        Promises = new(Linearizable: true, [ReadMode.Log, ReadMode.Any], Transactions: true, Owners: true)
        {
            MovesObjects = true,
            PaxosVotes = true,
            WatchesKeys = replayRules.HasCopies,
        };
    }

    public string Name => Settings.Name;

    public ProtocolPromises Promises { get; }

    public ProtocolSettings Settings { get; }

    public IReadOnlyList<RoleDefinition> Roles { get; }

    public string ProposerRole => ZoneOwnersActor.Role;

    public bool ProposesAnywhere => true;

    bool IProtocol.HandsOver => true;

    public string ReaderRole => ZoneOwnersActor.Role;

    public string KeysRole => ZoneOwnersActor.Role;

    /// <summary>The quorums of the group across all zones. A zone's own group decides by majority.</summary>
    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        ZoneOptions.WideQuorums(members, Settings, settings);

    /// <summary>The group across all zones needs a quorum, and so does each zone, for the keys that it holds.</summary>
    bool IProtocol.HasQuorum(ImmutableArray<ReplicaId> members, IReadOnlySet<ReplicaId> available, Config settings) =>
        CreateQuorums(members, settings).HasBothQuorums(available)
        && members.GroupBy(static member => member.Zone)
            .All(zone => QuorumSystem.Majority([.. zone]).HasBothQuorums(available));

    public void RegisterMessages(WireRegistry registry) => ZoneWire.Register(registry);

    public void Replay(JournalReplay replay) => ZoneReplay.Run(replay, _replayRules);

    public void Validate(ReplicaContext context)
    {
        ProtocolCheck.RequireObjects(this, context);
        ProtocolCheck.RequireReadMode(this, context);
        _ = Options(context);
    }

    /// <exception cref="ArgumentException">A setting is out of range.</exception>
    internal abstract ZoneOptions Options(ReplicaContext context);
}

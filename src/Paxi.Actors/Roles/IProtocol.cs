using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>A replication protocol: its name, its messages, its roles, its options, what it promises. Adding one is a folder and a line in the list of protocols.</summary>
public interface IProtocol
{
    /// <summary>As in <c>--algorithm</c>: lower case.</summary>
    string Name { get; }

    /// <summary>What clients may rely on.</summary>
    ProtocolPromises Promises { get; }

    /// <summary>The settings that are this protocol's alone; none as it stands here.</summary>
    ProtocolSettings Settings => new(Name, "");

    /// <summary>The voters' quorums, from the options of the section <c>paxi</c>.</summary>
    /// <exception cref="ArgumentException">Sizes out of range, or quorums that miss each other: the one line to show.</exception>
    QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings);

    /// <summary>Registers every message type once, with its role and its binary form. Same order on every node.</summary>
    void RegisterMessages(WireRegistry registry);

    /// <summary>The role actors, in the order in which they start.</summary>
    IReadOnlyList<RoleDefinition> Roles { get; }

    /// <summary>The role that takes <see cref="Propose"/>, and whose name stands in <see cref="Roles"/>.</summary>
    string ProposerRole { get; }

    /// <summary>True when every replica proposes what it is asked, false when the gateway passes blocks on to the one that leads.</summary>
    bool ProposesAnywhere { get; }

    /// <summary>True when nothing is decided while nobody leads: a replica that knows no leader is neither ready nor well.</summary>
    bool NeedsLeader => !ProposesAnywhere;

    /// <summary>True when a client stays with the replica that it asked although another one served it, false when it asks that one next.</summary>
    /// <param name="settings">The section <c>paxi</c>, with defaults.</param>
    bool KeepsClients(Config settings) => ProposesAnywhere;

    /// <summary>The role that takes <see cref="ReadRequests"/>.</summary>
    string ReaderRole { get; }

    /// <summary>The role that takes a <see cref="KeysQuery"/> first; null: a backup needs a store that can be scanned.</summary>
    string? KeysRole => null;

    /// <summary>
    /// The role that takes a <see cref="CheckpointRequest"/>; null if the journal has all that a replica has executed.
    /// </summary>
    string? CheckpointRole => null;

    /// <summary>Rebuilds the keys that one replica's journal holds, for a backup without a quorum.</summary>
    /// <exception cref="Journal.JournalException">The journal is damaged.</exception>
    /// <exception cref="NotSupportedException">The protocol does not implement this.</exception>
    void Replay(JournalReplay replay) => throw new NotSupportedException($"{Name} cannot replay its journal");

    /// <summary>
    /// True when the voters may change: the roles then bear it that their replica is no voter, and tell the epochs by <see cref="Epochs.Synced"/> when they hold what the epoch asks for.
    /// </summary>
    bool ChangesMembers => false;

    /// <summary>
    /// For a protocol that decides only when all who take part do: how long one of them may be silent before the others agree on an epoch without it. Whoever is left out follows, and is put at the end again when it
    /// tells by <see cref="Epochs.Synced"/> that it has caught up. The members of <see cref="ReplicaContext.Quorums"/> are those that take part, and <see cref="Epochs.Epoch.Lineup"/> has their order. Null: all
    /// voters take part, always.
    /// </summary>
    /// <param name="settings">The section <c>paxi</c>, with defaults.</param>
    TimeSpan? LeavesOutAfter(Config settings) => null;

    /// <summary>Checks the protocol's own options before a role starts.</summary>
    /// <exception cref="ArgumentException">One is out of range: the one line to show.</exception>
    void Validate(ReplicaContext context);
}

/// <summary>A role actor of a protocol.</summary>
/// <param name="Name">The actor's name under the replica.</param>
/// <param name="Props">Makes the role from what the replica hands it.</param>
public sealed record RoleDefinition(string Name, Func<ReplicaContext, Props> Props);

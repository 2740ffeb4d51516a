using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>
/// A replication protocol: its name, messages, roles, options and guarantees. A new one needs a folder and a line in
/// the list of protocols.
/// </summary>
public interface IProtocol
{
    /// <summary>The name for <c>--algorithm</c>, in lower case.</summary>
    string Name { get; }

    /// <summary>The guarantees that clients may rely on.</summary>
    ProtocolPromises Promises { get; }

    /// <summary>The settings that belong to this protocol alone; none by default.</summary>
    ProtocolSettings Settings => new(Name, "");

    /// <summary>The invariants that the simulator checks on the roles' reported states; none by default.</summary>
    IReadOnlyList<ReplicaInvariant> Invariants => [];

    /// <summary>Creates the quorum system of these voters from the settings in the section <c>paxi</c>.</summary>
    /// <exception cref="ArgumentException">
    /// A size is out of range, or the quorums do not intersect. The message is one line for the user.
    /// </exception>
    QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings);

    /// <summary>
    /// Whether the available voters are enough to read and write every key, as <c>paxi status --check</c> asks. By
    /// default they must include a quorum of each phase of <see cref="CreateQuorums"/>.
    /// </summary>
    /// <param name="members">All voters.</param>
    /// <param name="available">The replicas that are running. Those that are not voters are ignored.</param>
    /// <param name="settings">The section <c>paxi</c>.</param>
    /// <exception cref="ArgumentException">The settings are invalid for these voters.</exception>
    bool HasQuorum(ImmutableArray<ReplicaId> members, IReadOnlySet<ReplicaId> available, Config settings) =>
        CreateQuorums(members, settings).HasBothQuorums(available);

    /// <summary>
    /// Registers every message type once, with its receiving role and its codec, in the same order on every node.
    /// </summary>
    void RegisterMessages(WireRegistry registry);

    /// <summary>The role actors, in the order in which they start.</summary>
    IReadOnlyList<RoleDefinition> Roles { get; }

    /// <summary>The name of the role in <see cref="Roles"/> that receives <see cref="Propose"/>.</summary>
    string ProposerRole { get; }

    /// <summary>
    /// True if every replica proposes the requests that it receives; false if the gateway forwards them to the leader.
    /// </summary>
    bool ProposesAnywhere { get; }

    /// <summary>
    /// True if nothing is decided without a leader. A replica that knows no leader is then neither ready nor healthy.
    /// </summary>
    bool NeedsLeader => !ProposesAnywhere;

    /// <summary>True if the <see cref="ProposerRole"/> has a <see cref="LeaderHandover"/>.</summary>
    bool TransfersLeadership => false;

    /// <summary>True if the <see cref="ProposerRole"/> answers <see cref="HandOver"/> before an orderly stop.</summary>
    bool HandsOver => TransfersLeadership;

    /// <summary>
    /// True if a client stays with the replica that it contacted even when another one served the request; false if it
    /// switches to that one.
    /// </summary>
    /// <param name="settings">The section <c>paxi</c>, with defaults.</param>
    bool KeepsClients(Config settings) => ProposesAnywhere;

    /// <summary>The name of the role that receives <see cref="ReadRequests"/>.</summary>
    string ReaderRole { get; }

    /// <summary>
    /// The role that lists the keys for a backup, such as the learner of <see cref="Logs.LogRoles"/>. If null, a backup
    /// needs a store that supports scans.
    /// </summary>
    string? KeysRole => null;

    /// <summary>
    /// The role that receives a <see cref="CheckpointRequest"/>; null if the journal always has all executed state.
    /// </summary>
    string? CheckpointRole => null;

    /// <summary>
    /// Migrates the journal to the epoch's <see cref="Epoch.Generation"/>. Before each start of the roles, the replica
    /// commits the returned writes and calls this again, until it returns none. The replica may crash after any commit,
    /// so each batch must record its own progress.
    /// </summary>
    /// <param name="context">Creates a context without roles, for the settings and an empty state machine.</param>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    IReadOnlyList<JournalWrite> PrepareJournal(
        IJournalStore store, Epoch epoch, Func<ReplicaContext> context) =>
        [];

    /// <summary>
    /// Rebuilds the keys that one replica's journal holds, for a backup without a quorum. Only Paxi's own classes can
    /// do that, so a protocol that wraps one of them forwards this call.
    /// </summary>
    /// <exception cref="Journal.JournalException">The journal is damaged.</exception>
    /// <exception cref="NotSupportedException">The protocol does not implement this.</exception>
    void Replay(JournalReplay replay) => throw new NotSupportedException($"{Name} cannot replay its journal");

    /// <summary>
    /// True if the protocol supports membership changes. Its roles must then work on a non-voter, and send
    /// <see cref="Epochs.Synced"/> when they hold the state that the epoch requires.
    /// </summary>
    bool ChangesMembers => false;

    /// <summary>
    /// The failure detection timeout of a protocol that needs every member of the in-sync replica set for a decision:
    /// how long a member may be silent before the others agree on an epoch without it. A removed replica keeps
    /// following, and rejoins at the end when it reports with <see cref="Epochs.Synced"/> that it has caught up. The
    /// members of <see cref="ReplicaContext.Quorums"/> are the in-sync replica set, and
    /// <see cref="Epochs.Epoch.Lineup"/> has their order. Null means that all voters always take part.
    /// </summary>
    /// <param name="settings">The section <c>paxi</c>, with defaults.</param>
    TimeSpan? LeavesOutAfter(Config settings) => null;

    /// <summary>Checks the protocol's own options before a role starts.</summary>
    /// <exception cref="ArgumentException">An option is out of range. The message is one line for the user.</exception>
    void Validate(ReplicaContext context);
}

/// <summary>A role actor of a protocol.</summary>
/// <param name="Name">The actor's name under the replica.</param>
/// <param name="Props">Creates the role from the replica's context.</param>
public sealed record RoleDefinition(string Name, Func<ReplicaContext, Props> Props);

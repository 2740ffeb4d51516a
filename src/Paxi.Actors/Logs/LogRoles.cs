using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>
/// The names of the roles that share a replicated log. The protocol implements the keeper and the proposer, and Paxi
/// provides the learner and the sync role. List all of them in <see cref="IProtocol.Roles"/>, and register their
/// messages in <see cref="IProtocol.RegisterMessages"/>.
/// </summary>
/// <param name="Keeper">The role that votes, and stores the log with a <see cref="LogKeeper"/>.</param>
/// <param name="Proposer">
/// The role that leads. It receives <see cref="LearnedTo"/>, <see cref="Installing"/> and <see cref="LearnerLate"/>,
/// which tell it whether its replica can lead. Null if the protocol does not need them.
/// </param>
/// <param name="Learner">The role that executes decided entries, takes snapshots and catches up.</param>
/// <param name="Sync">The role that reports when this replica has caught up in a membership change.</param>
public sealed record LogRoles(string Keeper, string? Proposer = null, string Learner = "learner", string Sync = "sync")
{
    /// <summary>
    /// Whether the keeper may hear of a decision long after others, when no further slot follows. It then takes a
    /// <see cref="CommitSeen"/> from the learner, when a replica that has executed the slot waits for this one.
    /// </summary>
    internal bool KeeperLearnsLate { get; init; }

    /// <summary>
    /// Whether the keeper expects <see cref="LogStore.Truncated"/> to rise during <see cref="LogStore.Read"/> and
    /// <see cref="LogStore.TryGet"/>. A damaged decided entry is then repaired from memory. Such a keeper must report
    /// <see cref="LogStore.Truncated"/> as it is after reading, or it would deny a vote. If false, these methods throw,
    /// the roles restart, and the entry is repaired from a peer.
    /// </summary>
    public bool KeeperDropsDamaged { get; init; }

    /// <summary>
    /// Whether <see cref="LogKeeper.Open"/> executes decided entries on the key-value store while it reads them, so
    /// that a restart reads the log once. The learner must be a <see cref="LogLearnerActor"/> with the same options,
    /// and must follow the keeper in <see cref="IProtocol.Roles"/>.
    /// </summary>
    internal bool KeeperReplaysLog { get; init; }

    /// <summary>Defines the learner role, with the options from the replica's settings.</summary>
    public RoleDefinition DefineLearner() =>
        new(Learner, context => LogLearnerActor.Props(context, LogOptions.Create(context.Settings, this)));

    /// <summary>
    /// Defines the sync role, which membership changes need. The keeper must then answer <see cref="SyncQuery"/> and
    /// <see cref="DurableQuery"/>.
    /// </summary>
    public RoleDefinition DefineSync() =>
        new(Sync, context => LogSyncActor.Props(context, LogOptions.Create(context.Settings, this)));

    /// <summary>Registers the messages of catch-up and snapshots.</summary>
    /// <param name="firstTag">The first of four consecutive message tags.</param>
    public void Register(WireRegistry registry, byte firstTag) => LogWire.Register(registry, firstTag, this);

    /// <summary>Registers the messages of <see cref="DefineSync"/>.</summary>
    /// <param name="firstTag">The first of two consecutive message tags.</param>
    public void RegisterSync(WireRegistry registry, byte firstTag) => LogWire.RegisterSync(registry, firstTag, this);
}

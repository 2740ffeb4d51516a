using System.ComponentModel;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>
/// The roles of a protocol that has a replicated log, by name, and those of them that come ready-made: they go into <see cref="IProtocol.Roles"/>, and their messages into
/// <see cref="IProtocol.RegisterMessages"/>.
/// </summary>
/// <param name="Keeper">The protocol's own: has the log on disk by a <see cref="LogKeeper"/>.</param>
/// <param name="Proposer">
/// The protocol's own, where one replica after another may decide slots: takes <see cref="LearnedTo"/>, <see cref="Installing"/> and <see cref="LearnerLate"/>, by which it knows whether its replica can lead. Null
/// when nobody needs that.
/// </param>
/// <param name="Learner">Executes what is decided, takes snapshots, fetches what this replica lacks: <see cref="DefineLearner"/>.</param>
/// <param name="Sync">While the members change: <see cref="DefineSync"/>.</param>
public sealed record LogRoles(string Keeper, string? Proposer = null, string Learner = "learner", string Sync = "sync")
{
    /// <summary>
    /// Whether the keeper may hear of a decision long after others, when no further slot follows. It then takes a
    /// <see cref="CommitSeen"/> from the learner, when a replica that has executed the slot waits for this one.
    /// </summary>
    public bool KeeperLearnsLate { get; init; }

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
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool KeeperReplaysLog { get; init; }

    /// <summary>The learner, with the options that the settings give.</summary>
    public RoleDefinition DefineLearner() =>
        new(Learner, context => LogLearnerActor.Props(context, LogOptions.Create(context.Settings, this)));

    /// <summary>For protocols whose members may change; the keeper then takes <see cref="SyncQuery"/> and <see cref="DurableQuery"/> as well.</summary>
    public RoleDefinition DefineSync() =>
        new(Sync, context => LogSyncActor.Props(context, LogOptions.Create(context.Settings, this)));

    /// <summary>Registers the messages of catch-up and snapshots.</summary>
    /// <param name="firstTag">They take this tag and the next three.</param>
    public void Register(WireRegistry registry, byte firstTag) => LogWire.Register(registry, firstTag, this);

    /// <summary>Registers the messages of <see cref="DefineSync"/>.</summary>
    /// <param name="firstTag">They take this tag and the next.</param>
    public void RegisterSync(WireRegistry registry, byte firstTag) => LogWire.RegisterSync(registry, firstTag, this);
}

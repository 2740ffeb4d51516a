using System.Collections.Immutable;

namespace Paxi.Actors.Replicas;

/// <summary>A replica's connections to the other voters.</summary>
/// <param name="HasAnswered">False if the links were too busy to report their status.</param>
/// <param name="Hears">The voters whose keepalives arrive, and the replica itself. Null at a non-voter.</param>
/// <param name="Unavailable">The voters that are not connected or cannot vote.</param>
/// <param name="Awaited">The voters whose first answer may still be on its way.</param>
/// <param name="WithoutKeys">The voters that have reported that they own no key, which may include the replica.</param>
/// <param name="Ahead">The voters that the replica must catch up with.</param>
/// <param name="Mismatched">The voters that have different settings.</param>
/// <param name="Difference">Describes the settings in which one of those voters differs, if that is known.</param>
/// <param name="Duplicates">The other processes that use a peer's ID. An address is null if it is unknown.</param>
/// <param name="HasDiverged">Whether the replica's history may differ from that of other voters.</param>
internal sealed record LinksStatus(
    bool HasAnswered, ImmutableArray<ReplicaId>? Hears,
    ImmutableArray<ReplicaId> Unavailable, ImmutableArray<ReplicaId> Awaited, ImmutableArray<ReplicaId> WithoutKeys,
    ImmutableArray<ReplicaId> Ahead, ImmutableArray<ReplicaId> Mismatched, string? Difference,
    ImmutableArray<(ReplicaId Id, string? Address)> Duplicates, bool HasDiverged);

/// <summary>The newest membership configuration that a replica knows.</summary>
/// <param name="Voters">In a joint epoch, these are only the new voters.</param>
/// <param name="InSync">The in-sync replica set, as in a chain; empty if a quorum is enough.</param>
/// <param name="Level">The feature level; null in a protocol without levels.</param>
/// <param name="IsSynced">Whether the replica has copied the state that it needs to vote.</param>
/// <param name="Heard">The voters whose membership heartbeats have arrived recently.</param>
/// <param name="NeverJoined">The voters that have never taken part.</param>
/// <param name="DeferredJoins">Says which joining replicas wait for others, and why; null if none does.</param>
internal sealed record EpochStatus(
    long? Number, string? ClusterId, bool IsJoint, ImmutableArray<ReplicaId> Voters, ImmutableArray<ReplicaId> InSync,
    long? Level, bool IsSynced, ImmutableArray<ReplicaId>? Heard, ImmutableArray<ReplicaId> NeverJoined,
    string? DeferredJoins);

/// <summary>The leader that a replica knows, and the figures of its requests and its store.</summary>
/// <param name="WatchRevision">The revision that every watch which keeps up has read.</param>
internal sealed record GatewayStatus(
    ReplicaId? Leader, Ballot? Ballot, long? TakenCommands, long? RefusedRequests, long? Keys, long? StoreBytes,
    long? Revision, bool HasWatches, long? WatchRevision);

/// <summary>A replica's quota. Sizes are in bytes.</summary>
/// <param name="Default">The quota that follows from the replica's memory or configuration.</param>
/// <param name="IsConfigured">Whether the default is from the configuration.</param>
/// <param name="Set">The quota that an operator has set; 0 for none.</param>
/// <param name="Version">The version of the newest change of the quota that the replica has on disk.</param>
/// <param name="FullReplica">A replica of the cluster that has reached its quota, or whose disk stops writes.</param>
/// <param name="RefusedBy">The limit that a recently refused write would still exceed.</param>
/// <param name="DiskNeeded">The free disk space that the replica needs to compact its journal.</param>
/// <param name="IsDiskLow">Whether the replica is a voter whose disk has no room for writes.</param>
/// <param name="Live">The size of the keys and their current values.</param>
internal sealed record QuotaStatus(
    long? Limit, long? Used, long Default, bool IsConfigured, long Set, long Version, ReplicaId? FullReplica,
    WriteLimit? RefusedBy, long? DiskNeeded, bool IsDiskLow, long? Live, long? OldVersions)
{
    public bool RefusesWrites => FullReplica is not null || RefusedBy is not null;
}

internal enum WriteLimit
{
    Quota,
    MaximumSize,
    Disk,
}

/// <summary>The result of comparing a custom state machine with those of the peers.</summary>
/// <param name="Mismatch">Describes the peers whose state has another hash; null if there are none.</param>
/// <param name="RejectedCommand">Describes a command that the replica rejected although others executed it.</param>
/// <param name="Outvoted">How often since its start the replica has found that a majority has another state.</param>
internal sealed record MachineStatus(string? Mismatch, string? RejectedCommand, int Outvoted);

/// <summary>The values that the roles of the protocol report.</summary>
/// <param name="Executed">The last executed slot.</param>
/// <param name="CatchUp">Null if the replica is not catching up.</param>
/// <param name="FetchesObjects">Whether the replica waits for single objects from its peers.</param>
/// <param name="Objects">The number of objects in the first role that has a table of objects.</param>
/// <param name="StoredObjects">The number of objects whose state the replica stores.</param>
/// <param name="VoteBytes">The size of the votes that the acceptor of WPaxos holds.</param>
/// <param name="ChainPosition">The replica's position in a chain, for display.</param>
/// <param name="Ownership">Null unless each object has its own owner.</param>
/// <param name="Groups">The leader of each group, if the keys are divided into groups.</param>
/// <param name="LedGroups">The numbers of the groups that the replica leads; null if there are no groups.</param>
/// <param name="ZoneGroups">The leader of the group above all zones, followed by those of the zones.</param>
/// <param name="TopLeaderTitle">The protocol's name for the first of those leaders, for display.</param>
/// <param name="InheritedLease">For how long a replica that has just started still votes in no election.</param>
internal sealed record ProtocolStatus(
    long? Executed, CatchUpStatus? CatchUp, bool FetchesObjects, long? Objects, long? StoredObjects, long? VoteBytes,
    string? ChainPosition, OwnerCounts? Ownership, ImmutableArray<GroupStatus> Groups, ImmutableArray<long>? LedGroups,
    ImmutableArray<GroupStatus> ZoneGroups, string? TopLeaderTitle, TimeSpan InheritedLease);

/// <param name="CopiesState">Whether the replica copies a snapshot or tables, instead of log entries.</param>
/// <param name="Description">A text for the user, such as <c>log from 1.2</c>.</param>
internal sealed record CatchUpStatus(bool CopiesState, string Description);

/// <param name="Owned">The number of objects that the replica owns.</param>
/// <param name="Owners">The number of objects that each replica owns, as far as this one knows.</param>
internal sealed record OwnerCounts(long Owned, long StealsPerMinute, ImmutableArray<(ReplicaId Id, long Count)> Owners);

internal readonly record struct GroupStatus(ReplicaId? Leader, Ballot? Ballot);

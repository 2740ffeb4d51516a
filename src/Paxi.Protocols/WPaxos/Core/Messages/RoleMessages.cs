using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// Messages between the roles of one replica. They never leave the process.

/// <summary>The names of the roles.</summary>
internal static class WPaxosRoles
{
    /// <summary>The router, which routes requests by object, and is the parent of the owner actors.</summary>
    public const string Owners = "owners";

    public const string Acceptor = "acceptor";

    public const string Learner = "learner";

    /// <summary>Heartbeats, failure detection, and the comparison of tables.</summary>
    public const string Peers = "peers";

    /// <summary>Lets a replica catch up before it votes.</summary>
    public const string Sync = "sync";

    /// <summary>Reclaims deleted keys. Only <c>wpaxos</c> has it.</summary>
    public const string Sweeper = "sweeper";
}

/// <summary>Owner → acceptor: report <see cref="ObjectKnown"/>, so that a ballot for phase 1 can be chosen.</summary>
internal sealed record ObjectQuery(ObjectKey Object) : INoSerializationVerificationNeeded;

/// <summary>
/// The highest ballot that the acceptor has promised or seen, and the last slot up to which everything is decided.
/// </summary>
internal sealed record ObjectKnown(ObjectKey Object, Ballot Ballot, long Decided) : INoSerializationVerificationNeeded;

/// <summary>
/// Acceptor or learner → router: a ballot higher than any before was seen for this object, so its owner may have
/// changed.
/// </summary>
internal sealed record BallotSeen(ObjectKey Object, Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>
/// Acceptor or router → learner: execute these decided proposals. Those of one object are in the order of their slots,
/// but some may be missing.
/// </summary>
/// <param name="IsOwn">This replica proposed them and its clients wait for the results.</param>
internal sealed record ExecuteDecided(IReadOnlyList<Proposal> Proposals, bool IsOwn)
    : INoSerializationVerificationNeeded
{
    /// <summary>Set by the learner. Until then, the router keeps the decisions, in case the epoch ends.</summary>
    public bool IsReceived { get; set; }
}

/// <summary>
/// Router → learner: answer the reads. The acceptors have confirmed that the state executed here up to these places is
/// the latest.
/// </summary>
/// <param name="Places">
/// The places of the reads' objects. All earlier slots are decided, and were sent before this message.
/// </param>
internal sealed record ReadsConfirmed(IReadOnlyList<Place> Places, Batch Reads, ReadMode Mode = ReadMode.Log)
    : INoSerializationVerificationNeeded;

/// <summary>Router → learner: how far are the objects of these reads executed?</summary>
internal sealed record ExecutedQuery(IReadOnlyList<(ObjectKey Object, OwnedRequest Request)> Reads)
    : INoSerializationVerificationNeeded;

/// <summary>Learner → router: the answer to an <see cref="ExecutedQuery"/>.</summary>
/// <param name="Objects">For each read, the last executed slot, and whether that ties the object.</param>
internal sealed record ExecutedKnown(
    IReadOnlyList<(ObjectKey Object, OwnedRequest Request)> Reads, IReadOnlyList<(long Slot, bool IsTied)> Objects)
    : INoSerializationVerificationNeeded;

/// <summary>Acceptor → router: another replica reads these objects, whose highest ballots are this replica's.</summary>
internal sealed record ReadByQuorum(ReplicaId Reader, IReadOnlyList<(ObjectKey Object, Ballot Ballot)> Objects)
    : INoSerializationVerificationNeeded;

/// <summary>Another role → learner: fetch these objects from the peer, which has them up to these places.</summary>
/// <param name="IsWaitedFor">Whether to ask immediately. If false, the slots may still be in transit.</param>
internal sealed record Missing(ReplicaId Peer, IReadOnlyList<Place> Places, bool IsWaitedFor)
    : INoSerializationVerificationNeeded;

/// <summary>Learner → acceptor: the checkpoints at these places are durable, so their votes may be deleted.</summary>
internal sealed record Checkpointed(IReadOnlyList<Place> Places) : INoSerializationVerificationNeeded;

/// <summary>
/// Peers → router: whether a replica is suspected to be down, or does not hear this one. Its objects are taken over
/// when a request for them comes.
/// </summary>
internal sealed record PeerSuspected(ReplicaId Peer, bool IsSuspected) : INoSerializationVerificationNeeded;

/// <summary>
/// Peers → router: whether a replica has been silent for so long that its promise should not be expected. This precedes
/// suspicion. If an owner and a whole zone fall silent together, the zone is therefore already late when the owner's
/// objects could be stolen, and they stay with an owner that may only be slow.
/// </summary>
internal sealed record PeerLate(ReplicaId Peer, bool IsLate) : INoSerializationVerificationNeeded;

/// <summary>
/// Peers → router: the members with which a replica says that it exchanges messages. If they are no phase-2 quorum of
/// an object that it owns, the object is taken over when a request arrives.
/// </summary>
internal sealed record PeerReaches(ReplicaId Peer, VoteSet Members) : INoSerializationVerificationNeeded;

/// <summary>Router → peers: this replica is about to stop, so its peers should treat it as failed.</summary>
internal sealed record AnnounceStop : INoSerializationVerificationNeeded
{
    public static readonly AnnounceStop Instance = new();
}

/// <summary>
/// Acceptor → learner: the votes in decided slots, which a checkpoint would remove, have reached the checkpoint
/// threshold. Some may predate the start of the roles. The message is repeated while this is true.
/// </summary>
internal sealed record CheckpointWanted : INoSerializationVerificationNeeded
{
    public static readonly CheckpointWanted Instance = new();
}

/// <summary>Timer or learner → acceptor: cut the vote log, because it is old or a compaction follows.</summary>
internal sealed record CutVoteLog : INoSerializationVerificationNeeded
{
    public static readonly CutVoteLog Instance = new();
}

/// <summary>
/// Router or learner → acceptor: every slot up to these places is decided, and the learner need not be told. This
/// replica has proposed them, fetched their state, or executed them from its queue.
/// </summary>
internal sealed record DecidedHere(IReadOnlyList<Place> Places) : INoSerializationVerificationNeeded;

/// <summary>
/// Acceptor → router: these logs have votes above the known decided slots, and their outcome has not been announced for
/// a long time, so the proposer may have failed. An acknowledged write may then exist only in votes. So the receiver
/// takes the object over without a proposal of its own, and phase 1 finds the votes and gets them decided. The message
/// is repeated while nothing changes. Learner → router: the objects have been tied to transactions for a long time.
/// </summary>
/// <param name="Objects">
/// Each with the highest ballot that the sender knows, or zero. A restarted router does not know the stored ballots.
/// </param>
internal sealed record Unsettled(IReadOnlyList<(ObjectKey Object, Ballot Ballot)> Objects)
    : INoSerializationVerificationNeeded
{
    /// <summary>Whether the owners do not know of the votes, so that only this replica's phase 1 finds them.</summary>
    public bool AreOverlooked { get; init; }

    /// <summary>Whether the votes were found at a start, so that no replica has failed to settle them yet.</summary>
    public bool AreRecovered { get; init; }
}

/// <summary>
/// Acceptor → learner: continue this scan. A vote is deleted only after its slot is executed, so asking the roles in
/// this order misses no write.
/// </summary>
/// <param name="LastVotes">The highest slot with a vote, for each object in the range that has votes.</param>
internal sealed record ScanStates(KeysQuery Query, IReadOnlyList<(ObjectKey Object, long Slot)> LastVotes)
    : INoSerializationVerificationNeeded
{
    /// <summary>For a backup, how many <see cref="Accepts"/> the acceptor has received from each replica.</summary>
    public KeyValuePair<ReplicaId, long>[] Proposers { get; init; } = [];
}

using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

// How a replica finds and repairs the decisions that it has missed.
//
//   Owner                            Replica                              Any peer
//     | DecidedUpTo, Decided -----x     |                                    |
//     | Announced (checksum) ---------> | the checksum differs               |
//     | <---------------- RecentRequest |                                    |
//     | RecentSlots ------------------> | fetches the states that it lacks   |
//     x                                 | the owner is out of reach,         |
//                                       | or has restarted                   |
//                                       | RecentRequest -------------------> |
//                                       | <--------------------- RecentSlots |
//
// The cost depends on the number of recent writes, and not on the number of objects. Whole tables are compared after a
// start or a change of quorums, when a peer's list of recent slots is too short or began with its restart, and when
// they have long differed. A sweep counts as a restart of every owner. None of this affects what is decided.

/// <summary>A message about missed decisions, which a role passes to its part in catching up.</summary>
internal interface ICatchUpMessage;

/// <summary>Router → acceptors, after each batch of announcements. Each heartbeat repeats the last one.</summary>
/// <param name="Start">As in <see cref="Accepts"/>.</param>
/// <param name="Round">The sequence number, from the same counter as in <see cref="Accepts"/>.</param>
/// <param name="Checksum">The sum of <see cref="HashOf"/> over all announcements to the receiver in this start.</param>
/// <param name="HasCaughtUp">Whether the sender has caught up since its start. Only a heartbeat sets it.</param>
/// <param name="HasSettled">As in <see cref="TableKnown"/>. Only a heartbeat sets it.</param>
internal sealed record Announced(
    ReplicaId From, ulong Start, long Round, ulong Checksum, bool HasCaughtUp = false, bool HasSettled = false)
    : IWireMessage, ICatchUpMessage
{
    public int SizeHint => 40;

    /// <summary>An announcement's term in the checksum. A message is lost as a whole, so one place is enough.</summary>
    public static ulong HashOf(Place first) => StableHash.Mix(StableHash.Of(first.Object) + (ulong)first.Slot);
}

/// <summary>Peers → learner of another replica: in which objects have you recently executed slots?</summary>
/// <param name="Owners">Only slots in the ballots of these members count.</param>
/// <param name="Milliseconds">How far back to look.</param>
internal sealed record RecentRequest(ReplicaId From, long Number, VoteSet Owners, int Milliseconds)
    : IWireMessage, ICatchUpMessage
{
    public int SizeHint => 40;
}

/// <summary>The answer to a <see cref="RecentRequest"/>: the last executed slot of each of those objects.</summary>
/// <param name="IsComplete">False if there were more than the sender remembers, or than fit into a message.</param>
internal sealed record RecentSlots(ReplicaId From, long Number, bool IsComplete, IReadOnlyList<Place> Places)
    : IWireMessage, ICatchUpMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Places);
}

/// <summary>Like <see cref="StateRequest"/>, but for many objects, and with exactly one answer.</summary>
internal sealed record BulkStateRequest(ReplicaId From, long Number, IReadOnlyList<Place> Places)
    : IWireMessage, ICatchUpMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Places);
}

/// <summary>The answer to a <see cref="BulkStateRequest"/>.</summary>
/// <param name="Handled">How many of the request's first places it answers. The others did not fit.</param>
/// <param name="States">The states of those objects that are newer than the requester's, except large ones.</param>
internal sealed record BulkStates(ReplicaId From, long Number, int Handled, IReadOnlyList<ObjectState> States)
    : IWireMessage, ICatchUpMessage
{
    public int SizeHint => 40 + States.Sum(static state => state.SizeHint);
}

/// <summary>Router → peers: the last <see cref="Announced"/> for each member, for the heartbeats.</summary>
internal sealed record AnnouncedHere(IReadOnlyList<Announced> ByMember)
    : INoSerializationVerificationNeeded, ICatchUpMessage;

/// <summary>Acceptor → peers: the result of comparing an <see cref="Announced"/> with what has arrived.</summary>
/// <param name="IsIntact">Whether every announcement since the previous result has arrived.</param>
/// <param name="IsNewStart">Whether this is the first result for this start of the sender.</param>
/// <param name="IsRepeated">Whether it repeats an earlier one, as that of a heartbeat does.</param>
internal sealed record AnnouncementsChecked(Announced Announced, bool IsIntact, bool IsNewStart, bool IsRepeated)
    : INoSerializationVerificationNeeded, ICatchUpMessage;

/// <summary>Peers → learner: answer with <see cref="TableKnown"/>.</summary>
/// <param name="HasCompared">Whether the comparisons that follow a start have ended.</param>
/// <param name="HavePeersSettled">Whether the votes that peers have recovered need no longer be waited for.</param>
/// <param name="Reached">The members with which the replica exchanges messages.</param>
internal sealed record TableQuery(bool HasCompared, bool HavePeersSettled, VoteSet Reached)
    : INoSerializationVerificationNeeded, ICatchUpMessage
{
    /// <summary>Whether the replica was paused or cut off, and has yet to learn what it missed.</summary>
    public bool IsReturning { get; init; }

    /// <summary>The peers that are silent now.</summary>
    public IReadOnlyList<(ReplicaId Id, TimeSpan HeardAt)> Silent { get; init; } = [];
}

/// <summary>What follows from the writes that a learner lacks; see MissedObjects.</summary>
internal enum Lag
{
    None,

    /// <summary>Local reads and watches are marked as stale.</summary>
    Stale,

    /// <summary>The health check fails too.</summary>
    NotReady,
}

/// <summary>
/// Learner → peers: the content of the next heartbeat (<see cref="PeerHeartbeat"/>), and its progress.
/// </summary>
/// <param name="Dropped">How many missing states the learner has stopped asking for since its start.</param>
/// <param name="HasSettled">Whether it no longer waits for the votes that it found in the journal.</param>
internal sealed record TableKnown(
    long Objects, ulong Digest, bool HasCaughtUp, long Dropped, bool HasSettled, Lag Lag = Lag.None)
    : INoSerializationVerificationNeeded, ICatchUpMessage
{
    /// <summary>The members in the query. With more members, votes that were given up may become decidable.</summary>
    public VoteSet Reached { get; init; }

    /// <summary>Set only at the end of an epoch: whether the learner was waiting for states.</summary>
    public bool IsFetching { get; init; }

    /// <summary>Whether the learner had caught up when the previous epoch ended.</summary>
    public static bool HadCaughtUp(ReplicaContext context) =>
        context.KeptFromLastEpoch<TableKnown>(nameof(TableKnown)) is { HasCaughtUp: true };
}

/// <summary>
/// Peers → learner: fetch the objects in which that replica is ahead, and answer with <see cref="TablesCompared"/>.
/// This replaces a comparison that is running.
/// </summary>
internal sealed record CompareTables(ReplicaId Peer) : INoSerializationVerificationNeeded, ICatchUpMessage;

/// <summary>Peers → learner: end the running comparison without an answer, because its peer is suspected.</summary>
internal sealed record AbandonComparison : INoSerializationVerificationNeeded, ICatchUpMessage
{
    public static readonly AbandonComparison Instance = new();
}

/// <summary>Learner → peers: the comparison has ended.</summary>
/// <param name="IsComplete">False if the peer has stopped answering, or a state has not arrived.</param>
internal sealed record TablesCompared(ReplicaId Peer, bool IsComplete)
    : INoSerializationVerificationNeeded, ICatchUpMessage;

/// <summary>Another role → learner: fetch these objects from the peer, which has them up to these places.</summary>
/// <param name="IsWaitedFor">Whether to ask immediately. If false, the slots may still be in transit.</param>
internal sealed record Missing(ReplicaId Peer, IReadOnlyList<Place> Places, bool IsWaitedFor)
    : INoSerializationVerificationNeeded, ICatchUpMessage;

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
    : INoSerializationVerificationNeeded, ICatchUpMessage
{
    /// <summary>Whether the owners do not know of the votes, so that only this replica's phase 1 finds them.</summary>
    public bool AreOverlooked { get; init; }

    /// <summary>Whether the votes were found at a start, so that no replica has failed to settle them yet.</summary>
    public bool AreRecovered { get; init; }
}

/// <summary>A snapshot request: asks another learner for the states of the objects in which it is ahead.</summary>
/// <param name="Places">The objects, each with the sender's last executed slot. The ballots are not used.</param>
internal sealed record StateRequest(ReplicaId From, IReadOnlyList<Place> Places) : IWireMessage, ICatchUpMessage
{
    public int SizeHint => 24 + WPaxosWire.SizeOf(Places);
}

/// <summary>A snapshot of one object and its sessions. The place has its last slot and that slot's ballot.</summary>
internal sealed record ObjectState(ReplicaId From, Place Place, ReadOnlyMemory<byte> State)
    : IOmittableMessage, ICatchUpMessage
{
    public int SizeHint => 64 + Place.Object.Length + State.Length;

    /// <summary>A replica may request many states before it knows their sizes. It asks again for the rest.</summary>
    TimeSpan IOmittableMessage.MaxWait => TimeSpan.FromSeconds(2);

    bool IOmittableMessage.MayBeOvertaken => true;
}

/// <summary>The header or the rest of an <see cref="ObjectState"/> that is too large for one message.</summary>
internal sealed record StatePart(ReplicaId From, Place Place, bool IsHeader, ReadOnlyMemory<byte> Bytes)
    : IWireMessage, ICatchUpMessage
{
    public int SizeHint => 48 + Place.Object.Length + Bytes.Length;
}

/// <summary>
/// An anti-entropy request: asks another learner for the entries in one hash bucket of its table of objects, or for the
/// digests of all buckets if <paramref name="Bucket"/> is -1.
/// </summary>
/// <param name="After">The entries begin after this object, or at the bucket's start if it is empty.</param>
internal sealed record TableRequest(ReplicaId From, int Bucket, ObjectKey After) : IWireMessage, ICatchUpMessage
{
    public int SizeHint => 32 + After.Length;
}

/// <summary>The digests of all buckets of the table of objects, in their order.</summary>
internal sealed record TableDigests(ReplicaId From, IReadOnlyList<ulong> Buckets) : IWireMessage, ICatchUpMessage
{
    public int SizeHint => 24 + (8 * Buckets.Count);
}

/// <summary>A page of a bucket: its objects in ascending order, each with its last executed place.</summary>
internal sealed record TableEntries(ReplicaId From, int Bucket, bool IsLast, IReadOnlyList<Place> Places)
    : IWireMessage, ICatchUpMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Places);
}

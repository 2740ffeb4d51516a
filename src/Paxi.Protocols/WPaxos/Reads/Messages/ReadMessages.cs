using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// Linearizable reads. One round confirms the reads of many objects at once.
//
//   Owner      Router (parent)         Acceptors of Q2          Learner
//     | ------->   | Confirm (round) ----> |                       |
//     |            | <-- Confirmed (round) |   nothing is written  |
//     |            | a quorum: the reads ------------------------> |  answers from its state
//
// A read changes nothing, so it needs no slot. It is enough that the owner still owned the object when the read
// arrived. After that arrival, each acceptor of a Q2 quorum confirms that it has promised no higher ballot for the
// object. Any later owner needs a promise from one of them, given after the confirmation. So when the read arrived, no
// other replica had decided anything unknown to this owner. What phase 1 found is decided and executed before the first
// read. An owner with a lease skips this round for reads in the mode "leader" (LeaseMessages.cs). A replica that is
// nearer to a Q1 quorum than to the owner reads without the owner (QuorumReads.cs).

/// <summary>A message about reads or leases, which a role passes to its part in them.</summary>
internal interface IReadMessage;

/// <summary>
/// A leadership check for reads, like Raft's ReadIndex: asks an acceptor whether it has promised a higher ballot for
/// any of these objects. Nothing is stored.
/// </summary>
/// <param name="Round">The sequence number, from the same counter as in <see cref="Accepts"/>.</param>
/// <param name="Places">
/// Each read's object, the ballot of its owner, and the slot before which it reads. The zero ballot asks whether
/// nothing is known from that slot on (<c>QuorumReads</c>), and with slot 1 whether the object is absent.
/// </param>
internal sealed record Confirm(ReplicaId From, ulong Start, long Round, IReadOnlyList<Place> Places)
    : IWireMessage, IReadMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Places);
}

/// <summary>The answer to a <see cref="Confirm"/>. It confirms all reads except the refused ones.</summary>
internal sealed record Confirmed(ReplicaId From, ulong Start, long Round, IReadOnlyList<Refused> Refused)
    : IWireMessage, IReadMessage
{
    /// <summary>
    /// The index and the floor of each absent object in a promised range (RangeMessages.cs); none below level 8.
    /// </summary>
    internal IReadOnlyList<(int Index, Ballot Floor)> InRanges { get; init; } = [];

    public int SizeHint => 32 + WPaxosWire.SizeOf(Refused) + (12 * InRanges.Count);
}

/// <summary>Owner → router: answer these reads, if the acceptors confirm that nobody has a higher ballot.</summary>
/// <param name="Place">
/// The ballot in which this replica owns the object, and the slot after the last decided one.
/// </param>
/// <param name="HasNewSlot">Whether a slot after those that phase 1 found is decided in that ballot.</param>
internal sealed record OfferRead(Place Place, OwnedRequest Request, bool HasNewSlot)
    : INoSerializationVerificationNeeded, IReadMessage;

/// <summary>
/// Router → learner: answer the reads. The acceptors have confirmed that the state executed here up to these places is
/// the latest.
/// </summary>
/// <param name="Places">
/// The places of the reads' objects. All earlier slots are decided, and were sent before this message.
/// </param>
internal sealed record ReadsConfirmed(IReadOnlyList<Place> Places, Batch Reads, ReadMode Mode = ReadMode.Log)
    : INoSerializationVerificationNeeded, IReadMessage;

/// <summary>Router → learner: how far are the objects of these reads executed?</summary>
internal sealed record ExecutedQuery(IReadOnlyList<(ObjectKey Object, OwnedRequest Request)> Reads)
    : INoSerializationVerificationNeeded, IReadMessage;

/// <summary>Learner → router: the answer to an <see cref="ExecutedQuery"/>.</summary>
/// <param name="Objects">For each read, the last executed slot, and whether that ties the object.</param>
internal sealed record ExecutedKnown(
    IReadOnlyList<(ObjectKey Object, OwnedRequest Request)> Reads, IReadOnlyList<(long Slot, bool IsTied)> Objects)
    : INoSerializationVerificationNeeded, IReadMessage;

/// <summary>Sync → router: the local acceptor has a row for each object written before the last epoch.</summary>
internal sealed record OlderObjectsKnown : INoSerializationVerificationNeeded, IReadMessage
{
    public static readonly OlderObjectsKnown Instance = new();
}

/// <summary>Acceptor → router: another replica reads these objects, whose highest ballots are this replica's.</summary>
internal sealed record ReadByQuorum(ReplicaId Reader, IReadOnlyList<(ObjectKey Object, Ballot Ballot)> Objects)
    : INoSerializationVerificationNeeded, IMoveMessage;

/// <summary>
/// Acceptor → learner: continue this scan. A vote is deleted only after its slot is executed, so asking the roles in
/// this order misses no write.
/// </summary>
/// <param name="LastVotes">The highest slot with a vote, for each object in the range that has votes.</param>
internal sealed record ScanStates(KeysQuery Query, IReadOnlyList<(ObjectKey Object, long Slot)> LastVotes)
    : INoSerializationVerificationNeeded, IReadMessage
{
    /// <summary>For a backup, how many <see cref="Accepts"/> the acceptor has received from each replica.</summary>
    public KeyValuePair<ReplicaId, long>[] Proposers { get; init; } = [];

    /// <summary>The frozen keys, in any range, whose values a sweep may already have deleted.</summary>
    public IReadOnlyCollection<ObjectKey> BeingDeleted { get; init; } = [];
}

using System.Buffers.Binary;
using System.Security.Cryptography;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.HPaxos;

// HPaxos: Fast Paxos [1] over one log, with the quorums of [2].
//
// A ballot begins as one of Multi-Paxos does, and with its messages: a majority promises it for all slots, and its
// owner, the coordinator, proposes again what they had voted for. Then the coordinator opens it: from a slot on it
// proposes nothing, and every replica may offer a batch for the next slot that it has heard nothing of. A replica
// votes for the first offer that it gets for a slot, and tells all. Equal votes of a fast quorum decide.
//
//   Client     Any replica             The others
//     | ---------> | Offer --------------> |
//     |          (sync)                  (sync)
//     |            | <------ Voted ------> |     all to all
//     | <--------- | a fast quorum: each executes
//
// The coordinator only watches. When it sees two offers for a slot, a slot that stays undecided, or too few replicas
// for a fast quorum, it begins its next ballot. That ends the voting on offers, and majorities decide.
//
//   Replica A              Coordinator              Replica B
//     | Offer (s, x) --------> | <-------- Offer (s, y) |
//     | <------------------ Prepare ------------------> |
//     | Promise (s: x) ------> | <------ Promise (s: y) |     and each passes on what it had offered
//     | <--------------- Accept (s, x) ---------------> |     y takes a later slot
//     | Accepted ------------> | <------------ Accepted |
//     | <------------------- Open --------------------> |     when requests have stopped to meet
//
// Which batch a slot must keep: a majority q and a fast quorum f of n replicas have q + 2f > 2n. So a batch that a
// fast quorum voted for has at least q + f - n votes among the promises, and all others together at most n - f, which
// is less. The most frequent batch of the highest ballot is therefore always right.
//
// Until the ballot is opened all requests go to the coordinator, which takes them as they come: who lost a slot does
// not race for another. A batch may so stand in two slots; the session table makes one effect of it.
//
// [1] Lamport: Fast Paxos. Distributed Computing 19(2), 2006.
// [2] Howard, Charapko, Mortier: Fast Flexible Paxos: Relaxing Quorum Intersection for Fast Paxos. ICDCN 2021.

/// <summary>Coordinator → all, and again with each heartbeat: anybody may offer. The "any" of Fast Paxos.</summary>
/// <param name="FirstSlot">Slots below are the coordinator's, and decided by majorities.</param>
/// <param name="Decided">Every slot up to this one is decided.</param>
public sealed record Open(ReplicaId From, Ballot Ballot, long FirstSlot, long Decided) : IWireMessage;

/// <summary>Any replica → all: vote for this batch in an open slot, unless you have voted there.</summary>
public sealed record Offer(ReplicaId From, Ballot Ballot, long Slot, Batch Batch) : IWireMessage
{
    public int SizeHint => 40 + Batch.Payload.Length;
}

/// <summary>Any replica → all: its vote for an offer is durable.</summary>
public sealed record Voted(ReplicaId From, Ballot Ballot, long Slot, BatchDigest For) : IWireMessage;

/// <summary>
/// The answer to an <see cref="Open"/> of a replica that has voted above what is decided: the coordinator may have
/// heard nothing of that slot.
/// </summary>
public sealed record Unsettled(ReplicaId From, Ballot Ballot, long Slot) : IWireMessage;

/// <summary>
/// Names a batch by 128 bits of its SHA-256. Its proposer would not do for a name: an offer leaves before it is on the
/// disk, so after a restart the same replica may offer another batch for the slot.
/// </summary>
public readonly record struct BatchDigest(ulong High, ulong Low) : IFormattable
{
    internal static BatchDigest Of(Batch batch)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(batch.Payload.Span, hash);
        return new(BinaryPrimitives.ReadUInt64BigEndian(hash), BinaryPrimitives.ReadUInt64BigEndian(hash[8..]));
    }

    /// <summary>Its first four hexadecimal digits.</summary>
    public override string ToString() => $"#{High >> 48:x4}";

    string IFormattable.ToString(string? format, IFormatProvider? formatProvider) => ToString();
}

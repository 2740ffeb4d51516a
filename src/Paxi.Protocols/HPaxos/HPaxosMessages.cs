using System.Buffers.Binary;
using System.Security.Cryptography;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.HPaxos;

// HPaxos: Fast Paxos [1] over one log, with the quorums of [2].
//
// A ballot begins as in Multi-Paxos, with the same messages: a majority promises it for all slots, and its owner, the
// coordinator, proposes their votes again. The coordinator then "opens" the ballot, which starts a fast round. It stops
// proposing, and any replica may "offer" a batch for the next slot that it believes to be free. A replica votes for the
// first offer that it receives for a slot, and broadcasts its vote. Equal votes of a fast quorum decide.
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
//     | <------------------- Open --------------------> |     when the contention has ended
//
// Recovery. With n replicas, a majority q and a fast quorum f satisfy q + 2f > 2n. A batch that a fast quorum voted for
// has at least q + f - n votes among the promises. All other batches together have at most n - f, which is less. So it
// is always safe to propose the most frequent batch of the highest ballot.
//
// Until the ballot is open, the coordinator orders all requests as they arrive, so a batch that lost a slot does not
// compete for another. A batch may then be decided in two slots, but the session table executes it only once.
//
// [1] Lamport: Fast Paxos. Distributed Computing 19(2), 2006.
// [2] Howard, Charapko, Mortier: Fast Flexible Paxos: Relaxing Quorum Intersection for Fast Paxos. ICDCN 2021.

/// <summary>Coordinator → all, repeated with each heartbeat: opens a fast round ("any" in Fast Paxos).</summary>
/// <param name="FirstSlot">The first open slot. The coordinator proposes earlier ones to majorities.</param>
/// <param name="Decided">Every slot up to this one is decided.</param>
internal sealed record Open(ReplicaId From, Ballot Ballot, long FirstSlot, long Decided) : IWireMessage;

/// <summary>Any replica → all: vote for this batch in an open slot, unless you have voted there.</summary>
internal sealed record Offer(ReplicaId From, Ballot Ballot, long Slot, Batch Batch) : IWireMessage
{
    public int SizeHint => 40 + Batch.Payload.Length;
}

/// <summary>Any replica → all: its vote for an offer is durable.</summary>
internal sealed record Voted(ReplicaId From, Ballot Ballot, long Slot, BatchDigest For) : IWireMessage;

/// <summary>
/// Answers an <see cref="Open"/> if the sender has voted in an undecided slot, of which the coordinator may have heard
/// nothing.
/// </summary>
internal sealed record Unsettled(ReplicaId From, Ballot Ballot, long Slot) : IWireMessage;

/// <summary>
/// Identifies a batch by 128 bits of its SHA-256. The proposer's ID would not suffice: an offer is sent before it is
/// durable, so after a restart the same replica may offer another batch for the slot.
/// </summary>
internal readonly record struct BatchDigest(ulong High, ulong Low) : IFormattable
{
    internal static BatchDigest Of(Batch batch)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(batch.Payload.Span, hash);
        return new(BinaryPrimitives.ReadUInt64BigEndian(hash), BinaryPrimitives.ReadUInt64BigEndian(hash[8..]));
    }

    /// <summary>The digest's first four hexadecimal digits.</summary>
    public override string ToString() => $"#{High >> 48:x4}";

    string IFormattable.ToString(string? format, IFormatProvider? formatProvider) => ToString();
}

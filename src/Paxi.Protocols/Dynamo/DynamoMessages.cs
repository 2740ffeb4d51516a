using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Dynamo;

// Dynamo [1] has no log and no leader. The ring gives each object a preference list of all voters, of which the first N
// are its owners. Replicas exchange and merge their versions of an object (Versions.cs). Merging is idempotent and
// commutative, so owners that keep exchanging converge. Reads are not linearizable.
//
//   Client       Coordinator            Owners; the next node of the list is a "stand-in" for a silent one
//     | write -----> | Store ------------> |
//     |              |                     | merge, sync
//     | <------ done | <----------- Stored |    W of them
//     |              |                     |
//     | read ------> | Fetch ------------> |
//     | <----- value | <---------- Fetched |    R of them, merged
//     |              | Store ------------> |    read repair: when the rest have answered, to owners that lack something
//
// A plain write replaces every version with an earlier timestamp, and any replica can coordinate it. A write with a
// context (the version vector of an earlier read) replaces only the versions that its client has read [2]. A vector
// entry (writer, time) covers all versions of that writer up to that time, so a writer must have all its earlier
// versions of the object. Such a write is therefore forwarded to an owner, which stores it before it replicates it, and
// a writer ID is used only as long as the object's row exists at that owner.
//
// In the background, a replica "pushes" partitions to a peer. When a push is complete, the peer has stored everything
// that the sender had in those partitions when it began.
//
//   Replica                     Another
//     | Compare -----------------> |    nodes of the Merkle trees, from the roots down
//     | <------------------- Lacks |
//     | Offer -------------------> |    the objects below those that differ, by their digests
//     | <------------------- Lacks |
//     | Transfer ----------------> | merge, sync
//     | <------------------- Lacks |    nothing
//
// Anti-entropy: an owner pushes to each other owner in turn.
// Hinted handoff: a row that a replica holds but does not own is a hint. It is dropped after a push to every owner.
// Membership changes: in a joint epoch, reads and writes need R and W answers on both the old and the new ring, and
// each old voter pushes all its rows to the new ring. A new voter is synced when all reachable old voters, and at least
// a majority, have done so. Rows that a replica no longer owns become hints, even if it has lost its vote.
//
// The differences from [1]:
//
//   - Versions use dotted version vectors, so two clients of one coordinator do not overwrite each other.
//   - A plain write needs no vector, so it does not go through an owner, which saves a hop and a sync.
//   - A hint is for all owners, and is stored with the other rows, so hand-off and moving keys use one mechanism.
//   - Reads ask stand-ins only if fewer than R owners answer, so an empty stand-in cannot answer ahead of an owner.
//   - Membership uses agreed epochs instead of gossip, so replicas that communicate have the same ring.
//
// [1] DeCandia et al.: Dynamo: Amazon's Highly Available Key-value Store. SOSP 2007, section 4.
// [2] Preguiça et al.: Dotted Version Vectors: Logical Clocks for Optimistic Replication. 2010.

internal abstract record DynamoMessage(ReplicaId From) : IWireMessage
{
    public virtual int SizeHint => 32;
}

/// <summary>The part of a message that concerns one object.</summary>
/// <param name="Request">The coordinator's request number, which the reply repeats; null for no reply.</param>
/// <param name="Digest">In a query, the hash of the sender's versions.</param>
/// <param name="Versions">Null in a query, and in the reply of a node whose digest is equal.</param>
internal readonly record struct Entry(long? Request, ObjectKey Object, Digest? Digest, Versions? Versions)
{
    public int Size => 24 + Object.Length + (Versions?.Size ?? 0);
}

internal abstract record EntriesMessage(ReplicaId From, IReadOnlyList<Entry> Entries) : DynamoMessage(From)
{
    public override int SizeHint { get; } = 32 + Entries.Sum(static entry => entry.Size);
}

/// <summary>Asks the receiver to merge these versions with its own.</summary>
internal sealed record Store(ReplicaId From, IReadOnlyList<Entry> Entries) : EntriesMessage(From, Entries);

/// <summary>Confirms that these requests are durable. A stand-in omits those for which it has no room.</summary>
internal sealed record Stored(ReplicaId From, IReadOnlyList<long> Requests) : DynamoMessage(From)
{
    public override int SizeHint => 32 + (9 * Requests.Count);
}

/// <summary>Requests the receiver's versions of these objects.</summary>
internal sealed record Fetch(ReplicaId From, IReadOnlyList<Entry> Entries) : EntriesMessage(From, Entries);

/// <summary>Answers a <see cref="Fetch"/> with the durable versions.</summary>
internal sealed record Fetched(ReplicaId From, IReadOnlyList<Entry> Entries) : EntriesMessage(From, Entries);

/// <summary>A node of the <see cref="MerkleTrees"/>, and the digest of its subtree.</summary>
internal readonly record struct Branch(int Node, Digest Digest);

/// <summary>Asks which of these Merkle tree nodes differ at the receiver.</summary>
internal sealed record Compare(ReplicaId From, long Round, IReadOnlyList<Branch> Branches) : DynamoMessage(From)
{
    public override int SizeHint => 32 + (12 * Branches.Count);
}

/// <summary>Asks which of these objects differ at the receiver.</summary>
internal sealed record Offer(ReplicaId From, long Round, IReadOnlyList<Entry> Entries) : EntriesMessage(From, Entries);

/// <summary>Sends versions to merge, like <see cref="Store"/>, as the last step of a push.</summary>
internal sealed record Transfer(ReplicaId From, long Round, IReadOnlyList<Entry> Entries)
    : EntriesMessage(From, Entries);

/// <summary>The zero-based indexes of the request's items that differ, or for which there was no room.</summary>
internal sealed record Lacks(ReplicaId From, long Round, IReadOnlyList<long> Places) : DynamoMessage(From)
{
    public override int SizeHint => 32 + (3 * Places.Count);
}

/// <summary>Checks whether a member from which a reply is expected is alive.</summary>
internal sealed record Ping(ReplicaId From) : DynamoMessage(From);

/// <param name="HasHandedOver">In a joint epoch, whether the sender has pushed its data to the new ring.</param>
internal sealed record Pong(ReplicaId From, bool HasHandedOver) : DynamoMessage(From);

/// <summary>A hash of versions; 0 for none.</summary>
internal readonly record struct Digest(ulong Bits) : IFormattable
{
    public string ToString(string? format, IFormatProvider? formatProvider) => $"{Bits >> 48:x4}";
}

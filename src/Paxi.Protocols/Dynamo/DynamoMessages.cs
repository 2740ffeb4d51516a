using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Dynamo;

// Dynamo [1]: nothing is ordered and nobody leads. The ring gives each object a preference list of all voters; the
// first N are its owners. Replicas exchange all that they know of an object (Versions) and merge it. A merge may be
// repeated and reordered, so owners that go on exchanging come to hold the same. Reads are not linearizable.
//
//   Client       Coordinator            Owners; for each silent one the next of the list, a stand-in
//     | write -----> | Store ------------> |
//     |              |                     | merge, sync
//     | <------ done | <----------- Stored |    W of them
//     |              |                     |
//     | read ------> | Fetch ------------> |
//     | <----- value | <---------- Fetched |    R of them, merged
//     |              | Store ------------> |    read repair: when the rest have answered, to owners that lack something
//
// A plain write replaces every version of an earlier time, and whoever is asked coordinates it. A write with a context
// replaces what its client had read, and no more [2]. An entry (writer, time) of a vector stands for all versions of
// that writer up to the time, so a writer must have all its earlier versions of the object. Therefore such a write is
// passed to an owner, is on that one's disk before anybody hears of it, and the writer's name lives and dies with the
// object's row there.
//
// In the background a replica pushes partitions to another. When a push has ended, the other has on disk all that the
// one had of them at its beginning.
//
//   Replica                     Another
//     | Compare -----------------> |    nodes of the Merkle trees, from the roots down
//     | <------------------- Lacks |
//     | Offer -------------------> |    the objects below those that differ, by their digests
//     | <------------------- Lacks |
//     | Transfer ----------------> | merge, sync
//     | <------------------- Lacks |    nothing
//
//   Anti-entropy: an owner pushes to each other owner in turn.
//   Hinted hand-off: what a replica holds and does not own is a hint. It is dropped when all owners have had it pushed.
//   Members: in a joint epoch reads and writes need R and W on the old ring and on the new one, and each old voter
//     pushes all that it holds to the new ring. A new voter is synced when all old ones that answer, a majority at
//     least, have done so. What a replica no longer owns afterwards is a hint, also where it has no vote any more.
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

/// <summary>What a message says of one object.</summary>
/// <param name="Request">The coordinator's number, which the answer brings back; null where none is wanted.</param>
/// <param name="Digest">Of what the sender has, in a question.</param>
/// <param name="Versions">Null in a question, and in an answer of somebody who has the same.</param>
internal readonly record struct Entry(long? Request, ObjectKey Object, Digest? Digest, Versions? Versions)
{
    public int Size => 24 + Object.Length + (Versions?.Size ?? 0);
}

internal abstract record EntriesMessage(ReplicaId From, IReadOnlyList<Entry> Entries) : DynamoMessage(From)
{
    public override int SizeHint { get; } = 32 + Entries.Sum(static entry => entry.Size);
}

/// <summary>Merge these with what you have.</summary>
internal sealed record Store(ReplicaId From, IReadOnlyList<Entry> Entries) : EntriesMessage(From, Entries);

/// <summary>These are on the disk. A stand-in leaves out those that it has no room for.</summary>
internal sealed record Stored(ReplicaId From, IReadOnlyList<long> Requests) : DynamoMessage(From)
{
    public override int SizeHint => 32 + (9 * Requests.Count);
}

/// <summary>What do you have of these?</summary>
internal sealed record Fetch(ReplicaId From, IReadOnlyList<Entry> Entries) : EntriesMessage(From, Entries);

/// <summary>What is on the disk.</summary>
internal sealed record Fetched(ReplicaId From, IReadOnlyList<Entry> Entries) : EntriesMessage(From, Entries);

/// <summary>A node of a <see cref="MerkleTrees"/>, and the digest of all below it.</summary>
internal readonly record struct Branch(int Node, Digest Digest);

/// <summary>Which of these nodes differ from yours?</summary>
internal sealed record Compare(ReplicaId From, long Round, IReadOnlyList<Branch> Branches) : DynamoMessage(From)
{
    public override int SizeHint => 32 + (12 * Branches.Count);
}

/// <summary>Which of these objects differ from yours?</summary>
internal sealed record Offer(ReplicaId From, long Round, IReadOnlyList<Entry> Entries) : EntriesMessage(From, Entries);

/// <summary>As <see cref="Store"/>, in a push.</summary>
internal sealed record Transfer(ReplicaId From, long Round, IReadOnlyList<Entry> Entries)
    : EntriesMessage(From, Entries);

/// <summary>Those of the question, counted from 0, that differ on the disk; or for which there was no room.</summary>
internal sealed record Lacks(ReplicaId From, long Round, IReadOnlyList<long> Places) : DynamoMessage(From)
{
    public override int SizeHint => 32 + (3 * Places.Count);
}

/// <summary>To a member that owes an answer: are you there?</summary>
internal sealed record Ping(ReplicaId From) : DynamoMessage(From);

/// <param name="HasHandedOver">In a joint epoch: the new ring has what the sender held when that began.</param>
internal sealed record Pong(ReplicaId From, bool HasHandedOver) : DynamoMessage(From);

/// <summary>A hash of versions; 0 for none.</summary>
internal readonly record struct Digest(ulong Bits) : IFormattable
{
    public string ToString(string? format, IFormatProvider? formatProvider) => $"{Bits >> 48:x4}";
}

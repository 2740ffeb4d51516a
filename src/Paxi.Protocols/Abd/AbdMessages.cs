using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Abd;

// ABD: atomic registers [1] with multiple writers [2]. Each object is a register that any replica can read and write.
// There is no log and no leader, and the highest version of an object wins.
//
//   Client        Any replica              All replicas, including itself
//     | write ------> | Ask ----------------> |
//     |               | <------------- Answer |    a phase-1 quorum: the write's version is greater than all of theirs
//     | <--- Continue |                       |    the client includes this version in every further attempt
//     | again ------> | Store --------------> |
//     |               |                       | sync
//     |               | <------------- Stored |    a phase-2 quorum
//     | <------- done |                       |
//     |               |                       |
//     | read -------> | Ask ----------------> |
//     |               | <------------- Answer |    a phase-1 quorum: the greatest version counts
//     | <------- done |                       |    if a phase-2 quorum has that version
//
// Otherwise a read first writes the version back, so that no later read finds an older one. A write that is retried at
// another replica keeps its version, and storing a version is idempotent.
//
// Generations. A deletion leaves a tombstone, which may be removed only when no older version of the object can still
// be stored. Clocks cannot establish that, so the replicas advance a durable counter together, the generation. It
// starts at 1 and never falls; a replica that has not started voting has 0.
//   G1. The upper half of a version number is the generation in which it was chosen. A replica that stores the version
//       is in that generation or a later one.
//   G2. A Store carries the generation in which a write chose its version, or in which a read found it. A replica that
//       is more than one generation ahead refuses it. The outcome of a write is then unknown, and a read restarts.
// The replica whose timer fires first removes the tombstones:
//
//   One replica              All members
//     | Store ----------------> |    its tombstones; all must answer. Let g be the highest generation reported
//     | Ask (generation g + 1)  |    a while later; all must answer
//     | Ask (generation g + 2)  |    a while later; all must answer
//     | Forget ---------------> |    exactly these versions
//
// Let d be such a tombstone, and w an older version of the same object.
//   1. No replica stores w after it has removed d. If w comes from a write, its generation is at most that of d, which
//      is at most g by G1. If it comes from a read, the read found it at a member that did not have d yet, and so in
//      generation g at most. All members have reached g + 2, so they refuse w by G2.
//   2. A later write is newer than d even if its quorum has removed d, because its generation is at least g + 2.
//   3. A read may ask one member before it stores d, and another after it has removed d. The read returns w only if a
//      phase-2 quorum had w, as usual, or after it has written w back, which all members refuse.
//
// Membership changes. A non-voter holds no registers, because the voters may have removed their tombstones. In a joint
// epoch, each new voter starts in the generation of an old voter, lists the objects of a phase-1 quorum of the old
// voters, and reads each one. Such a read leaves its version on a phase-2 quorum of the new voters and on the reader,
// which is then synced. No tombstone is removed during a joint epoch.
//
// Restarts and duplicates. A replica reports only what is on its disk, so a majority has on disk whatever a client was
// told. Round numbers are never reused, and each member counts once. A read skips its write if a majority has the
// version, because every later majority overlaps with that one.
//
// [1] Attiya, Bar-Noy, Dolev: Sharing Memory Robustly in Message-Passing Systems. JACM 42(1), 1995, section 4.
// [2] Lynch, Shvartsman: Robust Emulation of Shared Memory Using Dynamic Quorum-Acknowledged Broadcasts. FTCS 1997,
//     section 4.

/// <summary>The fields that all ABD messages share.</summary>
/// <param name="Round">The requester's round number, which the reply repeats.</param>
/// <param name="Generation">The sender's generation, except in a <see cref="Store"/>.</param>
/// <param name="Registers">The registers concerned, without commands if only keys or versions matter.</param>
internal abstract record AbdMessage(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : IWireMessage
{
    public int SizeHint { get; } = 32 + Registers.Sum(static register => register.Size);
}

/// <summary>
/// The query phase: requests these registers, and gives the sender's versions of them. A receiver in an earlier
/// generation advances before it answers.
/// </summary>
internal sealed record Ask(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>
/// The durable registers, in the order of the query. A command is omitted if the requester's version is at least as
/// high, or if the answer is full.
/// </summary>
internal sealed record Answer(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>The propagation phase: the receiver stores each register unless it has a higher version.</summary>
/// <param name="Generation">The earliest generation in which one of the versions was chosen or read.</param>
internal sealed record Store(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>
/// Confirms that the versions of a <see cref="Store"/>, or higher ones, are durable. If the sender is more than one
/// generation ahead of that request, this is a refusal instead, and nothing was stored.
/// </summary>
internal sealed record Stored(ReplicaId From, long Round, long Generation) : AbdMessage(From, Round, Generation, []);

/// <summary>Tells all members to remove these tombstones.</summary>
internal sealed record Forget(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>Requests the keys after the given one, or the first keys if none is given, to catch up.</summary>
internal sealed record List(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>The next page of keys, in ascending order. It is empty if there are no more.</summary>
internal sealed record Listed(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>A version of an object, with the command that overwrote the whole object.</summary>
/// <param name="Version">Zero for an object that was never written.</param>
/// <param name="Command">Empty if the object was deleted or never written; null if a message omits it.</param>
internal readonly record struct Register(ObjectKey Object, RegisterVersion Version, ReadOnlyMemory<byte>? Command)
{
    /// <summary>Whether this is a tombstone.</summary>
    public bool IsDeleted => Version.Number > 0 && Command is { IsEmpty: true };

    /// <summary>The approximate size in bytes.</summary>
    public int Size => 28 + Object.Length + Command.GetValueOrDefault().Length;
}

// Between the roles of a replica.

/// <summary>Sync → registers: this new voter discards its old registers, and starts in this generation.</summary>
internal sealed record Admit(long Generation) : INoSerializationVerificationNeeded;

/// <summary>Sync → registers: copy these objects here and to a quorum, and reply <see cref="Refreshed"/>.</summary>
internal sealed record Refresh(IReadOnlyList<Register> Objects) : INoSerializationVerificationNeeded;

/// <summary>Registers → sync: all objects of the <see cref="Refresh"/> were read.</summary>
internal sealed record Refreshed : INoSerializationVerificationNeeded
{
    public static readonly Refreshed Instance = new();
}

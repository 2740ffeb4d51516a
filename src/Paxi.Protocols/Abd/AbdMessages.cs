using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Abd;

// Atomic registers that any replica reads and writes [1], with many writers [2]. Each object is a register of its own; nothing is ordered, and nobody leads. Of two versions the greater one counts.
//
//   Client        Any replica              All replicas, itself among them
//     | write ------> | Ask ----------------> |
//     |               | <------------- Answer |    a phase-1 quorum: the write's version is greater than all of theirs
//     | <--- Continue |                       |    the client has the version now, and sends it along from here on
//     | again ------> | Store --------------> |
//     |               |                       | sync
//     |               | <------------- Stored |    a phase-2 quorum
//     | <------- done |                       |
//     |               |                       |
//     | read -------> | Ask ----------------> |
//     |               | <------------- Answer |    a phase-1 quorum: the greatest version counts
//     | <------- done |                       |    at once, when a phase-2 quorum has it; else it is stored first, so that no later read finds less
//
// A write that its client repeats at another replica brings its version along, so it is the same write; and storing a version twice is storing it once.
//
// Generations. A deleted object leaves a version without a command, which may go when no earlier version of the object can come any more. Clocks do not tell that; a number does that all replicas move on together.
// Each has it on disk, from 1 on, and it never falls; 0 is that of a replica that has not begun.
//   G1. The upper half of a version's number is the generation in which it was chosen, and who stores it is in that generation or a later one.
//   G2. A Store says of which generation its versions are: where a write's was chosen, where a read's was found. Who is more than one generation further refuses it. Then the client of a write learns that its outcome is unknown, and
//       a read begins anew.
// One replica, whichever comes first, forgets what was deleted:
//
//   One replica              All members
//     | Store ----------------> |    its deleted versions; all must answer. Let g be the greatest generation that they tell
//     | Ask (generation g + 1)  |    a while later; all must answer
//     | Ask (generation g + 2)  |    a while later; all must answer
//     | Forget ---------------> |    exactly these versions
//
// Let d be such a version, and w an earlier one of the same object.
//   1. Nobody who has forgotten d takes w again. A write chose w in a generation not above that of d (the order of the numbers), which is g at most (G1); a read that found w at a member found it there before that member had d, so in
//      generation g at most. All members are in g + 2.
//   2. What is written afterwards is greater than d, though some have forgotten it and others have not: its number begins with g + 2.
//   3. A read may have asked one member before it had d, and another one after it had forgotten it. It answers by w only when a phase-2 quorum had w, as ever, or when it has stored w, which all refuse.
//
// Members. A replica without a vote holds nothing: what it has is perhaps forgotten elsewhere. In a joint epoch each new voter takes the generation of one that has voted before, in which it begins, and then lists the objects of a phase-1 quorum of
// the voters before and reads every one of them. A read in a joint epoch leaves the version that it finds with a phase-2 quorum of the new voters, and the replica that asks has it too: then it is synced. Nothing is forgotten meanwhile.
//
// Restarts and duplicates. A replica reports only what is on its disk, so a majority has on disk whatever a client was
// told. Round numbers are never reused, and each member counts once. A read skips its write if a majority has the
// version, because every later majority overlaps with that one.
//
// [1] Attiya, Bar-Noy and Dolev: Sharing Memory Robustly in Message-Passing Systems. Journal of the ACM 42(1), 1995, section 4.
// [2] Lynch and Shvartsman: Robust Emulation of Shared Memory Using Dynamic Quorum-Acknowledged Broadcasts. FTCS 1997, section 4.

/// <summary>Every message has this form.</summary>
/// <param name="Round">Of the one who asks; the answer brings it back.</param>
/// <param name="Generation">In which the sender is, where nothing else is said.</param>
/// <param name="Registers">What it is about; without a command where only the object or its version matters.</param>
public abstract record AbdMessage(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : IWireMessage
{
    public int SizeHint { get; } = 32 + Registers.Sum(static register => register.Size);
}

/// <summary>To all: what do you have of these objects? With the versions that the sender has. Who is in an earlier generation moves on before it answers.</summary>
public sealed record Ask(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>What is on the disk, in the order of the question. A command is left out where the asker has as late a version, and where the answer was full.</summary>
public sealed record Answer(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>To all: keep these, unless you have later ones.</summary>
/// <param name="Generation">The earliest in which one of them was chosen or found.</param>
public sealed record Store(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>All of them, or later ones, are on the disk; or none was taken, because the sender is more than one generation further than they are.</summary>
public sealed record Stored(ReplicaId From, long Round, long Generation) : AbdMessage(From, Round, Generation, []);

/// <summary>To all: nobody needs these deletions any more.</summary>
public sealed record Forget(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>A new voter to those that have voted before: which objects do you have behind this one? Without any for the first ones.</summary>
public sealed record List(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>The next ones, in the order of their names; none when there is none behind it.</summary>
public sealed record Listed(ReplicaId From, long Round, long Generation, IReadOnlyList<Register> Registers) : AbdMessage(From, Round, Generation, Registers);

/// <summary>A version of an object, and the command that wrote it, all of it.</summary>
/// <param name="Version">Zero for an object that was never written.</param>
/// <param name="Command">Empty when the object was deleted, or never written; null when it is not told.</param>
public readonly record struct Register(ObjectKey Object, RegisterVersion Version, ReadOnlyMemory<byte>? Command)
{
    /// <summary>Whether its version says that there is nothing.</summary>
    public bool IsDeleted => Version.Number > 0 && Command is { IsEmpty: true };

    /// <summary>About how many bytes it takes.</summary>
    public int Size => 28 + Object.Length + Command.GetValueOrDefault().Length;
}

// Between the roles of a replica.

/// <summary>Sync → registers: this new voter may begin, in this generation; what it has from before does not count.</summary>
internal sealed record Admit(long Generation) : INoSerializationVerificationNeeded;

/// <summary>Sync → registers: read these objects, so that this replica and a quorum have what is found; answered with <see cref="Refreshed"/>.</summary>
internal sealed record Refresh(IReadOnlyList<Register> Objects) : INoSerializationVerificationNeeded;

/// <summary>Registers → sync: all of them were read.</summary>
internal sealed record Refreshed : INoSerializationVerificationNeeded
{
    public static readonly Refreshed Instance = new();
}

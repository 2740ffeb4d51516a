using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace RegisterSample;

// The register: each object is a register of its own, and any replica serves. Nobody leads, and nothing is ordered: of
// two versions the greater one counts.
//
//   Client        Any replica              All replicas
//     | write ------> | Ask ----------------> |
//     |               | <------------- Answer |    a majority: the greatest version
//     | <--- Continue |                       |    the write's own version is greater than that
//     | again ------> | Store --------------> |
//     |               |                       | sync
//     |               | <------------- Stored |    a majority
//     | <------- done |                       |
//
// The client has the version, so whichever replica it asks next stores the same one: a write that is sent again is the
// same write. A read asks as well, and answers by the greatest version when a majority has that; else it stores it
// first, so that no later read can find less.

/// <summary>To all: which versions do you have?</summary>
public sealed record Ask(ReplicaId From, long Round, IReadOnlyList<ObjectKey> Objects) : IWireMessage;

/// <summary>What is on the disk, in the order of the question.</summary>
public sealed record Answer(ReplicaId From, long Round, IReadOnlyList<Register> Registers) : IWireMessage
{
    public int SizeHint => Register.SizeOf(Registers);
}

/// <summary>To all: keep these, unless you have later ones.</summary>
public sealed record Store(ReplicaId From, long Round, IReadOnlyList<Register> Registers) : IWireMessage
{
    public int SizeHint => Register.SizeOf(Registers);
}

/// <summary>All of them, or later ones, are on the disk.</summary>
public sealed record Stored(ReplicaId From, long Round) : IWireMessage;

/// <summary>A version of an object: the command that wrote all of it.</summary>
/// <param name="Write">Empty for an object that was never written.</param>
public readonly record struct Register(ObjectKey Object, RegisterVersion Version, ReadOnlyMemory<byte> Write)
{
    public static int SizeOf(IReadOnlyList<Register> registers) =>
        32 + registers.Sum(static register => 40 + register.Object.Length + register.Write.Length);

    public static Register Read(ref WireReader reader) => new(
        new ObjectKey(reader.Bytes().ToArray()),
        new RegisterVersion(reader.VarInt(), new UInt128(reader.UInt64(), reader.UInt64())),
        reader.Bytes().ToArray());

    public void WriteTo(WireWriter writer)
    {
        writer.Bytes(Object.Span);
        writer.VarInt(Version.Number);
        writer.UInt64((ulong)(Version.Writer >> 64));
        writer.UInt64((ulong)Version.Writer);
        writer.Bytes(Write.Span);
    }
}

using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.CustomStateMachines;

// Messages between replicas that run a custom state machine; none are sent with the key-value store. At startup and
// then at least once a second, each replica sends every voter its version, the version in use, and its latest hashes.
// Nothing is retransmitted, because the next heartbeat repeats everything.
//
//   Replica that starts           Voter
//     | MachineHeartbeat, asks ----> |     notes the version, compares the hashes with its own of the same points
//     | <---------- MachineHeartbeat |
//
// Safety does not depend on these messages. They only tell a gateway when to stamp a command (VersionStamp). How a
// replica handles a command depends on the stamp, which is in the log.

/// <summary>A position in the order of commands at which all replicas must have the same state.</summary>
/// <param name="IsObject">True for one object after a command; false for the whole state of a log.</param>
/// <param name="Name">The name of the log (empty if there is only one), or a prefix of the object's name.</param>
/// <param name="Number">The slot, how many instances were executed, or the command's sequence number.</param>
/// <param name="Digest">
/// A hash of what else identifies the position: the set of instances, or the command's session and the object's key.
/// </param>
internal readonly record struct HashPoint(bool IsObject, string Name, long Number, ulong Digest)
{
    /// <summary>A readable description of what is compared.</summary>
    public string Subject => this switch
    {
        { IsObject: true } => $"object '{Name}'",
        { Name.Length: 0 } => "the state",
        _ => $"the state of {Name}",
    };

    public override string ToString() => this switch
    {
        { IsObject: true } => Subject,
        { Digest: 0 } => $"{Subject} at slot {Number}",
        _ => $"{Subject} after {Number} instances",
    };
}

/// <summary>Gateway → <see cref="MachineActor"/>: ask the voters for heartbeats, and report each one.</summary>
internal sealed record RollCall : INoSerializationVerificationNeeded
{
    public static readonly RollCall Instance = new();

    /// <summary>How long the heartbeats are reported.</summary>
    public static readonly TimeSpan Duration = TimeSpan.FromSeconds(3);
}

/// <summary><see cref="MachineActor"/> → learner: these voters are a majority, and have another state.</summary>
internal sealed record Outvoted(ReplicaId[] Voters) : INoSerializationVerificationNeeded;

/// <summary>The hash of a replica's state at one position.</summary>
internal readonly record struct StateHash(HashPoint Point, ulong Hash);

/// <param name="Start">
/// Identifies this start of the sender, and invalidates the hashes sent under another value. Its upper half is
/// <see cref="ReportsMark"/> if the sender answers a <see cref="RefusalQuery"/>, because release
/// 1f541300 reads it there.
/// </param>
/// <param name="Version">The version of the sender's state machine.</param>
/// <param name="InUse">As <see cref="MachineMonitor.InUse"/>.</param>
/// <param name="Asks">Whether the sender wants an immediate heartbeat in reply.</param>
/// <param name="Hashes">The sender's latest hashes, oldest first.</param>
internal sealed record MachineHeartbeat(
    ReplicaId From, ulong Start, int Version, int InUse, bool Asks, IReadOnlyList<StateHash> Hashes)
    : IWireMessage
{
    /// <summary>"Refu" in ASCII.</summary>
    public const uint ReportsMark = 0x5265_6675;

    private const byte Tag = 6;

    /// <summary>Two 8-byte numbers, and at least one byte each for the flag, the name and the position.</summary>
    private const int MinHashBytes = 19;

    public bool Reports => Start >> 32 == ReportsMark;

    public int SizeHint => 64 + (Hashes.Count * 64);

    public static void Register(WireRegistry registry) => registry.Register(Tag, KernelRoles.Machine, Write, Read);

    private static void Write(MachineHeartbeat heartbeat, WireWriter writer)
    {
        writer.UInt64(heartbeat.Start);
        writer.VarInt(heartbeat.Version);
        writer.VarInt(heartbeat.InUse);
        writer.Bool(heartbeat.Asks);
        writer.VarInt(heartbeat.Hashes.Count);
        foreach (var (point, hash) in heartbeat.Hashes)
        {
            writer.Bool(point.IsObject);
            writer.Text(point.Name);
            writer.VarInt(point.Number);
            writer.UInt64(point.Digest);
            writer.UInt64(hash);
        }
    }

    private static MachineHeartbeat Read(ref WireReader reader, ReplicaId from)
    {
        var (start, version, inUse, asks) = (reader.UInt64(), reader.VarInt(), reader.VarInt(), reader.Bool());
        if (inUse < 1 || inUse > version || version > int.MaxValue)
        {
            throw new WireFormatException(
                $"version {inUse} of a state machine is in use on a replica that has {version}");
        }

        var hashes = new StateHash[reader.Count(MinHashBytes)];
        for (var index = 0; index < hashes.Length; index++)
        {
            hashes[index] =
                new StateHash(
                    new HashPoint(reader.Bool(), reader.Text(), reader.VarInt(), reader.UInt64()), reader.UInt64());
        }

        return new MachineHeartbeat(from, start, (int)version, (int)inUse, asks, hashes);
    }
}

using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.OwnMachines;

// Between replicas that run a state machine of the user's; with the key-value store nothing is sent. Each tells every voter,
// at its start and then at least once a second, which version it has, which is in use, and its latest hashes. Nothing is asked
// again: the next beat says it all once more. Replicas of a version without this message pass it over, and so never count
// as having a version above 1.
//
//   Replica that starts           Voter
//     | MachineBeat, asks ---------> |     notes the version, compares the hashes with its own of the same points
//     | <--------------- MachineBeat |
//
// Safety does not rest on these messages. They only tell a gateway when to stamp a command (VersionStamp); what a replica
// does with a command follows from the stamp, which is in the log.

/// <summary>A place in the order of commands at which all replicas must hold the same.</summary>
/// <param name="IsObject">Of one object after a command; else of the whole state of a log.</param>
/// <param name="Name">Of the log, empty where there is one; or the beginning of the object's.</param>
/// <param name="Number">The slot, how many instances were executed, or the command's sequence number.</param>
/// <param name="Digest">Of what else tells the place: the set of instances, or the command's session and the object's key.</param>
internal readonly record struct HashPoint(bool IsObject, string Name, long Number, ulong Digest)
{
    /// <summary>What is compared, for people.</summary>
    public string Subject => IsObject ? $"object '{Name}'" : Name.Length == 0 ? "the state" : $"the state of {Name}";

    public override string ToString() =>
        IsObject ? Subject : Digest == 0 ? $"{Subject} at slot {Number}" : $"{Subject} after {Number} instances";
}

/// <summary>What a replica held at a point.</summary>
internal readonly record struct StateHash(HashPoint Point, ulong Hash);

/// <param name="Start">
/// Tells one start of the sender from another; hashes told under another are void. Its upper half is <see cref="ReportsMark"/>
/// where the sender answers a <see cref="RefusalQuery"/>: Paxi 0.2.0 would not read a beat with a further field.
/// </param>
/// <param name="Version">Of the sender's state machine.</param>
/// <param name="InUse">As <see cref="MachineWatch.InUse"/>.</param>
/// <param name="Asks">Whether it wants a beat back at once.</param>
/// <param name="Hashes">Its latest, the oldest first.</param>
internal sealed record MachineBeat(ReplicaId From, ulong Start, int Version, int InUse, bool Asks, IReadOnlyList<StateHash> Hashes)
    : IWireMessage
{
    public const uint ReportsMark = 0x5265_6675;

    private const byte Tag = 6;
    private const int MinHashBytes = 19;

    public bool Reports => Start >> 32 == ReportsMark;

    public int SizeHint => 64 + (Hashes.Count * 64);

    public static void Register(WireRegistry registry) => registry.Register(Tag, KernelRoles.Machine, Write, Read);

    private static void Write(MachineBeat beat, WireWriter writer)
    {
        writer.UInt64(beat.Start);
        writer.VarInt(beat.Version);
        writer.VarInt(beat.InUse);
        writer.Bool(beat.Asks);
        writer.VarInt(beat.Hashes.Count);
        foreach (var (point, hash) in beat.Hashes)
        {
            writer.Bool(point.IsObject);
            writer.Text(point.Name);
            writer.VarInt(point.Number);
            writer.UInt64(point.Digest);
            writer.UInt64(hash);
        }
    }

    private static MachineBeat Read(ref WireReader reader, ReplicaId from)
    {
        var (start, version, inUse, asks) = (reader.UInt64(), reader.VarInt(), reader.VarInt(), reader.Bool());
        if (inUse < 1 || inUse > version || version > int.MaxValue)
        {
            throw new WireFormatException($"version {inUse} of a state machine is in use on a replica that has {version}");
        }

        var hashes = new StateHash[reader.Count(MinHashBytes)];
        for (var index = 0; index < hashes.Length; index++)
        {
            hashes[index] =
                new StateHash(new HashPoint(reader.Bool(), reader.Text(), reader.VarInt(), reader.UInt64()), reader.UInt64());
        }

        return new MachineBeat(from, start, (int)version, (int)inUse, asks, hashes);
    }
}

using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.PaxosGroups;

namespace Paxi.Protocols.Zones;

/// <summary>The binary format of steps and rows (see ZoneMessages.cs) in messages, logs and snapshots.</summary>
internal static class ZoneWire
{
    private const byte StepsTag = 34;
    private const int MinStepBytes = 7;

    public static void Register(WireRegistry registry)
    {
        PaxosGroupsWire.Register(registry, ZoneOwnersActor.Role);
        registry.Register(StepsTag, ZoneOwnersActor.Role, WriteSteps, ReadSteps);
    }

    /// <summary>Encodes steps as a block of commands for a group's log.</summary>
    public static Batch Block(IReadOnlyList<Step> steps) => BatchWriter.Block(Batch.OwnSession, 1, [.. steps.Select(static (step, index) =>
    {
        var writer = new WireWriter(step.SizeHint);
        WriteStep(step, writer);
        return (index + 1L, writer.WrittenMemory);
    })]);

    public static Step ReadStep(ref WireReader reader) => new(reader.Text(), new ObjectKey(reader.Bytes().Span), reader.VarInt())
    {
        Zone = ReadZone(ref reader),
        Before = reader.VarInt(),
        Version = reader.VarInt(),
        State = reader.Bytes().ToArray(),
    };

    public static void WriteRow(ObjectKey key, Row row, WireWriter writer)
    {
        writer.Bytes(key.Span);
        writer.Byte((byte)row.Custody);
        writer.VarInt(row.Ballot);
        writer.VarInt(row.Zone);
        writer.VarInt(row.NextBallot);
        writer.VarInt(row.NextZone);
        writer.VarInt(row.Version);
        writer.Byte(row.FailedMoves);
        writer.Bytes(row.State);
    }

    public static (ObjectKey Key, Row Row) ReadRow(ref WireReader reader) => (new ObjectKey(reader.Bytes().Span), new Row
    {
        Custody = (Custody)reader.Byte((byte)Custody.Suspended),
        Ballot = reader.VarInt(),
        Zone = ReadZone(ref reader),
        NextBallot = reader.VarInt(),
        NextZone = ReadZone(ref reader),
        Version = reader.VarInt(),
        FailedMoves = reader.Byte(),
        State = reader.Bytes().ToArray(),
    });

    private static void WriteStep(Step step, WireWriter writer)
    {
        writer.Text(step.Verb);
        writer.Bytes(step.Object.Span);
        writer.VarInt(step.Ballot);
        writer.VarInt(step.Zone);
        writer.VarInt(step.Before);
        writer.VarInt(step.Version);
        writer.Bytes(step.State);
    }

    private static void WriteSteps(Steps steps, WireWriter writer)
    {
        writer.VarInt(steps.Group);
        writer.Byte(steps.Hops);
        writer.VarInt(steps.Commands.Count);
        foreach (var step in steps.Commands)
        {
            WriteStep(step, writer);
        }
    }

    private static Steps ReadSteps(ref WireReader reader, ReplicaId from)
    {
        var (group, hops, steps) = (ReadZone(ref reader), reader.Byte(), new Step[reader.Count(MinStepBytes)]);
        for (var index = 0; index < steps.Length; index++)
        {
            steps[index] = ReadStep(ref reader);
        }

        return new Steps(group, hops, steps);
    }

    private static int ReadZone(ref WireReader reader) => reader.VarInt() is var zone && zone <= ushort.MaxValue
        ? (int)zone
        : throw new WireFormatException(FormattableString.Invariant($"zone {zone}; it may be up to {ushort.MaxValue}"));
}

using Paxi.Actors.Wire;
using static Paxi.Actors.Commands.BatchWire;

namespace Paxi.Actors.Logs;

/// <summary>The wire format of the log's messages. The sender is in the envelope.</summary>
internal static class LogWire
{
    /// <summary>Registers catch-up and snapshots, which take four tags.</summary>
    internal static void Register(WireRegistry registry, byte firstTag, LogRoles roles)
    {
        registry.Register(firstTag, roles.Keeper, WriteCatchUp, ReadCatchUp);
        registry.Register((byte)(firstTag + 1), roles.Learner, WriteCatchUpEntries, ReadCatchUpEntries);
        RegisterSnapshots(registry, (byte)(firstTag + 2), roles.Learner);
    }

    /// <summary>Registers the download of snapshots, which takes two tags.</summary>
    internal static void RegisterSnapshots(WireRegistry registry, byte firstTag, string role)
    {
        registry.Register(firstTag, role, WriteSnapshotRequest, ReadSnapshotRequest);
        registry.Register((byte)(firstTag + 1), role, WriteSnapshotChunk, ReadSnapshotChunk);
    }

    /// <summary>Registers the messages of <see cref="LogSyncActor"/>, which take two tags.</summary>
    internal static void RegisterSync(WireRegistry registry, byte firstTag, LogRoles roles)
    {
        registry.Register<SyncQuery>(firstTag, roles.Keeper,
            static (message, writer) => writer.VarInt(message.Round),
            static (ref WireReader reader, ReplicaId from) => new SyncQuery(from, reader.VarInt()));
        registry.Register((byte)(firstTag + 1), roles.Sync, WriteSyncAnswer, ReadSyncAnswer);
    }

    /// <summary>The approximate size of the entries on the wire, in bytes.</summary>
    public static int SizeOf(IReadOnlyList<LogEntry> entries)
    {
        var size = 0;
        for (var index = 0; index < entries.Count; index++)
        {
            size += entries[index].Size;
        }

        return size;
    }

    private static void WriteSyncAnswer(SyncAnswer message, WireWriter writer)
    {
        writer.VarInt(message.Round);
        writer.VarInt(message.Slot);
        writer.Ballot(message.Promised);
    }

    private static SyncAnswer ReadSyncAnswer(ref WireReader reader, ReplicaId from) =>
        new(from, reader.VarInt(), reader.VarInt(), reader.Ballot());

    // Chunks and HasMore come last, and are omitted if they have their defaults, as 1f541300 writes them.

    private static void WriteCatchUp(CatchUp message, WireWriter writer)
    {
        writer.VarInt(message.FirstSlot);
        if (message.Chunks > 1)
        {
            writer.VarInt(message.Chunks);
        }
    }

    private static CatchUp ReadCatchUp(ref WireReader reader, ReplicaId from) =>
        new(from, reader.VarInt()) { Chunks = reader.End ? 1 : (int)Math.Clamp(reader.VarInt(), 1, int.MaxValue) };

    private static void WriteCatchUpEntries(CatchUpEntries message, WireWriter writer)
    {
        writer.VarInt(message.Truncated);
        writer.VarInt(message.Decided);
        WriteEntries(message.Entries, writer);
        if (message.HasMore)
        {
            writer.Bool(true);
        }
    }

    private static CatchUpEntries ReadCatchUpEntries(ref WireReader reader, ReplicaId from) =>
        new(from, reader.VarInt(), reader.VarInt(), ReadEntries(ref reader)) { HasMore = !reader.End && reader.Bool() };

    /// <summary>Writes the number of entries, followed by the entries.</summary>
    public static void WriteEntries(IReadOnlyList<LogEntry> entries, WireWriter writer)
    {
        writer.VarInt(entries.Count);
        for (var index = 0; index < entries.Count; index++)
        {
            writer.Ballot(entries[index].Ballot);
            writer.VarInt(entries[index].Slot);
            WriteBatch(entries[index].Batch, writer);
        }
    }

    /// <summary>Reads entries in the format of <see cref="WriteEntries"/>.</summary>
    public static LogEntry[] ReadEntries(ref WireReader reader)
    {
        // A ballot of 8 bytes, and at least one byte each for the slot, the command count and the payload length.
        const int MinEntryBytes = 11;
        var entries = new LogEntry[reader.Count(MinEntryBytes)];
        for (var index = 0; index < entries.Length; index++)
        {
            var ballot = reader.Ballot();
            entries[index] = new LogEntry(reader.VarInt(), ballot, ReadBatch(ref reader));
        }

        return entries;
    }

    private static void WriteSnapshotRequest(SnapshotRequest message, WireWriter writer)
    {
        writer.VarInt(message.Slot);
        writer.VarInt(message.Offset);
    }

    private static SnapshotRequest ReadSnapshotRequest(ref WireReader reader, ReplicaId from) =>
        new(from, reader.VarInt(), reader.VarInt());

    private static void WriteSnapshotChunk(SnapshotChunk message, WireWriter writer)
    {
        writer.Ballot(message.Ballot);
        writer.VarInt(message.Slot);
        writer.VarInt(message.Offset);
        writer.VarInt(message.Length);
        writer.Bytes(message.Hash.Span);
        writer.Bytes(message.Bytes.Span);
    }

    private static SnapshotChunk ReadSnapshotChunk(ref WireReader reader, ReplicaId from)
    {
        var ballot = reader.Ballot();
        return new SnapshotChunk(
            from, reader.VarInt(), ballot, reader.VarInt(), reader.VarInt(), reader.Bytes(), reader.Bytes());
    }
}

using System.Buffers.Binary;
using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>
/// The stored format of snapshots. They are read and written in chunks, to limit memory. The header is written last and
/// commits the snapshot, so a restart ignores the chunks of an unfinished one.
/// <code>
/// table 1   "snapshot"                  the header: slot u64, ballot u64, length u64, chunks u32, hash 32 bytes,
///                                       then origin u64, value u64 of the log's hash, if that is known
/// table 3   slot, chunk number u32      a chunk; all chunks of a snapshot except the last have the same length
/// </code>
/// </summary>
internal static class SnapshotJournal
{
    public const byte SnapshotTable = 3;

    private static readonly byte[] HeaderKey = "snapshot"u8.ToArray();

    /// <summary>Keeps the protocol's own writes away from the snapshots.</summary>
    public static void Reserve(IActorRef journal)
    {
        ProtocolJournal.Reserve(journal, "the snapshots", SnapshotTable);
        ProtocolJournal.Reserve(journal, "the snapshots", LogJournal.StateTable, HeaderKey);
    }

    /// <summary>Stores a chunk. It has no effect on a restart before <see cref="Complete"/>.</summary>
    public static JournalWrite Chunk(long slot, int number, ReadOnlyMemory<byte> bytes) =>
        JournalWrite.Put(SnapshotTable, ChunkKey(slot, number), bytes).OfLog();

    /// <summary>Deletes the chunks of an abandoned snapshot.</summary>
    public static JournalWrite Drop(long slot) =>
        JournalWrite.DeleteRange(SnapshotTable, ChunkKey(slot, 0), ChunkKey(slot + 1, 0)).OfLog();

    /// <summary>Drops the chunks of all snapshots of higher slots.</summary>
    public static JournalWrite DropAbove(long slot) =>
        JournalWrite.DeleteRange(SnapshotTable, ChunkKey(slot + 1, 0), ChunkKey(long.MaxValue, 0)).OfLog();

    /// <summary>Drops the chunks of all snapshots but those of these slots.</summary>
    public static List<JournalWrite> DropAllBut(IEnumerable<long> slots)
    {
        var writes = new List<JournalWrite>();
        var from = 0L;
        foreach (var slot in slots.Distinct().Order().Append(long.MaxValue))
        {
            writes.Add(JournalWrite.DeleteRange(SnapshotTable, ChunkKey(from, 0), ChunkKey(slot, 0)).OfLog());
            from = slot == long.MaxValue ? slot : slot + 1;
        }

        return writes;
    }

    /// <summary>Commits a snapshot, and deletes the chunks of those that are not retained.</summary>
    /// <param name="header">The snapshot. All its chunks must have been sent to the journal.</param>
    /// <param name="others">The slots of the other snapshots to retain.</param>
    public static JournalWrite[] Complete(SnapshotHeader header, IEnumerable<long> others)
    {
        var writer = new WireWriter(64);
        writer.UInt64((ulong)header.Slot);
        writer.Ballot(header.Ballot);
        writer.UInt64((ulong)header.Length);
        writer.UInt32((uint)header.Chunks);
        writer.Raw(header.Hash.Span);
        if (header.LogHash is { } log)
        {
            writer.UInt64((ulong)log.Origin);
            writer.UInt64(log.Value);
        }

        var writes = new List<JournalWrite>
        {
            JournalWrite.Put(LogJournal.StateTable, HeaderKey, writer.WrittenMemory).OfLog(),
        };
        var from = ChunkKey(0, 0);
        foreach (var slot in others.Append(header.Slot).Distinct().Order())
        {
            writes.Add(JournalWrite.DeleteRange(SnapshotTable, from, ChunkKey(slot, 0)).OfLog());
            from = slot == header.Slot ? ChunkKey(slot, header.Chunks) : ChunkKey(slot + 1, 0);
        }

        writes.Add(JournalWrite.DeleteRange(SnapshotTable, from, ChunkKey(long.MaxValue, 0)).OfLog());
        return [.. writes];
    }

    /// <summary>Reads the header of the committed snapshot; null if there is none.</summary>
    public static SnapshotHeader? ReadHeader(IJournalStore store)
    {
        foreach (var (key, value) in store.Read(LogJournal.StateTable, HeaderKey))
        {
            if (!key.AsSpan().SequenceEqual(HeaderKey))
            {
                break;
            }

            var reader = new WireReader(value);
            var slot = (long)reader.UInt64();
            var ballot = reader.Ballot();
            var length = (long)reader.UInt64();
            var chunks = (int)reader.UInt32();
            return new SnapshotHeader(slot, ballot, length, chunks, reader.Raw(SnapshotHeader.HashBytes))
            {
                LogHash = reader.End ? null : new LogHash((long)reader.UInt64(), slot, reader.UInt64()),
            };
        }

        return null;
    }

    /// <summary>Reads the chunks of a committed snapshot in order.</summary>
    /// <exception cref="JournalException">A chunk is missing.</exception>
    public static IEnumerable<byte[]> ReadChunks(IJournalStore store, SnapshotHeader header)
    {
        var left = header.Length;
        var number = 0;
        foreach (var (key, value) in store.Read(SnapshotTable, ChunkKey(header.Slot, 0)).Take(header.Chunks))
        {
            if (!key.AsSpan().SequenceEqual(ChunkKey(header.Slot, number)) || value.Length > left)
            {
                break;
            }

            left -= value.Length;
            number++;
            yield return value;
        }

        if (number != header.Chunks || left != 0)
        {
            var message = $"the snapshot of slot {header.Slot} has {number} of {header.Chunks} parts in the journal";
            throw new JournalException(message) { IsDamage = true };
        }
    }

    /// <summary>Restores a committed snapshot into the target.</summary>
    /// <returns>The size of its chunks.</returns>
    /// <exception cref="JournalException">A chunk is missing, or the snapshot is malformed.</exception>
    public static int Restore(IJournalStore store, SnapshotHeader header, ISnapshotTarget target)
    {
        try
        {
            var longest = 1;
            foreach (var part in ReadChunks(store, header))
            {
                longest = Math.Max(longest, part.Length);
                target.Add(part);
            }

            target.Complete();
            return longest;
        }
        catch (WireFormatException damage)
        {
            throw new JournalException(
                $"the snapshot of slot {header.Slot} in the journal cannot be read: {damage.Message}", damage);
        }
    }

    /// <summary>Reads a durable chunk without waiting for pending commits; null if it does not exist.</summary>
    public static byte[]? ReadChunk(IJournalStore store, long slot, int number)
    {
        var wanted = ChunkKey(slot, number);
        foreach (var (key, value) in store.ReadDurable(SnapshotTable, wanted))
        {
            return key.AsSpan().SequenceEqual(wanted) ? value : null;
        }

        return null;
    }

    private static byte[] ChunkKey(long slot, int number)
    {
        var key = new byte[12];
        BinaryPrimitives.WriteInt64BigEndian(key, slot);
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(8), number);
        return key;
    }
}

/// <summary>The metadata of a snapshot.</summary>
/// <param name="Slot">The last slot that the snapshot covers.</param>
/// <param name="Ballot">The ballot of the entry in that slot.</param>
/// <param name="Length">The size in bytes.</param>
/// <param name="Chunks">How many records hold it.</param>
/// <param name="Hash">The SHA-256 hash of the contents.</param>
internal sealed record SnapshotHeader(long Slot, Ballot Ballot, long Length, int Chunks, ReadOnlyMemory<byte> Hash)
{
    public const int HashBytes = 32;

    /// <summary>The hash of the covered entries; null if the stored snapshot has none.</summary>
    public LogHash? LogHash { get; init; }
}

using System.Buffers.Binary;
using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>
/// Snapshots on disk, in records that are read and written one by one, so that no more than one of them is in memory.
/// <code>
/// table 1   "snapshot"                  slot u64, ballot u64, length u64, chunks u32, hash 32 bytes: the one that counts
///                                       then origin u64, value u64 of the log's hash, if that is known
/// table 3   slot, chunk number u32      a part of a snapshot; all of one have the same length, but the last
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

    /// <summary>A part of a snapshot; it counts with <see cref="Complete"/>.</summary>
    public static JournalWrite Chunk(long slot, int number, ReadOnlyMemory<byte> bytes) =>
        JournalWrite.Put(SnapshotTable, ChunkKey(slot, number), bytes).OfLog();

    /// <summary>Drops the parts of a snapshot that will never count.</summary>
    public static JournalWrite Drop(long slot) =>
        JournalWrite.DeleteRange(SnapshotTable, ChunkKey(slot, 0), ChunkKey(slot + 1, 0)).OfLog();

    /// <summary>Drops the parts of all snapshots of higher slots.</summary>
    public static JournalWrite DropAbove(long slot) =>
        JournalWrite.DeleteRange(SnapshotTable, ChunkKey(slot + 1, 0), ChunkKey(long.MaxValue, 0)).OfLog();

    /// <summary>Drops the parts of all snapshots but those of these slots.</summary>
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

    /// <summary>Makes the snapshot count, and drops all parts but its own and those of the slots that stay.</summary>
    /// <param name="header">All its parts are written.</param>
    /// <param name="others">Slots of other snapshots whose parts stay.</param>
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

    /// <summary>Of the snapshot that counts; null when there is none.</summary>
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

    /// <summary>The parts of a snapshot that counts, in their order.</summary>
    /// <exception cref="JournalException">One is missing.</exception>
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

    /// <summary>Hands the target all parts of the snapshot that counts, and completes it.</summary>
    /// <returns>The length of its parts.</returns>
    /// <exception cref="JournalException">One is missing, or they are no snapshot.</exception>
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

    /// <summary>One part, as it was reported durable; null when it is not there.</summary>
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

/// <summary>What a snapshot is.</summary>
/// <param name="Slot">It covers every slot up to this one.</param>
/// <param name="Ballot">Of the entry in that slot.</param>
/// <param name="Length">Bytes.</param>
/// <param name="Chunks">How many records hold it.</param>
/// <param name="Hash">SHA-256.</param>
internal sealed record SnapshotHeader(long Slot, Ballot Ballot, long Length, int Chunks, ReadOnlyMemory<byte> Hash)
{
    public const int HashBytes = 32;

    /// <summary>Of the entries that it covers; null in snapshots of releases 0.1.0 and 0.2.0.</summary>
    public LogHash? LogHash { get; init; }
}

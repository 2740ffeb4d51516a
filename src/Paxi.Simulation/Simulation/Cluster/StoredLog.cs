using System.Buffers.Binary;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Wire;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Reads one log from a simulated disk, in the layout of <see cref="LogJournal"/> and <see cref="SnapshotJournal"/>.
/// </summary>
/// <param name="Disk">The disk. Its records are read as they were written, even if they were corrupted.</param>
/// <param name="Prefix">The prefix of all keys: the group's byte if a replica has several logs, else empty.</param>
internal sealed record StoredLog(SimulatedDisk Disk, byte[] Prefix)
{
    /// <summary>A snapshot's header: its slot, ballot, length, chunk count and hash.</summary>
    private const int HeaderBytes = (3 * sizeof(long)) + sizeof(int) + SnapshotHeader.HashBytes;

    /// <summary>The hash of the log, which ends the header if it is known.</summary>
    private const int LogHashBytes = 2 * sizeof(long);

    /// <summary>The slot of the current snapshot; 0 if there is none.</summary>
    public long Snapshot => Of(LogJournal.StateTable).Where(IsHeader)
        .Select(static row => BinaryPrimitives.ReadInt64LittleEndian(row.Value)).FirstOrDefault();

    /// <summary>The parts of all snapshots, complete or not.</summary>
    public IEnumerable<(byte[] Key, long Slot)> Parts => Of(SnapshotJournal.SnapshotTable)
        .Where(static row => row.Value.Length > 0).Select(row => (row.Key, SlotOf(row.Key)));

    /// <summary>The stored votes, each with the commit index that was written with it.</summary>
    public IEnumerable<(byte[] Key, long Slot, long Commit)> Votes => Of(LogJournal.LogTable)
        .Select(row => (row.Key, SlotOf(row.Key), new WireReader(row.Value.AsMemory(sizeof(ulong))).VarInt()));

    /// <summary>A replica that starts from this disk knows every slot up to this one.</summary>
    public long Decided => Votes.Select(static vote => vote.Commit).Append(Snapshot).Max();

    /// <summary>The logs that have a snapshot on this disk; none for a protocol with another layout.</summary>
    public static IEnumerable<StoredLog> On(SimulatedDisk disk) => disk.Records(LogJournal.StateTable).Where(IsHeader)
        .Select(row => new StoredLog(disk, row.Key[..^HeaderKey.Length]));

    private static ReadOnlySpan<byte> HeaderKey => "snapshot"u8;

    private static bool IsHeader(KeyValuePair<byte[], byte[]> row) =>
        row.Value.Length is HeaderBytes or HeaderBytes + LogHashBytes && row.Key.Length <= HeaderKey.Length + 1
        && row.Key.AsSpan().EndsWith(HeaderKey);

    private long SlotOf(byte[] key) => JournalKey.ToInt64(key.AsSpan(Prefix.Length));

    private IEnumerable<KeyValuePair<byte[], byte[]>> Of(byte table) =>
        Disk.Records(table, Prefix).TakeWhile(row => row.Key.AsSpan().StartsWith(Prefix));
}

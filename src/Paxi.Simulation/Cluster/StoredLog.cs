using System.Buffers.Binary;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Wire;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// What a disk holds of one log, in the layout of <see cref="LogJournal"/> and <see cref="SnapshotJournal"/>.
/// </summary>
/// <param name="Disk">Is read as it was written, damaged or not.</param>
/// <param name="Prefix">Of all keys: the group's byte where a replica has several logs, and else empty.</param>
internal sealed record StoredLog(SimulatedDisk Disk, byte[] Prefix)
{
    private const int HeaderBytes = (3 * sizeof(long)) + sizeof(int) + SnapshotHeader.HashBytes;
    private const int LogHashBytes = 2 * sizeof(long);

    /// <summary>The slot of the snapshot that counts; 0 if there is none.</summary>
    public long Snapshot => Of(LogJournal.StateTable).Where(IsHeader)
        .Select(static row => BinaryPrimitives.ReadInt64LittleEndian(row.Value)).FirstOrDefault();

    /// <summary>The parts of all snapshots, complete or not.</summary>
    public IEnumerable<(byte[] Key, long Slot)> Parts => Of(SnapshotJournal.SnapshotTable)
        .Where(static row => row.Value.Length > 0).Select(row => (row.Key, SlotOf(row.Key)));

    /// <summary>The votes, each with the slot up to which it knows the log to be decided.</summary>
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

using System.Buffers.Binary;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>
/// The stored format of the log. <see cref="SnapshotJournal"/> has the format of its snapshots.
/// <code>
/// table 0   "outvoted"   1               a majority has another state, which must replace this replica's
/// table 1   "truncated"  slot u64        the votes up to this slot are deleted, because a snapshot covers them
/// table 2   slot         ballot u64, commit varint, count varint, payload        the vote in that slot
/// </code>
/// <c>commit</c> is the commit index at the time of the vote: every slot up to it is decided, and any stored vote in
/// those slots is for the decided batch. It is stored with each vote, so it never needs a write of its own.
/// </summary>
internal static class LogJournal
{
    /// <summary>The table for small records. A protocol may add keys to it, and owns all tables from 4 on.</summary>
    public const byte StateTable = 1;

    internal const byte LogTable = 2;

    private const byte KernelTable = 0;

    /// <summary>Recovery fails if more consecutive slots than this are unreadable.</summary>
    private const int MaxConsecutiveDamaged = 4096;

    private static readonly byte[] TruncatedKey = "truncated"u8.ToArray();
    private static readonly byte[] OutvotedKey = "outvoted"u8.ToArray();

    /// <summary>Keeps the protocol's own writes away from the log and its snapshots.</summary>
    internal static void Reserve(IActorRef journal)
    {
        ProtocolJournal.Reserve(journal, "the log", LogTable);
        ProtocolJournal.Reserve(journal, "the log", StateTable, TruncatedKey);
        SnapshotJournal.Reserve(journal);
    }

    internal static bool ReadOutvotedMark(IJournalStore store) =>
        store.ReadRange(KernelTable, OutvotedKey, (byte[])[.. OutvotedKey, 0], waits: true).Any();

    internal static JournalWrite OutvotedMark(bool isSet) => isSet
        ? JournalWrite.Put(KernelTable, OutvotedKey, (byte[])[1]).OfLog()
        : JournalWrite.Delete(KernelTable, OutvotedKey).OfLog();

    /// <summary>Returns the write that stores a vote together with the commit index.</summary>
    public static JournalWrite Vote(long slot, Ballot ballot, long commit, Batch batch)
    {
        var value = new byte[8 + VarIntLength(commit) + VarIntLength(batch.Count) + batch.Payload.Length];
        BinaryPrimitives.WriteUInt64LittleEndian(value, ballot.Packed);
        var position = 8;
        position += WriteVarInt(value.AsSpan(position), commit);
        position += WriteVarInt(value.AsSpan(position), batch.Count);
        batch.Payload.Span.CopyTo(value.AsSpan(position));
        return JournalWrite.Put(LogTable, JournalKey.Of(slot), value).OfLog();
    }

    /// <summary>Deletes the votes up to and including this slot.</summary>
    internal static JournalWrite[] Truncate(long slot) =>
    [
        JournalWrite.Put(StateTable, TruncatedKey, EncodeUInt64((ulong)slot)).OfLog(),
        JournalWrite.DeleteRange(LogTable, JournalKey.Of(0), JournalKey.Of(slot + 1)).OfLog(),
    ];

    /// <summary>Deletes the votes from this slot on.</summary>
    internal static JournalWrite DropFrom(long slot) =>
        JournalWrite.DeleteRange(LogTable, JournalKey.Of(slot), JournalKey.Of(long.MaxValue)).OfLog();

    /// <summary>The ballot of the vote that is stored for the slot; zero if there is none.</summary>
    /// <exception cref="JournalException">The vote is damaged.</exception>
    internal static Ballot ReadBallot(IJournalStore store, long slot) =>
        store.ReadRange(LogTable, JournalKey.Of(slot), JournalKey.Of(slot + 1), waits: true)
            .Select(static pair => ReadVote(pair.Key, pair.Value).Entry.Ballot).FirstOrDefault();

    /// <summary>Reads the stored log, with all its entries, into memory.</summary>
    /// <exception cref="JournalException">The stored log is inconsistent.</exception>
    internal static LogRecovery ReadLog(IJournalStore store)
    {
        var recovery = OpenLog(store);
        recovery.Entries = [.. recovery.Entries];
        return recovery;
    }

    /// <summary>
    /// Opens the stored log for one pass, because it may not fit in memory. The commit index, the highest ballot and
    /// the damage are complete only after the entries have been enumerated.
    /// </summary>
    /// <exception cref="JournalException">The stored log is inconsistent.</exception>
    internal static LogRecovery OpenLog(IJournalStore store)
    {
        var recovery = new LogRecovery { Snapshot = SnapshotJournal.ReadHeader(store)?.Slot ?? 0 };
        foreach (var (key, value) in store.Read(StateTable))
        {
            if (key.AsSpan().SequenceEqual(TruncatedKey))
            {
                recovery.Truncated = (long)BinaryPrimitives.ReadUInt64LittleEndian(value);
            }
        }

        recovery.Entries = ReadVotes(store, recovery);
        return recovery;
    }

    /// <summary>
    /// Skips damaged records, and notes the highest slot that may be among them. A failed read does not name its
    /// record, so it counts against the first slot that was asked for, and the next read begins after that slot.
    /// </summary>
    private static IEnumerable<LogEntry> ReadVotes(IJournalStore store, LogRecovery recovery)
    {
        var (next, failures) = (0L, 0);
        IEnumerator<KeyValuePair<byte[], byte[]>>? rows = null;
        try
        {
            while (true)
            {
                try
                {
                    rows ??= store.Read(LogTable, JournalKey.Of(next)).GetEnumerator();
                    if (!rows.MoveNext())
                    {
                        yield break;
                    }
                }
                catch (JournalException damage) when (damage.IsDamage && ++failures <= MaxConsecutiveDamaged)
                {
                    var slot = Math.Max(next, recovery.Truncated + 1);
                    rows?.Dispose();
                    (rows, next, recovery.Damage) = (null, slot + 1, (slot, damage));
                    continue;
                }

                var (entry, commit) = ReadVote(rows.Current.Key, rows.Current.Value);
                recovery.Commit = Math.Max(recovery.Commit, commit);
                recovery.HighestBallot = Ballot.Max(recovery.HighestBallot, entry.Ballot);
                (next, failures) = (entry.Slot + 1, 0);
                yield return entry;
            }
        }
        finally
        {
            rows?.Dispose();
        }
    }

    /// <summary>Durable votes from a slot on, in the order of the slots.</summary>
    internal static IEnumerable<LogEntry> ReadEntries(IJournalStore store, long first) =>
        store.ReadDurable(LogTable, JournalKey.Of(first)).Select(static pair => ReadVote(pair.Key, pair.Value).Entry);

    private static (LogEntry Entry, long Commit) ReadVote(byte[] key, byte[] value)
    {
        var reader = new WireReader(value);
        var ballot = reader.Ballot();
        var commit = reader.VarInt();
        var count = (int)reader.VarInt();
        var payload = reader.Raw(reader.Remaining);
        var batch = count == 0 ? Batch.NoOp : new Batch(count, payload);
        return (new LogEntry(JournalKey.ToInt64(key), ballot, batch), commit);
    }

    private static byte[] EncodeUInt64(ulong value)
    {
        var bytes = new byte[8];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, value);
        return bytes;
    }

    private static int VarIntLength(long value)
    {
        var length = 1;
        for (var rest = (ulong)value; rest >= 0x80; rest >>= 7)
        {
            length++;
        }

        return length;
    }

    private static int WriteVarInt(Span<byte> target, long value)
    {
        var length = 0;
        var rest = (ulong)value;
        for (; rest >= 0x80; rest >>= 7)
        {
            target[length++] = (byte)(rest | 0x80);
        }

        target[length++] = (byte)rest;
        return length;
    }
}

/// <summary>The state of the log that a restart finds in the journal.</summary>
internal sealed class LogRecovery
{
    /// <summary>The votes up to this slot are deleted.</summary>
    public long Truncated { get; set; }

    /// <summary>The slot of the durable snapshot; 0 when there is none.</summary>
    public long Snapshot { get; set; }

    /// <summary>The highest commit index in the entries read so far.</summary>
    public long Commit { get; set; }

    /// <summary>The highest ballot in the entries read so far; zero if there is none.</summary>
    public Ballot HighestBallot { get; set; }

    /// <summary>The highest unreadable slot found so far; null if there is none.</summary>
    public (long Slot, JournalException Cause)? Damage { get; set; }

    /// <summary>The stored votes, in slot order.</summary>
    public IEnumerable<LogEntry> Entries { get; set; } = [];
}

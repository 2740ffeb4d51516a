using System.Buffers.Binary;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>
/// The log on disk; its snapshots are in <see cref="SnapshotJournal"/>.
/// <code>
/// table 1   "truncated"  slot u64                                       votes up to here are gone: decided, and in a snapshot
/// table 2   slot         ballot u64, commit varint, count varint, payload    the vote
/// </code>
/// <c>commit</c>: every slot up to that one is decided, and the vote stored for it is for the decided command. It rides along with each vote and never costs a write
/// of its own.
/// </summary>
public static class LogJournal
{
    /// <summary>For what a protocol keeps beside the log, under keys of its own; tables from 4 on are the protocol's as a whole.</summary>
    public const byte StateTable = 1;

    internal const byte LogTable = 2;

    /// <summary>With more unreadable slots than this in a row, the end of the damage is not searched for.</summary>
    private const int MostDamagedInRow = 4096;

    private static readonly byte[] TruncatedKey = "truncated"u8.ToArray();

    /// <summary>Keeps the protocol's own writes away from the log and its snapshots.</summary>
    internal static void Reserve(IActorRef journal)
    {
        ProtocolJournal.Reserve(journal, "the log", LogTable);
        ProtocolJournal.Reserve(journal, "the log", StateTable, TruncatedKey);
        SnapshotJournal.Reserve(journal);
    }

    /// <summary>A vote; every slot up to <paramref name="commit"/> is decided.</summary>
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

    /// <summary>Votes up to this slot go.</summary>
    internal static JournalWrite[] Truncate(long slot) =>
    [
        JournalWrite.Put(StateTable, TruncatedKey, Number((ulong)slot)).OfLog(),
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

    /// <summary>What is there, with all entries.</summary>
    /// <exception cref="JournalException">What was stored does not fit together.</exception>
    internal static LogRecovery ReadLog(IJournalStore store)
    {
        var recovery = OpenLog(store);
        recovery.Entries = [.. recovery.Entries];
        return recovery;
    }

    /// <summary>What is there. The entries come one at a time, once, and what they tell with them; all together may be more than memory has room for.</summary>
    /// <exception cref="JournalException">What was stored does not fit together.</exception>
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
                catch (JournalException damage) when (damage.IsDamage && ++failures <= MostDamagedInRow)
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

    private static byte[] Number(ulong value)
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

/// <summary>What is found in the journal.</summary>
internal sealed class LogRecovery
{
    /// <summary>Votes up to this slot are gone.</summary>
    public long Truncated { get; set; }

    /// <summary>The slot of the durable snapshot; 0 when there is none.</summary>
    public long Snapshot { get; set; }

    /// <summary>Every slot up to this one is decided, as far as the entries were read.</summary>
    public long Commit { get; set; }

    /// <summary>Of the entries that were read; zero when there was none.</summary>
    public Ballot HighestBallot { get; set; }

    /// <summary>The highest slot whose vote cannot be read, as far as the entries were read; null if all can.</summary>
    public (long Slot, JournalException Cause)? Damage { get; set; }

    /// <summary>In the order of the slots.</summary>
    public IEnumerable<LogEntry> Entries { get; set; } = [];
}

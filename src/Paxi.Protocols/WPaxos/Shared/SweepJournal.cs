using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos.Messages;

namespace Paxi.Protocols.WPaxos.Shared;

/// <summary>
/// The records of sweeps, and the erasure of keys from the journal. Each value begins with the format, which is 1.
/// <code>
/// table 5   step u64     (key, truncated varint, last varint)*   a part of the list of keys to erase
/// table 6   "seal"       epoch varint, sweep u64                 the list is complete, and that epoch may erase it
/// table 6   "next"       sessions                                the erased sessions if it does
/// table 6   "swept"      epoch varint                            the last sweep that this journal reflects
/// table 6   "sessions"   sessions                                the erased sessions of that sweep and all before
/// </code>
/// </summary>
internal static class SweepJournal
{
    public const byte ListTable = 5;
    public const byte RecordTable = 6;

    private const byte Format = 1;

    /// <summary>Deleted ranges slow down RocksDB's reads, so up to this many votes are deleted one by one.</summary>
    private const int MaxSingleVotes = 16;

    private static readonly byte[] s_seal = "seal"u8.ToArray();
    private static readonly byte[] s_next = "next"u8.ToArray();
    private static readonly byte[] s_swept = "swept"u8.ToArray();
    private static readonly byte[] s_sessions = "sessions"u8.ToArray();

    private delegate T RecordReader<out T>(ref WireReader reader);

    public static JournalWrite Listed(int step, IEnumerable<FrozenLog> logs) =>
        Put(ListTable, JournalKey.Of(step), writer =>
        {
            foreach (var log in logs)
            {
                WPaxosWire.WriteObject(log.Key, writer);
                writer.VarInt(log.Truncated);
                writer.VarInt(log.Last);
            }
        });

    public static JournalWrite[] Sealed(Epoch current, ulong sweep, ErasedSessions next) =>
    [
        Put(RecordTable, s_seal, writer =>
        {
            writer.VarInt(current.Number + 1);
            writer.UInt64(sweep);
        }),
        Put(RecordTable, s_next, next.Write),
    ];

    public static JournalWrite Sessions(ErasedSessions sessions) => Put(RecordTable, s_sessions, sessions.Write);

    /// <summary>Deletes the list and its seal.</summary>
    public static JournalWrite[] Discarded() =>
    [
        JournalWrite.DeleteRange(ListTable, JournalKey.Of(0), JournalKey.Of(long.MaxValue)),
        JournalWrite.Delete(RecordTable, s_seal),
        JournalWrite.Delete(RecordTable, s_next),
    ];

    /// <summary>The epoch that may erase the list, and the ID of its sweep. Both are 0 without a seal.</summary>
    public static (long Epoch, ulong Sweep) ReadSeal(IJournalStore store) =>
        Find(store, s_seal, static (ref reader) => (reader.VarInt(), reader.UInt64()));

    public static long ReadSwept(IJournalStore store) => Find(store, s_swept, static (ref reader) => reader.VarInt());

    public static IEnumerable<FrozenLog> ReadList(IJournalStore store) =>
        store.Read(ListTable).SelectMany(static record => Parse(record.Value, ReadLogs));

    /// <summary>Null if the replica took no part in the last sweep, and has not got them from a voter yet.</summary>
    public static ErasedSessions? ReadSessions(IJournalStore store, Epoch epoch) =>
        epoch.Generation.SweptEpoch == 0 ? ErasedSessions.None : Find(store, s_sessions, ErasedSessions.Read);

    /// <summary>The next writes that bring the journal to the epoch's last sweep; none if it is there.</summary>
    public static IReadOnlyList<JournalWrite> Prepare(IJournalStore store, Epoch epoch)
    {
        var (swept, seal) = (epoch.Generation.SweptEpoch, ReadSeal(store).Epoch);
        var part = store.Read(ListTable).FirstOrDefault();
        if (ReadSwept(store) == swept)
        {
            return part.Key is null || seal == epoch.Number + 1 ? [] : Discarded();
        }

        var done = Put(RecordTable, s_swept, writer => writer.VarInt(swept));
        if (seal != swept)
        {
            // The replica was no voter then. It does not know which keys were erased, and would bring them back.
            var sessionsGone = JournalWrite.Delete(RecordTable, s_sessions);
            return [.. WPaxosJournal.EraseAll(store), .. Discarded(), sessionsGone, done];
        }

        if (part.Key is not null)
        {
            return [.. Parse(part.Value, ReadLogs).SelectMany(Erase), JournalWrite.Delete(ListTable, part.Key)];
        }

        var sessions = Find(store, s_next, ErasedSessions.Read)
            ?? throw new JournalException($"the sweep of epoch {swept} in the journal lacks its sessions");

        // The quorums are those of the epoch before, so a replica that had nothing to copy then has nothing now.
        JournalWrite[] synced = WPaxosJournal.ReadSynced(store) >= swept - 2 ? [WPaxosJournal.Synced(swept - 1)] : [];
        return [.. Discarded(), .. synced, Sessions(sessions), done];
    }

    private static IEnumerable<JournalWrite> Erase(FrozenLog log)
    {
        yield return JournalWrite.Delete(WPaxosJournal.PromiseTable, log.Key.Bytes);
        yield return JournalWrite.Delete(WPaxosJournal.StateTable, log.Key.Bytes);
        if (log.Last - log.Truncated > MaxSingleVotes)
        {
            yield return WPaxosJournal.DeleteVotes(log.Key, log.Last);
            yield break;
        }

        for (var slot = log.Truncated + 1; slot <= log.Last; slot++)
        {
            yield return WPaxosJournal.DeleteVote(log.Key, slot);
        }
    }

    private static List<FrozenLog> ReadLogs(ref WireReader reader)
    {
        var logs = new List<FrozenLog>();
        while (!reader.End)
        {
            logs.Add(new FrozenLog(WPaxosWire.ReadObject(ref reader), reader.VarInt(), reader.VarInt()));
        }

        return logs;
    }

    private static JournalWrite Put(byte table, byte[] key, Action<WireWriter> write)
    {
        var writer = new WireWriter();
        writer.Byte(Format);
        write(writer);
        return JournalWrite.Put(table, key, writer.WrittenMemory);
    }

    private static T? Find<T>(IJournalStore store, byte[] key, RecordReader<T> read) =>
        store.Read(RecordTable, key).FirstOrDefault() is var record && key.AsSpan().SequenceEqual(record.Key)
            ? Parse(record.Value, read)
            : default;

    private static T Parse<T>(byte[] value, RecordReader<T> read)
    {
        try
        {
            var reader = new WireReader(value);
            return reader.Byte() is not Format and var format
                ? throw new WireFormatException($"it has the unknown format {format}; upgrade this replica")
                : read(ref reader);
        }
        catch (WireFormatException damage)
        {
            throw new JournalException($"a record of a sweep in the journal cannot be read: {damage.Message}", damage);
        }
    }
}

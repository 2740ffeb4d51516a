// A record for each vote, and a checkpoint for each written object, would take most of a replica's time. So the journal
// has two logs, each of which holds many proposals in a record:
//
//   table 10   number u64   format (1), epoch, proposals   the vote log: the votes of one round
//   table 11   number u64   format (1), epoch, proposals   the executed log: slots in the order of their execution
//   table 12   epoch u64    format (1), epoch, objects     the objects that were erased when that epoch began
//
// The keys are big-endian. Recovery relies on these rules, and on the journal's applying all writes in order.
//
// 1. An object's durable state is its checkpoint, and then its slots in the executed log. The learner logs a slot only
//    if the one before it is logged or in a checkpoint, so they have no gap. A fetched state is not logged: that
//    object's slots are logged again after its next checkpoint.
// 2. A vote is durable before it is sent. The acceptor drops it only when the learner reports that the object's durable
//    state includes its slot. To the protocol, a logged slot is therefore the same as one in a checkpoint.
// 3. The vote log is cut in one commit, which also moves the votes that are still needed to table 2.
// 4. The executed log is cut at a record only after every object with a slot before that record has a newer checkpoint.
// 5. The vote log is empty when the roles start, and when keys are erased or restored. The acceptor cuts it when an
//    epoch ends, and after a crash, FoldVotes moves all of it to table 2. That includes votes that were dropped. The
//    next acceptor deletes them by rule 2, unless their key is erased first. So the log is also cut when a sweep
//    freezes keys, which get no further vote.
// 6. A sweep does not rewrite the executed log. The commit that erases the keys lists them in table 12, and readers
//    skip their slots from earlier epochs. The list is deleted with the last of those slots.
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>Writes and reads the records of both logs.</summary>
internal static class JournalLogs
{
    public const byte VoteLogTable = 10;
    public const byte ExecutedLogTable = 11;
    public const byte ErasedTable = 12;

    private const byte Format = 1;

    /// <summary>The size of the records at which a commit that moves them to other tables takes no more.</summary>
    private const int MaxFoldedBytes = 8 << 20;

    private delegate T ItemReader<out T>(ref WireReader reader);

    /// <summary>Begins a record of either log, to which <see cref="WPaxosWire.WriteProposal"/> adds.</summary>
    public static void BeginRecord(long epoch, WireWriter writer)
    {
        writer.Clear();
        writer.Byte(Format);
        writer.VarInt(epoch);
    }

    /// <summary>Copies the record, so that the writer can be reused.</summary>
    public static JournalWrite Append(byte table, long number, WireWriter record) =>
        JournalWrite.Put(table, JournalKey.Of(number), record.ToArray());

    /// <summary>Deletes the records from <paramref name="first"/> up to but excluding <paramref name="end"/>.</summary>
    public static JournalWrite Cut(byte table, long first, long end) =>
        JournalWrite.DeleteRange(table, JournalKey.Of(first), JournalKey.Of(end));

    /// <summary>Lists erased objects by rule 6. There is nothing to write if no slot can be affected.</summary>
    public static JournalWrite[] Erased(IJournalStore store, long epoch, IEnumerable<ObjectKey> keys)
    {
        if (!store.Read(ExecutedLogTable).Any())
        {
            return [];
        }

        var writer = new WireWriter();
        BeginRecord(epoch, writer);
        foreach (var key in keys)
        {
            WPaxosWire.WriteObject(key, writer);
        }

        return [Append(ErasedTable, epoch, writer)];
    }

    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static IEnumerable<LogRecord<Proposal>> ReadVotes(IJournalStore store) =>
        Read(store, VoteLogTable, WPaxosWire.ReadProposal);

    /// <summary>
    /// Reads the executed log without the slots of erased objects. It may repeat slots that a checkpoint includes.
    /// </summary>
    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static IEnumerable<LogRecord<Proposal>> ReadExecuted(IJournalStore store)
    {
        var erasedIn = new Dictionary<ObjectKey, long>();
        foreach (var list in Read(store, ErasedTable, WPaxosWire.ReadObject))
        {
            list.Items.ForEach(key => erasedIn[key] = list.Epoch);
        }

        foreach (var record in Read(store, ExecutedLogTable, WPaxosWire.ReadProposal))
        {
            record.Items.RemoveAll(slot => record.Epoch < erasedIn.GetValueOrDefault(slot.Place.Object));
            yield return record;
        }
    }

    /// <summary>Whether a slot of the executed log is the next one of an object that is at this slot.</summary>
    /// <exception cref="JournalException">Slots between them are missing, which breaks rule 1.</exception>
    public static bool IsNext(Place logged, long executed) => logged.Slot <= executed + 1
        ? logged.Slot > executed
        : throw new JournalException(
            $"the journal is damaged: it has slot {logged.Slot} of object {logged.Object}, "
            + $"but lacks slot {executed + 1}");

    /// <summary>The next writes that empty the vote log by rule 5; none if it is empty.</summary>
    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static IReadOnlyList<JournalWrite> FoldVotes(IJournalStore store) =>
        FirstOf(ReadVotes(store)) is [var first, ..] records
            ?
            [
                .. records.SelectMany(static record => record.Items).Select(WPaxosJournal.Vote),
                Cut(VoteLogTable, first.Number, records[^1].Number + 1),
            ]
            : [];

    /// <summary>Checks rule 5, because a new acceptor would overwrite the records that are left.</summary>
    /// <exception cref="JournalException">The vote log is not empty.</exception>
    public static void RequireFoldedVotes(IJournalStore store)
    {
        if (store.Read(VoteLogTable).Any())
        {
            throw new JournalException(
                "the journal's vote log was not recovered before the roles started; "
                + "a protocol that wraps wpaxos, m2paxos or kpaxos must forward IProtocol.PrepareJournal");
        }
    }

    /// <summary>The first records, as many as one commit should move to other tables.</summary>
    public static List<LogRecord<Proposal>> FirstOf(IEnumerable<LogRecord<Proposal>> records)
    {
        var bytes = 0L;
        return [.. records.TakeWhile(record => (bytes += record.Bytes) - record.Bytes < MaxFoldedBytes)];
    }

    private static IEnumerable<LogRecord<T>> Read<T>(IJournalStore store, byte table, ItemReader<T> read) =>
        store.Read(table).Select(pair => Parse(table, pair.Key, pair.Value, read));

    private static LogRecord<T> Parse<T>(byte table, byte[] key, byte[] value, ItemReader<T> read)
    {
        try
        {
            var reader = new WireReader(value);
            if (key.Length != sizeof(long) || reader.Byte() != Format)
            {
                throw new WireFormatException("it has an unknown format; upgrade this replica");
            }

            var (epoch, items) = (reader.VarInt(), new List<T>());
            while (!reader.End)
            {
                items.Add(read(ref reader));
            }

            return new LogRecord<T>(JournalKey.ToInt64(key), epoch, items, value.Length);
        }
        catch (WireFormatException damage)
        {
            throw new JournalException(
                $"record {Convert.ToHexString(key)} of table {table} in the journal cannot be read: {damage.Message}",
                damage);
        }
    }
}

/// <param name="Epoch">The epoch in which the record was written.</param>
internal sealed record LogRecord<T>(long Number, long Epoch, List<T> Items, int Bytes);

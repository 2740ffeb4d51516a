using Paxi.Actors.Epochs;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Journal;

/// <summary>The keys that a sweep has erased, in the format of table 5 (see <see cref="SweepRecords"/>).</summary>
/// <param name="Previous">The epoch of the sweep before it; 0 if there was none.</param>
internal readonly record struct ErasedList(long Epoch, long Previous, ReadOnlyMemory<byte> Keys);

/// <summary>
/// The journal records of a WPaxos sweep, which erases the logs of deleted keys (see SweepMessages.cs). The membership
/// code copies them, unparsed, to a voter that has missed sweeps. Each value begins with the format version, 1.
/// <code>
/// table 5   step u64     (key, truncated varint, last varint)*   a part of the list of keys to erase
/// table 6   "seal"       epoch varint, sweep u64                 the list is complete, and that epoch may erase it
/// table 6   "next"       sessions                                the erased sessions if it does
/// table 6   "swept"      epoch varint                            the last sweep that this journal reflects
/// table 6   "sessions"   sessions                                the erased sessions of that sweep and all before
/// table 6   "fetched"    epoch varint, sessions                  a peer's history is copied up to that sweep
/// table 7   epoch u64    as in table 5                           the history: the list that this epoch has erased
/// table 9   epoch u64    previous varint, bytes varint           the index of the history
/// </code>
/// A sweep that was stored at level 0 has no ID and no entry in the history, because every voter took part in it.
/// </summary>
internal static class SweepRecords
{
    public const byte RecordTable = 6;

    private const byte HistoryTable = 7;
    private const byte IndexTable = 9;
    private const byte Format = 1;

    public delegate T RecordReader<out T>(ref WireReader reader);

    public static byte[] SealKey { get; } = "seal"u8.ToArray();

    public static byte[] SweptKey { get; } = "swept"u8.ToArray();

    public static byte[] SessionsKey { get; } = "sessions"u8.ToArray();

    public static byte[] FetchedKey { get; } = "fetched"u8.ToArray();

    /// <summary>The epoch that may erase the list, and the ID of its sweep. Both are 0 without a seal.</summary>
    public static (long Epoch, ulong Sweep) ReadSeal(IJournalStore store) =>
        Find(store, SealKey, static (ref reader) => (reader.VarInt(), reader.UInt64()));

    /// <summary>A seal for the same epoch may be that of a failed sweep, unless every voter had to take part.</summary>
    public static bool HasSealOf(IJournalStore store, KeyGeneration generation) =>
        ReadSeal(store) is var (epoch, sweep) && epoch == generation.SweptEpoch
        && (generation.SweepId == 0 || generation.SweepId == sweep);

    public static long ReadSwept(IJournalStore store) => Find(store, SweptKey, static (ref reader) => reader.VarInt());

    /// <summary>The epoch is 0 if nothing was fetched.</summary>
    public static (long Epoch, ReadOnlyMemory<byte> Sessions) ReadFetched(IJournalStore store) =>
        Find(store, FetchedKey, static (ref reader) => (reader.VarInt(), reader.Raw(reader.Remaining)));

    /// <summary>Adds the list to the history.</summary>
    public static JournalWrite[] AddToHistory(ErasedList list) =>
    [
        JournalWrite.Put(HistoryTable, JournalKey.Of(list.Epoch), list.Keys),
        Put(IndexTable, JournalKey.Of(list.Epoch), writer =>
        {
            writer.VarInt(list.Previous);
            writer.VarInt(list.Keys.Length);
        }),
    ];

    /// <summary>Removes the list of that epoch from the history.</summary>
    public static JournalWrite[] Forgotten(long epoch) =>
    [
        JournalWrite.Delete(HistoryTable, JournalKey.Of(epoch)), JournalWrite.Delete(IndexTable, JournalKey.Of(epoch)),
    ];

    public static IEnumerable<(long Epoch, long Previous, long Bytes)> ReadIndex(
        IJournalStore store, long after, long upTo) => after >= upTo
        ? []
        : store.ReadRange(IndexTable, JournalKey.Of(after + 1), JournalKey.Of(upTo + 1), waits: false)
            .Select(static record => Parse(
                record.Value, (ref reader) => (JournalKey.ToInt64(record.Key), reader.VarInt(), reader.VarInt())));

    public static IEnumerable<ErasedList> ReadHistory(IJournalStore store, long after, long upTo) =>
        ReadIndex(store, after, upTo).SelectMany(entry => Get(store, HistoryTable, JournalKey.Of(entry.Epoch))
            .Select(keys => new ErasedList(entry.Epoch, entry.Previous, keys)));

    public static JournalWrite Put(byte table, byte[] key, Action<WireWriter> write)
    {
        var writer = new WireWriter();
        writer.Byte(Format);
        write(writer);
        return JournalWrite.Put(table, key, writer.WrittenMemory);
    }

    public static T? Find<T>(IJournalStore store, byte[] key, RecordReader<T> read) =>
        Get(store, RecordTable, key).Select(value => Parse(value, read)).FirstOrDefault();

    public static T Parse<T>(ReadOnlyMemory<byte> value, RecordReader<T> read)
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

    private static IEnumerable<byte[]> Get(IJournalStore store, byte table, byte[] key) =>
        store.ReadRange(table, key, (byte[])[.. key, 0], waits: false).Select(static record => record.Value);
}

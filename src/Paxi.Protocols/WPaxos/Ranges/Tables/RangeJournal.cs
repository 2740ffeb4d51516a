using Paxi.Actors.Journal;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Stores the acceptor's range promises. There are few of them and they rarely change, so they share a record.
/// <code>
/// table 14   (empty)   format 1, count, and for each range its prefix and its ballot u64   from level 8
/// </code>
/// </summary>
internal static class RangeJournal
{
    public const byte Table = 14;

    private const byte Format = 1;

    public static JournalWrite Promised(RangeFloors floors)
    {
        var writer = new WireWriter();
        writer.Byte(Format);
        RangeWire.WriteRanges(floors.Ranges, writer);
        return JournalWrite.Put(Table, ReadOnlyMemory<byte>.Empty, writer.WrittenMemory);
    }

    /// <exception cref="JournalException">The stored data is inconsistent.</exception>
    public static RangeFloors Read(IJournalStore store) =>
        RangeFloors.None.With(store.Read(Table).SelectMany(static record => Parse(record.Value)));

    private static RangeBallot[] Parse(byte[] value)
    {
        try
        {
            var reader = new WireReader(value);
            var format = reader.Byte();
            var ranges = format == Format
                ? RangeWire.ReadRanges(ref reader)
                : throw new WireFormatException($"this release does not know the format {format}");
            return reader.End ? ranges : throw new WireFormatException($"{reader.Remaining} bytes too many");
        }
        catch (WireFormatException damage)
        {
            throw new JournalException($"the range promises in the journal cannot be read: {damage.Message}", damage);
        }
    }
}

using Paxi.Actors.Wire;
using static Paxi.Protocols.WPaxos.WPaxosWire;

namespace Paxi.Protocols.WPaxos;

/// <summary>The wire format of the messages about ranges, which are sent from level 8 on.</summary>
internal static class RangeWire
{
    private const int MinRangeBytes = 9;

    public static void Register(WireRegistry registry)
    {
        registry.Register<PrepareRange>(WPaxosTags.PrepareRange, WPaxosRoles.Acceptor,
            static (message, writer) => WriteRange(message.Range, writer),
            static (ref reader, from) => new(from, ReadRange(ref reader)));

        registry.Register<RangePromise>(WPaxosTags.RangePromise, WPaxosRoles.Owners, static (message, writer) =>
        {
            WriteRange(message.Range, writer);
            writer.Bytes(message.Existing.Bits);
        }, static (ref reader, from) => new(from, ReadRange(ref reader), ReadFilter(ref reader)));

        registry.Register<HigherRange>(WPaxosTags.HigherRange, WPaxosRoles.Acceptor,
            static (message, writer) => WriteRange(message.Range, writer),
            static (ref reader, from) => new(from, ReadRange(ref reader)));
    }

    public static void WriteRanges(IReadOnlyList<RangeBallot> ranges, WireWriter writer) =>
        WriteList(ranges, writer, WriteRange);

    public static RangeBallot[] ReadRanges(ref WireReader reader) => ReadList(ref reader, MinRangeBytes, ReadRange);

    private static void WriteRange(RangeBallot range, WireWriter writer)
    {
        WriteObject(range.Prefix, writer);
        writer.Ballot(range.Ballot);
    }

    private static RangeBallot ReadRange(ref WireReader reader) => new(ReadObject(ref reader), reader.Ballot());

    private static KeyFilter ReadFilter(ref WireReader reader) => KeyFilter.FromBits(reader.Bytes().Span)
        ?? throw new WireFormatException("a filter of keys is too large, or its size is not a power of two");
}

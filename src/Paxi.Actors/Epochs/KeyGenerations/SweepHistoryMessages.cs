using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Requests the lists of the keys that sweeps have erased after the epoch <c>After</c>. The answer is a
/// <see cref="HistoryPage"/>. MissedSweeps.cs explains when a replica needs them.
/// </summary>
/// <param name="Needed">The epoch of a sweep. A replica that has not applied it yet does not answer.</param>
internal sealed record HistoryRequest(ReplicaId From, long After, long Needed) : IWireMessage
{
    public static void Register(WireRegistry registry, byte tag) => registry.Register<HistoryRequest>(
        tag, KernelRoles.Epochs,
        static (message, writer) =>
        {
            writer.VarInt(message.After);
            writer.VarInt(message.Needed);
        },
        static (ref reader, from) => new(from, reader.VarInt(), reader.VarInt()));
}

/// <summary>The lists that the sender keeps, after the requested epoch and up to the given one.</summary>
/// <param name="Sessions">On the last page, the erased sessions of all those sweeps. Otherwise empty.</param>
internal sealed record HistoryPage(
    ReplicaId From, long After, long UpTo, IReadOnlyList<ErasedList> Lists, ReadOnlyMemory<byte> Sessions)
    : IWireMessage
{
    public int SizeHint => 32 + Sessions.Length + Lists.Sum(SizeOf);

    /// <summary>Whether no list is missing.</summary>
    public bool IsComplete => Lists.Select(static list => list.Previous).Append(UpTo)
        .SequenceEqual(Lists.Select(static list => list.Epoch).Prepend(After));

    public static int SizeOf(ErasedList list) => 24 + list.Keys.Length;

    public static void Register(WireRegistry registry, byte tag) =>
        registry.Register<HistoryPage>(tag, KernelRoles.Epochs, Write, Read);

    private static void Write(HistoryPage page, WireWriter writer)
    {
        writer.VarInt(page.After);
        writer.VarInt(page.UpTo);
        writer.VarInt(page.Lists.Count);
        foreach (var list in page.Lists)
        {
            writer.VarInt(list.Epoch);
            writer.VarInt(list.Previous);
            writer.Bytes(list.Keys.Span);
        }

        writer.Bytes(page.Sessions.Span);
    }

    private static HistoryPage Read(ref WireReader reader, ReplicaId from)
    {
        var (after, upTo, lists) = (reader.VarInt(), reader.VarInt(), new List<ErasedList>());
        for (var left = reader.Count(3); left > 0; left--)
        {
            lists.Add(new ErasedList(reader.VarInt(), reader.VarInt(), reader.Bytes()));
        }

        return new HistoryPage(from, after, upTo, lists, reader.Bytes());
    }
}

using Paxi.Actors.Journal;
using Paxi.Actors.Logs;

namespace Paxi.Protocols.PaxosGroups;

/// <summary>One Paxos group's view of the shared journal. It prefixes each key with the group's number.</summary>
internal sealed class GroupStore(byte group, IJournalStore store) : IJournalStore
{
    public bool IsVolatile => store.IsVolatile;

    public IEnumerable<KeyValuePair<byte[], byte[]>> Read(byte table, ReadOnlyMemory<byte> from = default) =>
        ReadGroup(table, from, waits: true);

    public IEnumerable<KeyValuePair<byte[], byte[]>> ReadDurable(byte table, ReadOnlyMemory<byte> from = default) =>
        ReadGroup(table, from, waits: false);

    public void Commit(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done) => store.Commit(Of(group, writes), done);

    /// <summary>The groups that have a snapshot or a log entry in the journal.</summary>
    public static IEnumerable<(int Number, GroupStore Log)> LogsIn(IJournalStore journal) =>
        Enumerable.Range(0, byte.MaxValue + 1).Select(number => (number, Log: new GroupStore((byte)number, journal)))
            .Where(static found => LogReplay.HasLog(found.Log));

    /// <summary>Adds the group's prefix to the keys of these writes.</summary>
    public static JournalWrite[] Of(byte group, IReadOnlyList<JournalWrite> writes)
    {
        var all = new JournalWrite[writes.Count];
        for (var index = 0; index < all.Length; index++)
        {
            var write = writes[index];
            all[index] = write with
            {
                Key = KeyOf(group, write.Key),
                Value = write.Kind == JournalWriteKind.DeleteRange ? KeyOf(group, write.Value) : write.Value,
            };
        }

        return all;
    }

    /// <summary>Does nothing, because the replica owns the underlying store.</summary>
    public void Dispose()
    {
    }

    /// <summary>Stops before the next group, whose damage must not count as this group's.</summary>
    private IEnumerable<KeyValuePair<byte[], byte[]>> ReadGroup(byte table, ReadOnlyMemory<byte> from, bool waits)
    {
        var first = KeyOf(group, from);
        var pairs = group < byte.MaxValue ? store.ReadRange(table, first, KeyOf((byte)(group + 1), default), waits)
            : waits ? store.Read(table, first) : store.ReadDurable(table, first);
        return pairs.Select(static pair => KeyValuePair.Create(pair.Key[1..], pair.Value));
    }

    private static byte[] KeyOf(byte group, ReadOnlyMemory<byte> key)
    {
        var all = new byte[1 + key.Length];
        all[0] = group;
        key.Span.CopyTo(all.AsSpan(1));
        return all;
    }
}

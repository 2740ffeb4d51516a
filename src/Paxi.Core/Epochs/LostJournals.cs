using System.Collections.Immutable;
using Paxi.Actors.Wire;

namespace Paxi.Core.Epochs;

/// <summary>The IDs of the journals of zones that were removed as lost. Immutable and compared by content.</summary>
internal sealed record LostJournals(ImmutableArray<ulong> Ids)
{
    /// <summary>An older journal is treated like that of any other replica without a vote, and starts empty.</summary>
    private const int MaxIds = 1024;

    public static LostJournals None { get; } = new([]);

    public static LostJournals Read(ref WireReader reader)
    {
        var ids = new ulong[reader.Count(sizeof(ulong))];
        for (var index = 0; index < ids.Length; index++)
        {
            ids[index] = reader.UInt64();
        }

        return new([.. ids]);
    }

    public LostJournals With(IEnumerable<ulong> ids) => new([.. Ids.Concat(ids).TakeLast(MaxIds)]);

    public void Write(WireWriter writer)
    {
        writer.VarInt(Ids.Length);
        foreach (var id in Ids)
        {
            writer.UInt64(id);
        }
    }

    public bool Equals(LostJournals? other) => other is not null && Ids.SequenceEqual(other.Ids);

    public override int GetHashCode() => Ids.Length;
}

using System.Collections.Immutable;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>The IDs of the journals of zones that were removed as lost. Immutable and compared by content.</summary>
/// <remarks>
/// The journals of each zone are followed by a marker with the zone's number. No journal has a marker as its ID.
/// </remarks>
internal sealed record LostJournals(ImmutableArray<ulong> Ids)
{
    /// <summary>Older IDs are dropped. Such a journal is treated like any non-voter's, and starts empty.</summary>
    private const int MaxIds = 1024;

    /// <summary>"ZONE" in ASCII. The low 16 bits are for the zone's number.</summary>
    private const ulong ZoneMarker = 0x5A4F4E45_00000000;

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

    public LostJournals With(ushort zone, IEnumerable<ulong> ids) =>
        new([.. Ids.Concat(ids).Append(ZoneMarker | zone).TakeLast(MaxIds)]);

    /// <summary>Whether the zone was removed as lost, or the last removal has not recorded its zone.</summary>
    public bool MayInclude(ushort zone) =>
        Ids.Contains(ZoneMarker | zone) || (Ids is [.., var last] && last >> 16 != ZoneMarker >> 16);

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

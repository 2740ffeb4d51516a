using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Selects the zones that vote on the keys with a prefix, and how many of them may fail. All other replicas still
/// store these keys. Immutable and compared by content.
/// </summary>
public sealed record PlacementRule
{
    /// <summary>The longest prefix, in bytes of UTF-8.</summary>
    public const int MaxPrefixBytes = 256;

    /// <exception cref="ArgumentException">No cluster can satisfy the rule. The message is one line.</exception>
    public PlacementRule(string prefix, IEnumerable<ushort> zones, int zoneFaults)
    {
        (Prefix, Zones, ZoneFaults) = (prefix, [.. zones.Order()], zoneFaults);
        if (FindProblem() is { } problem)
        {
            throw new ArgumentException($"{Name} is invalid: {problem}");
        }
    }

    /// <summary>The key prefix. It is empty for the default rule, which covers all remaining keys.</summary>
    public string Prefix { get; }

    /// <summary>The voting zones, sorted. Empty means all zones, including those that join later.</summary>
    public ImmutableArray<ushort> Zones { get; }

    /// <summary>fz: how many of the zones may fail (WPaxos, TPDS 2020, section 2).</summary>
    public int ZoneFaults { get; }

    /// <summary>How messages refer to the rule.</summary>
    internal string Name => Prefix.Length == 0 ? "the default rule" : $"the rule for \"{Prefix}\"";

    /// <summary>For example, <c>zones = [1, 2, 3], fz = 1</c>.</summary>
    internal string Terms => string.Create(CultureInfo.InvariantCulture,
        $"{(Zones.IsEmpty ? "all zones" : $"zones = [{string.Join(", ", Zones)}]")}, fz = {ZoneFaults}");

    /// <summary>Whether the replicas of that zone vote under this rule.</summary>
    public bool Includes(ushort zone) => Zones.IsEmpty || Zones.Contains(zone);

    public bool Equals(PlacementRule? other) => other is not null
        && Prefix == other.Prefix && Zones.SequenceEqual(other.Zones) && ZoneFaults == other.ZoneFaults;

    public override int GetHashCode() => HashCode.Combine(Prefix, Zones.Length, ZoneFaults);

    /// <summary>For example, <c>the rule for "us/" (zones = [1, 2, 3], fz = 1)</c>.</summary>
    public override string ToString() => $"{Name} ({Terms})";

    internal void Write(WireWriter writer)
    {
        writer.Text(Prefix);
        writer.VarInt(Zones.Length);
        foreach (var zone in Zones)
        {
            writer.VarInt(zone);
        }

        writer.VarInt(ZoneFaults);
    }

    internal static PlacementRule Read(ref WireReader reader)
    {
        var (prefix, zones) = (reader.Text(), new ushort[reader.Count(1)]);
        for (var index = 0; index < zones.Length; index++)
        {
            zones[index] = checked((ushort)reader.VarInt());
        }

        return new PlacementRule(prefix, zones, checked((int)reader.VarInt()));
    }

    private string? FindProblem() =>
        Encoding.UTF8.GetByteCount(Prefix) > MaxPrefixBytes ? $"a prefix has at most {MaxPrefixBytes} bytes"
        : Prefix.Any(char.IsControl) || Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(Prefix)) != Prefix
            ? "a prefix must be printable text"
        : Zones.Distinct().Count() < Zones.Length ? "it lists a zone twice"
        : ZoneFaults < 0 ? "fz cannot be negative"
        : !Zones.IsEmpty && ZoneFaults >= Zones.Length
            ? $"fz = {ZoneFaults} needs at least {ZoneFaults + 1L} zones, and it lists {Zones.Length}; "
                + "add zones or lower fz"
        : null;
}

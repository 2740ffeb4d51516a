using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Selects the zones that vote on the keys with a prefix, and how many of them may fail. All other replicas still
/// store these keys. Immutable and compared by content.
/// </summary>
internal sealed record PlacementRule
{
    /// <summary>The longest prefix, in bytes of UTF-8.</summary>
    public const int MaxPrefixBytes = 256;

    /// <summary>The value of fz, in settings and messages, of a rule that <see cref="IsAutomatic"/>.</summary>
    internal const string Auto = "auto";

    /// <summary>The stored fz of such a rule. It is no valid number, so a replica below level 7 refuses it.</summary>
    private const long AutoCode = 1L << 31;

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

    /// <summary>
    /// fz: how many of the zones may fail (WPaxos, TPDS 2020, section 2). It is 1 for <c>fz = auto</c>, which lets
    /// one zone decide alone while no other zone of the rule has voters.
    /// </summary>
    public int ZoneFaults { get; }

    /// <summary>Whether fz is 1 while at least two of the zones have voters, and 0 otherwise.</summary>
    internal bool IsAutomatic { get; private init; }

    /// <summary>The value of fz as a configuration file has it.</summary>
    internal string ZoneFaultsText => IsAutomatic ? Auto : ZoneFaults.ToString(CultureInfo.InvariantCulture);

    /// <summary>How messages refer to the rule.</summary>
    internal string Name => Prefix.Length == 0 ? "the default rule" : $"the rule for \"{Prefix}\"";

    /// <summary>For example, <c>zones = [1, 2, 3], fz = 1</c>.</summary>
    internal string Terms =>
        $"{(Zones.IsEmpty ? "all zones" : $"zones = [{string.Join(", ", Zones)}]")}, fz = {ZoneFaultsText}";

    /// <summary>Whether the replicas of that zone vote under this rule.</summary>
    public bool Includes(ushort zone) => Zones.IsEmpty || Zones.Contains(zone);

    public bool Equals(PlacementRule? other) => other is not null
        && Prefix == other.Prefix && Zones.SequenceEqual(other.Zones) && ZoneFaults == other.ZoneFaults
        && IsAutomatic == other.IsAutomatic;

    public override int GetHashCode() => HashCode.Combine(Prefix, Zones.Length, ZoneFaults);

    /// <summary>For example, <c>the rule for "us/" (zones = [1, 2, 3], fz = 1)</c>.</summary>
    public override string ToString() => $"{Name} ({Terms})";

    /// <param name="zoneFaults">Null for <c>auto</c>, which is 0 in a rule for a single zone.</param>
    /// <inheritdoc cref="PlacementRule(string, IEnumerable{ushort}, int)" path="/exception"/>
    internal static PlacementRule Of(string prefix, IReadOnlyCollection<ushort> zones, int? zoneFaults) =>
        zoneFaults is null && zones.Count != 1
            ? new(prefix, zones, 1) { IsAutomatic = true }
            : new(prefix, zones, zoneFaults ?? 0);

    /// <summary>The fz that applies with these voters.</summary>
    internal int ZoneFaultsAmong(IEnumerable<ReplicaId> voters) =>
        IsAutomatic && voters.Select(static voter => voter.Zone).Distinct().Count(Includes) < 2 ? 0 : ZoneFaults;

    internal void Write(WireWriter writer)
    {
        writer.Text(Prefix);
        writer.VarInt(Zones.Length);
        foreach (var zone in Zones)
        {
            writer.VarInt(zone);
        }

        WriteZoneFaults(writer);
    }

    internal void WriteZoneFaults(WireWriter writer) => writer.VarInt(IsAutomatic ? AutoCode : ZoneFaults);

    /// <returns>Null for <c>auto</c>.</returns>
    internal static int? ReadZoneFaults(ref WireReader reader)
    {
        var code = reader.VarInt();
        return code == AutoCode ? null : checked((int)code);
    }

    internal static PlacementRule Read(ref WireReader reader)
    {
        var (prefix, zones) = (reader.Text(), new ushort[reader.Count(1)]);
        for (var index = 0; index < zones.Length; index++)
        {
            zones[index] = checked((ushort)reader.VarInt());
        }

        return Of(prefix, zones, ReadZoneFaults(ref reader));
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

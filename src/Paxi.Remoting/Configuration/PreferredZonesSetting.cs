using System.Collections.Immutable;
using System.Globalization;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Paxi.Actors.Configuration;

/// <summary>Parses <c>paxi.leader.preferred-zones</c>, the zones in which the leader should run.</summary>
internal static class PreferredZonesSetting
{
    /// <summary>The key, relative to <c>paxi</c>.</summary>
    public const string Key = "leader.preferred-zones";

    public const string MayBe = "none, or a list of different zone numbers, such as [2, 1]";

    public static bool Accepts(string text) => Parse(text) is not null;

    /// <param name="paxi">The section <c>paxi</c>, with defaults.</param>
    /// <returns>The zones, with the most preferred first.</returns>
    /// <exception cref="ArgumentException">The value is invalid.</exception>
    public static ImmutableArray<ushort> Read(Config paxi)
    {
        var text = (paxi.GetValue(Key) is { } value ? SettingKind.TextOf(Key, value) : null) ?? "";
        return Parse(text) ?? throw new ArgumentException($"paxi.{Key} = {text}; it must be {MayBe}");
    }

    /// <summary>Joins a list into the string that is shared with other nodes. Null for any other value.</summary>
    public static string? TextOfList(HoconValue value) => !value.Values.Exists(static part => part.IsArray()) ? null
        : value.GetArray() is { Count: > 0 } zones ? string.Join(", ", zones.Select(static zone => zone.GetString()))
        : "none";

    private static ImmutableArray<ushort>? Parse(string text)
    {
        var zones = ImmutableArray<ushort>.Empty;
        foreach (var part in text == "none" ? [] : text.Split(',', StringSplitOptions.TrimEntries))
        {
            if (!ushort.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var zone)
                || zones.Contains(zone))
            {
                return null;
            }

            zones = zones.Add(zone);
        }

        return zones;
    }
}

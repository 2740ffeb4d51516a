using System.Globalization;
using System.Text;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Epochs;

namespace Paxi.Actors.Configuration;

// The setting can list 64 prefixes of up to 256 bytes.

/// <summary>
/// The setting <c>paxi.steal.homes</c>: the zones that should own the keys with certain prefixes. A home affects only
/// which replica proposes, so replicas may disagree about it. Joining nodes get the setting as one string, such as
/// <c>eu%2F=2,us%2F=1</c>.
/// </summary>
internal sealed class HomeZones
{
    /// <summary>The key, relative to <c>paxi</c>.</summary>
    public const string Key = "steal.homes";

    private const string None = "none";
    private const string Example = "homes { \"eu/\" = 2 }";
    private const int MaxHomes = 64;

    private static readonly HomeZones s_none = new([]);

    /// <summary>The longest prefix is first.</summary>
    private readonly (byte[] Prefix, ushort Zone)[] _byLength;

    private HomeZones(Dictionary<string, ushort> zones)
    {
        Zones = new SortedDictionary<string, ushort>(zones, StringComparer.Ordinal);
        _byLength =
        [
            .. zones.Select(static home => (Prefix: Encoding.UTF8.GetBytes(home.Key), home.Value))
                .OrderByDescending(static home => home.Prefix.Length),
        ];
    }

    /// <summary>The zone of each prefix, sorted by prefix.</summary>
    public IReadOnlyDictionary<string, ushort> Zones { get; }

    /// <param name="paxi">The section <c>paxi</c>.</param>
    /// <inheritdoc cref="Parse" path="/exception"/>
    public static HomeZones Read(Config paxi) => paxi.GetValue(Key) is { } value ? Parse(value) : s_none;

    /// <exception cref="ArgumentException">The value is invalid. The message is one line for the user.</exception>
    public static HomeZones Parse(HoconValue value)
    {
        var zones = new Dictionary<string, ushort>(StringComparer.Ordinal);
        foreach (var (prefix, text) in EntriesOf(value))
        {
            if (prefix.Any(char.IsControl) || Encoding.UTF8.GetByteCount(prefix) > PlacementRule.MaxPrefixBytes)
            {
                throw Invalid($"a prefix must be printable text of at most {PlacementRule.MaxPrefixBytes} bytes");
            }

            zones[prefix] = ushort.TryParse(text?.Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var zone)
                ? zone
                : throw Invalid($"\"{prefix}\" needs one zone number; quote each prefix, as in {Example}");
        }

        return zones.Count switch
        {
            0 => s_none,
            <= MaxHomes => new HomeZones(zones),
            _ => throw Invalid($"it has {zones.Count} prefixes, and the limit is {MaxHomes}; use shorter prefixes"),
        };
    }

    /// <summary>The zone of the key's longest prefix; null if no prefix matches.</summary>
    public ushort? ZoneOf(ReadOnlySpan<byte> key) => HomeOf(key)?.Zone;

    /// <summary>The key's longest prefix with its zone; null if no prefix matches.</summary>
    public (byte[] Prefix, ushort Zone)? HomeOf(ReadOnlySpan<byte> key)
    {
        foreach (var home in _byLength)
        {
            if (key.StartsWith(home.Prefix))
            {
                return home;
            }
        }

        return null;
    }

    /// <summary>The string for joining nodes, which <see cref="Parse"/> accepts.</summary>
    public override string ToString() => Zones.Count == 0 ? None : string.Join(',',
        Zones.Select(static home => FormattableString.Invariant($"{Uri.EscapeDataString(home.Key)}={home.Value}")));

    private static IEnumerable<(string Prefix, string? Zone)> EntriesOf(HoconValue value)
    {
        if (value.IsObject())
        {
            return value.GetObject().Items.Select(static item => (item.Key, StringOf(item.Value)));
        }

        var text = StringOf(value) ?? "";
        return text == None ? [] : text.Split(',').Select(static entry => entry.Split('=') is [var prefix, var zone]
            ? (Uri.UnescapeDataString(prefix.Trim()), (string?)zone)
            : throw Invalid($"it must be none, or a section of prefixes and zones, such as {Example}"));
    }

    private static string? StringOf(HoconValue value) => value.IsString() ? value.GetString() : null;

    private static ArgumentException Invalid(string problem) => new($"paxi.{Key}: {problem}");
}

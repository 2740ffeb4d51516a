using System.Globalization;
using Akka.Configuration;

namespace Paxi.Actors.Configuration;

/// <summary>Parses <c>paxi.client.cluster-id</c>, which selects the cluster that a client accepts.</summary>
internal static class ClusterIdSetting
{
    /// <summary>The key, relative to <c>paxi</c>.</summary>
    public const string Key = "client.cluster-id";

    public const string MayBe = "first-seen, any or a cluster ID of 16 hexadecimal digits";

    private const string FirstSeen = "first-seen";
    private const string Any = "any";

    public static bool Accepts(string text) => text is FirstSeen or Any || Parse(text) != 0;

    /// <param name="paxi">The section <c>paxi</c>, checked.</param>
    /// <returns>The configured ID; 0 for <c>first-seen</c>; null for <c>any</c>.</returns>
    public static ulong? Read(Config paxi) =>
        paxi.GetString(Key, FirstSeen) is var text and not Any ? Parse(text) : null;

    private static ulong Parse(string text) =>
        text.Length == 16
        && ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id)
            ? id
            : 0;
}

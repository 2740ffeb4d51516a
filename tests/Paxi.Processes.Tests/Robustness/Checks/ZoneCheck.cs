namespace Paxi.Processes.Tests.Robustness;

/// <summary>After the events, the key of each client is owned in that client's zone again.</summary>
internal static class ZoneCheck
{
    public const string Title = "clients are back in their zones";

    public static string? FindAway(IEnumerable<(int Home, int Owner)> zones) => zones
        .Where(zone => zone.Home != zone.Owner)
        .Select(zone => $"the key of the client in zone {zone.Home} is owned in zone {zone.Owner}")
        .FirstOrDefault();
}

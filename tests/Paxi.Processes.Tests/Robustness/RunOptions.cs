using System.Globalization;
using Paxi.Tests;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>The environment variables of the test, which README.md describes.</summary>
internal sealed class RunOptions
{
    /// <summary>
    /// Together they have every protocol, and every kind of event except a kill of one replica, a long outage, a
    /// lost zone and a waiting joiner. The last three take several minutes.
    /// </summary>
    public const string DefaultSeeds = UsualSeed + ",519,1624,41";

    /// <summary>A short history with every procedure, old machines that come back, and a downed member.</summary>
    public const int DefaultMaintenanceSeed = 1_000_397;

    /// <summary>
    /// It runs <c>wpaxos</c> from seed nodes, with a duplicate. Only an extended run has time for the others.
    /// </summary>
    private const string UsualSeed = "14";

    private const string Prefix = "PAXI_ROBUSTNESS_";

    public IEnumerable<int> Seeds { get; } =
        ParseSeeds(Read("SEEDS") ?? (ExtendedRun.IsOn ? $"{DefaultSeeds},{DefaultMaintenanceSeed}" : UsualSeed))
            .Where(seed => Read("ONLY_SEED_NODES") != "1" || Plan.DiscoveryOf(seed) != Discovery.List);

    public TimeSpan Duration { get; } =
        Read("MINUTES") is { } minutes ? TimeSpan.FromMinutes(Number(minutes)) : TimeSpan.MaxValue;

    public int Keys { get; } = Number(Read("KEYS") ?? (Read("MINUTES") is null ? DefaultKeys : "300000"));

    public TimeSpan Timeout { get; } = TimeSpan.FromSeconds(Number(Read("TIMEOUT") ?? "150"));

    public string? Protocol { get; } = Read("PROTOCOL") is var name && (name is null || Plan.Protocols.Contains(name))
        ? name
        : throw new FormatException($"{Prefix}PROTOCOL must be one of: {string.Join(", ", Plan.Protocols)}.");

    public string Program { get; } = Path.Combine(AppContext.BaseDirectory, Read("PROGRAM") ?? "paxi.dll");

    public string Output { get; } =
        Path.GetFullPath(Read("OUTPUT") ?? Path.Combine(Path.GetTempPath(), $"paxi-robustness-{Environment.UserName}"));

    private static string DefaultKeys => ExtendedRun.IsOn ? "30000" : "10000";

    public string CommandFor(int seed, string protocol) =>
        $"{Prefix}SEEDS={seed} {Prefix}PROTOCOL={protocol} {Prefix}KEYS={Keys} {Prefix}PROGRAM='{Program}' "
        + $"dotnet test '{typeof(RunOptions).Assembly.Location}' --filter Category=robustness";

    /// <summary>The ranges take turns, so that a run with a time limit has seeds of each.</summary>
    public static IEnumerable<int> ParseSeeds(string text)
    {
        var ranges = text.Split(',').Select(ParseRange).ToList();
        return Enumerable.Range(0, ranges.Max(range => range.Count)).SelectMany(
            turn => ranges.Where(range => turn < range.Count).Select(range => range.First + turn));
    }

    private static string? Read(string name) =>
        Environment.GetEnvironmentVariable(Prefix + name) is { Length: > 0 } value ? value : null;

    private static (int First, int Count) ParseRange(string text) => text.Split("..").Select(Number).ToList() switch
    {
        [var seed] => (seed, 1),
        [var first, var last] when first <= last => (first, last - first + 1),
        _ => throw new FormatException($"{Prefix}SEEDS contains '{text}'. Write seeds as in 4,10..20."),
    };

    private static int Number(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new FormatException($"A {Prefix} variable contains '{text}' where a whole number is required.");
}

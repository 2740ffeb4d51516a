using System.Collections.Immutable;
using System.Globalization;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.CommandLine;

/// <summary>The options of <c>paxi simulate</c>.</summary>
internal sealed record SimulateOptions
{
    internal const string DefaultWorkload = "keys";

    public required string Algorithm { get; init; }

    /// <summary>
    /// The file that the protocol was loaded from, for the command that repeats a failure. Null for a built-in one.
    /// </summary>
    public string? ProtocolFile { get; init; }

    public int Zones { get; init; } = 3;

    public int Nodes { get; init; } = 3;

    /// <inheritdoc cref="RunOptions.ZoneSizes"/>
    public ImmutableArray<int> ZoneSizes { get; init; } = [];

    /// <inheritdoc cref="RunOptions.Settings"/>
    public string Settings { get; init; } = "";

    /// <summary>The seeds, both ends included.</summary>
    public (ulong First, ulong Last) Seeds { get; init; } = (1, 1);

    public int Operations { get; init; } = 1_000;

    public int Clients { get; init; } = 16;

    /// <summary><c>none</c>, <c>swarm</c>, or a comma-separated list of fault families.</summary>
    public string Faults { get; init; } = "swarm";

    /// <summary><c>keys</c>, <c>store</c>, <c>scans</c> or <c>locks</c>: a <see cref="WorkloadKind"/>.</summary>
    public string Workload { get; init; } = DefaultWorkload;

    /// <summary>Prints one JSON object as the last line.</summary>
    public bool Json { get; init; }

    /// <summary>
    /// The directory that receives a file with the <see cref="RunOptions.Steps"/> of each seed, or null for no files.
    /// </summary>
    public string? StepsDirectory { get; init; }

    /// <summary>
    /// The file that receives the film of the first failing seed after shrinking, or of the first seed if none fails.
    /// Null for no film.
    /// </summary>
    public string? FilmFile { get; init; }

    /// <summary>Messages go through the real serializers.</summary>
    public bool Serializes { get; init; } = true;

    /// <summary>The number of threads, each of which runs its own world. With 0, there is one for each core.</summary>
    public int Parallelism { get; init; }

    /// <summary>The wall-clock time for shrinking one failure. Only the first few failures are shrunk.</summary>
    public TimeSpan ShrinkTime { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The program name in the printed command that reproduces a failure.</summary>
    public string Program { get; init; } = "paxi";

    /// <summary>Parses a range as in <c>--seeds 1..100</c>, or a single seed.</summary>
    /// <exception cref="ArgumentException">The text is not a valid range.</exception>
    public static (ulong First, ulong Last) ParseSeeds(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var ends = text.Split("..");
        if (ends.Length is 1 or 2
            && ulong.TryParse(ends[0], NumberStyles.None, CultureInfo.InvariantCulture, out var first)
            && ulong.TryParse(ends[^1], NumberStyles.None, CultureInfo.InvariantCulture, out var last)
            && first <= last
            && last - first < 10_000_000)
        {
            return (first, last);
        }

        throw new ArgumentException(
            $"--seeds {text} is not a valid range; "
            + "expected A..B with A <= B and at most 10 million seeds, such as 1..1000");
    }

    internal RunOptions Run(ulong seed) => new RunOptions
    {
        Seed = seed,
        Zones = Zones,
        Nodes = Nodes,
        ZoneSizes = ZoneSizes,
        Settings = Settings,
        Operations = Operations,
        Clients = Clients,
        Faults = FaultChoice.Parse(Faults),
        Workload = Workload switch
        {
            DefaultWorkload => WorkloadKind.Keys,
            "store" => WorkloadKind.Store,
            "scans" => WorkloadKind.Scans,
            "locks" => WorkloadKind.Locks,
            _ => throw new ArgumentException(
                $"--workload {Workload} is unknown; expected keys, store, scans or locks"),
        },
        Serializes = Serializes,
    }.Validated();

    /// <summary>The one command that repeats a seed.</summary>
    internal string Reproduce(ulong seed) => string.Create(CultureInfo.InvariantCulture,
        $"{Program} simulate{Loaded} --algorithm {Algorithm} {Shape} --seed {seed} --ops {Operations} "
            + $"--clients {Clients} --faults {Faults}{Kind}{Set}");

    private string Loaded => ProtocolFile is not { } file ? ""
        : file.All(static letter => char.IsAsciiLetterOrDigit(letter) || "/._-".Contains(letter))
            ? $" --protocol {file}"
            : $" --protocol {Quote(file)}";

    private string Kind => Workload == DefaultWorkload ? "" : $" --workload {Workload}";

    private string Shape => ZoneSizes.IsEmpty
        ? string.Create(CultureInfo.InvariantCulture, $"--zones {Zones} --nodes {Nodes}")
        : string.Create(
            CultureInfo.InvariantCulture, $"--zones {ZoneSizes.Length} --nodes {string.Join(',', ZoneSizes)}");

    private string Set => Settings.Length == 0 ? "" : $" --set {Quote(Settings)}";

    /// <summary>Quotes the text for a POSIX shell.</summary>
    private static string Quote(string text) => $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}

/// <summary>The progress of a simulation.</summary>
internal readonly record struct SimulateProgress(int Done, int Total, int Failed);

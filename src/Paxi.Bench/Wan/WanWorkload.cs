using System.Collections.Immutable;
using Paxi.Actors.Replicas;
using Paxi.Bench.Workloads;

namespace Paxi.Bench.Wan;

/// <summary>One component of a region's workload.</summary>
/// <param name="Weight">Its frequency relative to the region's other components.</param>
/// <param name="Settings">Its keys and operations.</param>
internal sealed record WanPart(double Weight, WorkloadSettings Settings);

/// <summary>
/// A weighted mixture of workloads for each region, so that a region can have its own keys, keys around its own mean,
/// and shared keys. The components of one region share no keys, unless they are equal.
/// </summary>
internal sealed class WanWorkload
{
    private readonly ImmutableArray<ImmutableArray<WanPart>> _regions;

    /// <param name="regions">The parts of each region, in the order of the matrix.</param>
    /// <param name="text">The description for reports.</param>
    /// <exception cref="ArgumentException">A field is out of range, or a region has no positive weight.</exception>
    public WanWorkload(IEnumerable<IEnumerable<WanPart>> regions, string text)
    {
        _regions = [.. regions.Select(static parts => ImmutableArray.CreateRange(parts))];
        Text = text;
        foreach (var parts in _regions)
        {
            if (parts.Select(static part => part.Settings.Fault()).FirstOrDefault(static fault => fault is not null) is { } fault)
            {
                throw new ArgumentException(fault);
            }

            if (parts.IsEmpty || !parts.All(static part => part.Weight >= 0) || parts.Sum(static part => part.Weight) <= 0)
            {
                throw new ArgumentException("each region needs a part of the workload with a weight above 0");
            }
        }
    }

    public string Text { get; }

    public int Regions => _regions.Length;

    /// <summary>The same workload in every region.</summary>
    public static WanWorkload Same(int regions, WorkloadSettings settings) =>
        new(Enumerable.Repeat<IEnumerable<WanPart>>([new WanPart(1, settings)], regions), settings.Distribution);

    /// <summary>
    /// Each region's keys are normally distributed around the middle of its equal share of the K keys, as in WPaxos
    /// (TPDS 2020, section 6). With five regions and K = 1000, sigma 100 gives a locality of 68 %, and 50 gives 95 %.
    /// </summary>
    public static WanWorkload Normal(int regions, WorkloadSettings settings) => new(
        Enumerable.Range(0, regions).Select(region => (IEnumerable<WanPart>)[new WanPart(1, settings with { Distribution = "normal", Mu = MeanOf(region, regions, settings.K) })]),
        FormattableString.Invariant($"normal, sigma {settings.Sigma} of {settings.K} keys"));

    /// <summary>The middle of the region's part of the keys.</summary>
    public static double MeanOf(int region, int regions, int keys) => (region + 0.5) * keys / regions;

    /// <summary>Operations use either one shared hot key or a uniformly chosen key of their own region.</summary>
    /// <param name="percent">The percentage of operations on the hot key, from 0 to 100.</param>
    /// <param name="settings">K is the number of keys per region. The hot key precedes those keys.</param>
    public static WanWorkload Conflict(int regions, int percent, WorkloadSettings settings) => new(
        Enumerable.Range(0, regions).Select(region => (IEnumerable<WanPart>)
        [
            new WanPart(percent, settings with { Distribution = "uniform", K = 1 }),
            new WanPart(100 - percent, OwnKeys(settings with { Min = settings.Min + 1 }, region)),
        ]),
        $"{percent} % on one hot key");

    /// <summary>Operations use their own region's keys, or else a uniformly chosen key of another region.</summary>
    /// <param name="locality">The fraction of operations on the region's own keys, from 0 to 1.</param>
    /// <param name="settings">K is the number of keys per region.</param>
    public static WanWorkload Local(int regions, double locality, WorkloadSettings settings) => new(
        Enumerable.Range(0, regions).Select(region => Enumerable.Range(0, regions).Select(home =>
            new WanPart(regions == 1 ? 1 : home == region ? locality : (1 - locality) / (regions - 1), OwnKeys(settings, home)))),
        FormattableString.Invariant($"{100 * locality:0.#} % of the operations on the region's own {settings.K} keys"));

    /// <summary>A uniform workload over the region's own range of keys.</summary>
    private static WorkloadSettings OwnKeys(WorkloadSettings settings, int region) =>
        settings with { Distribution = "uniform", Min = settings.Min + (region * settings.K) };

    /// <inheritdoc cref="WorkloadFacts"/>
    public KeyValuePair<string, string>[] Facts(string readMode) => WorkloadFacts.Of(
        [.. from parts in _regions from part in parts where part.Weight > 0 select part.Settings], Text, readMode);

    /// <summary>The operations of all clients of a run.</summary>
    internal WanOperations Begin(ulong seed) => new(_regions, seed);
}

/// <summary>Generates the operations of a run. Components with equal settings share one workload.</summary>
internal sealed class WanOperations(ImmutableArray<ImmutableArray<WanPart>> regions, ulong seed)
{
    private readonly Dictionary<WorkloadSettings, Workload> _workloads = [];
    private readonly SeededRandom _random = new(seed);

    /// <param name="region">The zero-based region.</param>
    /// <param name="client">The zero-based index of the client across all regions.</param>
    public RegionClient ForClient(int region, int client)
    {
        var parts = regions[region];
        var workloads = new Workload[parts.Length];
        for (var index = 0; index < parts.Length; index++)
        {
            var settings = parts[index].Settings;
            if (!_workloads.TryGetValue(settings, out var workload))
            {
                _workloads.Add(settings, workload = new Workload(settings, seed + (ulong)_workloads.Count));
            }

            workloads[index] = workload;
        }

        return new RegionClient(parts, workloads, client, _random.Fork(FormattableString.Invariant($"mixture {client}")));
    }
}

/// <summary>The operations of one client, one after another.</summary>
internal sealed class RegionClient
{
    private readonly double[] _cumulative;
    private readonly ClientWorkload[] _parts;
    private readonly Random _random;

    public RegionClient(ImmutableArray<WanPart> parts, Workload[] workloads, int client, Random random)
    {
        _random = random;
        _parts = Array.ConvertAll(workloads, workload => workload.ForClient(client));
        _cumulative = new double[parts.Length];
        var sum = 0.0;
        for (var index = 0; index < parts.Length; index++)
        {
            sum += parts[index].Weight;
            _cumulative[index] = sum;
        }
    }

    /// <param name="elapsed">The time since the load began.</param>
    public LoadOperation Next(TimeSpan elapsed)
    {
        var sampled = _parts.Length == 1 ? 0 : _random.NextDouble() * _cumulative[^1];
        var part = 0;
        while (part < _parts.Length - 1 && sampled >= _cumulative[part])
        {
            part++;
        }

        return _parts[part].Next(elapsed);
    }
}

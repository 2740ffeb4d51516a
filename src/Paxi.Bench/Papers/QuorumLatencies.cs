using Paxi.Bench.Model;
using Paxi.Bench.Wan;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// Measures, in each region, the round trip of an owner's phase 2 and of a steal's phase 1. The expected values follow
/// from the composite matrix and the flexible grid: phase 2 reaches the fz-th nearest region, and phase 1 reaches all
/// but the fz farthest.
/// </summary>
internal static class QuorumLatencies
{
    /// <summary>The expected delays in ms, by fz and then by region of <see cref="RegionMatrix.Composite"/>.</summary>
    public static readonly IReadOnlyList<IReadOnlyList<double>> Phase2 = Of(3, static (trips, region, fz) => QuorumDelay.WPaxosPhase2(trips, region, fz, lan: 0));

    /// <inheritdoc cref="Phase2"/>
    public static readonly IReadOnlyList<IReadOnlyList<double>> Phase1 = Of(2, static (trips, region, fz) => QuorumDelay.WPaxosPhase1(trips, region, fz, lan: 0));

    private const int OwnKeysEach = 60;
    private const int StolenEach = 12;

    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        var regions = RegionMatrix.Composite.Regions;
        var results = RunAll([.. Enumerable.Range(0, Phase2.Count).Select(fz => Owning(scale, fz)), .. Enumerable.Range(0, Phase1.Count).Select(fz => Stealing(scale, fz))], cancellation);
        var rows = new List<PaperRow>();
        for (var fz = 0; fz < Phase2.Count; fz++)
        {
            for (var region = 0; region < regions.Count; region++)
            {
                var what = $"{regions[region]}: owner-local commit, Q2 with fz = {fz}";
                var expected = Local + (fz == 0 ? Local : Phase2[fz][region]);
                rows.Add(new PaperRow(PaperSources.Own, what, "ms",
                    expected, results[fz].Samples.Percentile(50, region), ToleranceOf(expected))
                {
                    Place = new PaperPlace(
                        new PaperChart("Median commit latency at the owner (ms) over fz"), regions[region], fz),
                });
            }
        }

        for (var fz = 0; fz < Phase1.Count; fz++)
        {
            for (var region = 0; region < regions.Count; region++)
            {
                rows.Add(new PaperRow(PaperSources.Own, $"{regions[region]}: what a steal costs, Q1 with fz = {fz}",
                    "ms", Phase1[fz][region], CostOfSteal(results[Phase2.Count + fz], region), Tolerance)
                {
                    Place = new PaperPlace(new PaperChart("Cost of a steal (ms) over fz"), regions[region], fz),
                });
            }
        }

        return new PaperFindings(rows);
    }

    /// <summary>Tabulates a delay by fz and then by region.</summary>
    private static IReadOnlyList<IReadOnlyList<double>> Of(int zoneFaults, Func<IReadOnlyList<double>, int, int, double> delay)
    {
        var regions = Enumerable.Range(0, RegionMatrix.Composite.Regions.Count).ToArray();
        return [.. Enumerable.Range(0, zoneFaults).Select(fz => (IReadOnlyList<double>)[.. regions.Select(from => delay([.. regions.Select(to => RegionMatrix.Composite[from, to])], from, fz))])];
    }

    /// <summary>Each region uses only its own keys, which the replica of its first client owns.</summary>
    private static WanSettings Owning(PaperScale scale, int fz) => OfWPaxos(scale, WanWorkload.Local(Phase2[fz].Count, 1, Keys(OwnKeysEach)), fz) with
    {
        Preload = [.. OwnKeys(Phase2[fz].Count, OwnKeysEach).Select(static keys => keys with { Node = 1 })],
        Clients = fz == 0 ? 1 : scale.Choose(2, 10),
    };

    /// <summary>
    /// Each region's keys start out owned by the next region. One client per region cycles through them, and steals
    /// each on first use.
    /// </summary>
    private static WanSettings Stealing(PaperScale scale, int fz)
    {
        var regions = Phase1[fz].Count;
        var own = Enumerable.Range(0, regions).Select(region => Keys(StolenEach, region * StolenEach) with { Distribution = "order" });
        return OfWPaxos(scale, new WanWorkload(own.Select(static keys => (IEnumerable<WanPart>)[new WanPart(1, keys)]), "others' keys"), fz, "steal.adaptive = off") with
        {
            Preload = [.. Enumerable.Range(0, regions).Select(region => new WanPreload((region + 1) % regions, region * StolenEach, StolenEach))],
            Clients = 1,
            Rest = TimeSpan.FromSeconds(2),
            WarmUp = TimeSpan.Zero,
            Length = TimeSpan.FromSeconds(20),
        };
    }

    /// <summary>The mean latency of each key's first operation, minus that of its later ones.</summary>
    private static double CostOfSteal(WanResult result, int region)
    {
        var seen = new HashSet<string>();
        var stolen = new List<double>();
        var owned = new List<double>();
        foreach (var sample in result.Samples.Done(region).OrderBy(static sample => sample.Start))
        {
            (seen.Add(sample.Key) ? stolen : owned).Add(sample.Milliseconds);
        }

        return stolen.Count == StolenEach && owned.Count > 0 ? stolen.Average() - owned.Average() : double.NaN;
    }
}

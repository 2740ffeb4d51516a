using Paxi.Bench.Model;
using Paxi.Bench.Wan;
using Paxi.Protocols;
using Paxi.TestKit.World;
using static System.FormattableString;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// Checks the Paxi model in one region, with a processing cost per message: one leader's capacity falls as 1/N, and
/// latency rises with load as in an M/D/1 queue. The authors' scripts charge the network card once per broadcast, so
/// its time is included in the receive and send costs (t_i and t_o) here.
/// </summary>
internal static class LocalAreaModel
{
    private const string Source = PaperSources.Own;
    private const int Nodes = 9;

    /// <summary>A single replica is exactly an M/D/1 queue: one message in and one out per request.</summary>
    private const double AloneReadMicroseconds = 240;

    private const double AloneWriteMicroseconds = 10;

    /// <summary>The tolerance in ms for the sampled local round trips and the model's order statistic.</summary>
    private const double NetworkError = 0.02;

    /// <summary>The tolerance of a capacity, as a fraction of it.</summary>
    private const double Relative = 0.05;

    /// <summary>As in the model, each command has its own round, and the pipeline is effectively unlimited.</summary>
    private const string Unbatched = "batch.max-commands = 1\nbatch.pipeline = 1024";

    private static readonly RegionMatrix s_local = new("lan", ["LAN"], new double[1, 1]);

    private static readonly MessageCosts s_costs = new(
        TimeSpan.FromMilliseconds(Machine.M5Large.Incoming + Machine.M5Large.Transmission), TimeSpan.FromMilliseconds(Machine.M5Large.Outgoing + Machine.M5Large.Transmission), TimeSpan.Zero);

    private static readonly int[] s_sizes = [3, 5, 7, 9, 15, 25];

    private static readonly int[] s_rates = [500, 2_000, 4_000, 6_000, 7_000, 7_500];

    private const int Saturating = 8_100;
    private const int TooMuch = 9_500;
    private static readonly double[] s_loads = [0.3, 0.6, 0.8, 0.9];

    /// <summary>Three zones in one data centre, with no added delay between them.</summary>
    private static readonly RegionMatrix s_zones = new("lan", ["1", "2", "3"], new double[3, 3]);

    public static PaperFindings Capacity(PaperScale scale, CancellationToken cancellation)
    {
        var results = RunAll([.. s_sizes.Select(nodes => Saturated(scale, nodes)), InZones(scale, "paxos"), InZones(scale, "wpaxos")], cancellation);
        double[] rates = [.. results.Select(static result => result.Run.Report.OperationsPerSecond)];
        var fall = Rounds(s_sizes[0]) / Rounds(s_sizes[^1]);
        var (zones, each) = (s_zones.Regions.Count, Nodes / s_zones.Regions.Count);
        var load = ProtocolLoad.WPaxos(zones, each).Capacity / ProtocolLoad.Paxos(Nodes).Capacity;
        return new PaperFindings(
        [
            .. s_sizes.Select((nodes, index) => new PaperRow(Source, $"paxos, {nodes} replicas: the most operations", "/s", Rounds(nodes), rates[index], Relative * Rounds(nodes))
            {
                Place = new PaperPlace(
                    new PaperChart("Peak throughput (operations/s) over the number of replicas"), "paxos", nodes),
            }),
            new(Source, "paxos: the capacity of 3 replicas over that of 25", "ratio",
                fall, rates[0] / rates[s_sizes.Length - 1], Relative * fall),
            new(Source, $"wpaxos, {zones} × {each} replicas: capacity over that of paxos with {Nodes}", "ratio",
                load, rates[^1] / rates[^2], Relative * load),
        ]);
    }

    /// <summary>Saturates the leader with more clients than it can serve.</summary>
    private static WanSettings Saturated(PaperScale scale, int nodes) => Local(scale, nodes) with
    {
        Clients = 96,
        WarmUp = TimeSpan.FromSeconds(1),
        Length = TimeSpan.FromSeconds(scale.Choose(0.5, 2)),
    };

    /// <summary>
    /// Nine replicas in three zones, with thrifty quorums as the load formula assumes. One replica is the leader, or
    /// one in each zone owns all the zone's keys.
    /// </summary>
    private static WanSettings InZones(PaperScale scale, string protocol)
    {
        const int KeysEach = 100;
        return Saturated(scale, Nodes / s_zones.Regions.Count) with
        {
            Protocol = ProtocolList.Find(protocol),
            Matrix = s_zones,
            Workload = WanWorkload.Local(s_zones.Regions.Count, 1, Keys(KeysEach)),
            Preload = [.. OwnKeys(s_zones.Regions.Count, KeysEach).Select(static keys => keys with { Node = 1 })],
            Configuration = $"{Unbatched}\ngrid.fz = 0\nthrifty = on\nsteal.policy = \"null\"",
        };
    }

    /// <summary>Compares the latency under load with an M/D/1 curve, for nine replicas and for one.</summary>
    public static PaperFindings HockeyStick(PaperScale scale, CancellationToken cancellation)
    {
        var curve = LatencyCurve.MultiPaxos(Nodes);
        const double Alone = (AloneReadMicroseconds + AloneWriteMicroseconds) / 1000;

        var (warmUp, length) = (TimeSpan.FromSeconds(scale.Choose(0.4, 1)), TimeSpan.FromSeconds(scale.Choose(0.6, 5)));
        var results = RunAll(
        [
            .. s_rates.Append(Saturating).Append(TooMuch).Select(rate => Local(scale, Nodes) with { Rate = rate, Length = length, Clients = 400, WarmUp = warmUp }),
            .. s_loads.Select(load => Local(scale, 1) with
            {
                Rate = load / Alone * 1000,
                Length = TimeSpan.FromSeconds(scale.Choose(8, 120)),
                Clients = 400,
                Costs = new MessageCosts(TimeSpan.FromMicroseconds(AloneReadMicroseconds), TimeSpan.FromMicroseconds(AloneWriteMicroseconds), TimeSpan.Zero),
            }),
        ], cancellation);
        var rows = new List<PaperRow>();
        for (var index = 0; index < s_rates.Length; index++)
        {
            var (rate, samples) = (s_rates[index], results[index].Samples);
            var what = Invariant($"paxos, {Nodes} replicas, {rate:N0} operations/s: mean latency");
            rows.Add(new PaperRow(Source, what, "ms", curve.At(rate), samples.Mean(),
                NetworkError + (StandardErrors * Queueing.MD1Error(rate, curve.ServiceTime, samples.Done().Count())))
            {
                Place = new PaperPlace(new PaperChart("Mean latency of nine replicas (ms) over operations/s"), "paxos", rate),
            });
        }

        // This close to the capacity, the queue does not reach its mean length in a run, so only the rise is checked.
        var (most, over) = (results[s_rates.Length], results[s_rates.Length + 1]);
        rows.Add(Ordering(Source,
            Invariant($"paxos, {Nodes} replicas: mean latency at {Saturating:N0}/s, against twice that at {s_rates[0]}/s"),
            2 * results[0].Samples.Mean(), most.Samples.Mean(), PaperRelation.AtLeast));
        rows.Add(new PaperRow(Source, Invariant($"paxos, {Nodes} replicas: throughput when {TooMuch:N0}/s are offered"),
            "/s", curve.Capacity, over.Run.Report.OperationsPerSecond, Relative * curve.Capacity));
        for (var index = 0; index < s_loads.Length; index++)
        {
            var (load, samples) = (s_loads[index], results[s_rates.Length + 2 + index].Samples);
            var rate = load / Alone * 1000;
            rows.Add(new PaperRow("M/D/1 formula",
                Invariant($"one replica at {load:0 %} of its capacity: mean latency"), "ms",
                Alone + PaperExperiments.Local + Queueing.MD1(rate, Alone), samples.Mean(), NetworkError + (StandardErrors * Queueing.MD1Error(rate, Alone, samples.Done().Count())))
            {
                Place = new PaperPlace(new PaperChart(
                    "Mean latency of one replica (ms) over the fraction of its capacity"), "paxos", load),
            });
        }

        return new PaperFindings(rows);
    }

    private static double Rounds(int nodes) => RoundCosts.MultiPaxos(nodes, Machine.M5Large).Capacity;

    private static WanSettings Local(PaperScale scale, int nodes) => new()
    {
        Protocol = ProtocolList.Find("paxos"),
        Matrix = s_local,
        Nodes = nodes,
        Workload = WanWorkload.Same(1, Keys(1000)),
        WarmUp = TimeSpan.FromSeconds(2),
        Costs = s_costs,
        Configuration = Unbatched,
        Seed = scale.Seed,
    };
}

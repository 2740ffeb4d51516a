using Paxi.Bench.Wan;
using Paxi.Protocols;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>
/// Runs every protocol under the loads of <see cref="Locality"/>, with three replicas per region if it has owners, and
/// otherwise one. The leader, the master of VPaxos and the broker of WanKeeper are in Ohio.
/// </summary>
internal static class AllProtocols
{
    private const string Shifting = "95 %, shifting";

    private static readonly RegionMatrix s_matrix = RegionMatrix.Composite;
    private static readonly int s_ohio = s_matrix.IndexOf("O");
    private static readonly string[] s_compared = ["paxos", "epaxos", "wpaxos", "vpaxos", "wankeeper"];

    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(scale);
        var loads = scale.Choose<(string Name, double Sigma)[]>(
            [("95 % locality", Locality.At95)], [("70 % locality", Locality.At70), ("95 % locality", Locality.At95), (Shifting, Locality.At95)]);
        (string Name, string Algorithm, string More)[] lines = scale.IsQuick
            ? [.. s_compared.Select(static name => (name, name, ""))]
            : [.. ProtocolList.All.Select(static protocol => (protocol.Name, protocol.Name, "")), ("wpaxos, fz = 1", "wpaxos", "grid.fz = 1")];
        var samples = Array.ConvertAll(loads, load => lines
            .Zip(RunAll([.. lines.Select(line => Settings(scale, load.Sigma, load.Name == Shifting, line.Algorithm, line.More))], cancellation))
            .ToDictionary(static run => run.First.Name, static run => run.Second.Samples));
        var means = Array.ConvertAll(
            samples, static load => load.ToDictionary(static run => run.Key, static run => MeansOf(run.Value)));
        return new PaperFindings([.. loads.Zip(samples).SelectMany(static load => Rows(load.First.Name, load.Second))])
        {
            Table = new PaperTable(
                "Mean latency (ms) of the clients in five regions",
                [.. loads.Select(static load => load.Name)],
                [.. s_matrix.Regions, "all"],
                [
                    .. lines.OrderBy(line => means.Sum(load => load[line.Name].Average())).Select(line =>
                        (line.Name, (IReadOnlyList<double>)[.. means.SelectMany(load => load[line.Name].Append(load[line.Name].Average()))])),
                ])
            {
                Note = "Tokyo, California, Ohio, Virginia, Ireland. Half of the operations write. The protocols differ in what they promise.",
            },
        };
    }

    private static double[] MeansOf(WanSamples samples) =>
        [.. s_matrix.Regions.Select((_, region) => samples.Mean(region))];

    private static WanSettings Settings(PaperScale scale, double sigma, bool shifts, string algorithm, string more)
    {
        var (protocol, regions, count) = (ProtocolList.Find(algorithm), s_matrix.Regions.Count, scale.Choose(100, 1000));
        var keys = Keys(count, count) with { Sigma = sigma * count / 1000, Move = shifts, Speed = 250 };
        var own = $"partition = \"1:,2:1200,3:1400,4:1600,5:1800\"\nprotocol.vpaxos.master-zone = {s_ohio + 1}\n"
            + $"protocol.wankeeper.upper-zone = {s_ohio + 1}\n{more}";
        var settings = OfWPaxos(scale, WanWorkload.Normal(regions, keys), 0, own) with
        {
            Protocol = protocol,
            Preload = [.. Enumerable.Range(0, regions).Select(region => new WanPreload(region, count + (region * count / regions), count / regions))],
            Rate = scale.Choose(40, 200),
            Clients = scale.Choose(20, 400),
            WarmUp = TimeSpan.FromSeconds(scale.Choose(3, 15)),
            Length = TimeSpan.FromSeconds(scale.Choose(3, 10)),
        };

        // A protocol without owners needs no time for ownership to settle or to follow the keys.
        return protocol.Promises.Owners ? settings : EPaxosLatencies.WithProtocol(settings, algorithm) with
        {
            LeaderRegion = algorithm is "paxos" or "hpaxos" or "sdpaxos" or "raft" ? s_ohio : null,
            Length = TimeSpan.FromSeconds(scale.Choose(1, 5)),
        };
    }

    private static IEnumerable<PaperRow> Rows(string load, Dictionary<string, WanSamples> samples)
    {
        foreach (var (region, name) in s_matrix.Regions.Index())
        {
            double Of(string algorithm) => samples[algorithm].Mean(region);
            double Error(string algorithm) => StandardError(samples[algorithm].Done(region));
            string What(string algorithm, string against) => $"{name}, {load}: mean of {algorithm}, against {against}";
            PaperRow Compare(string algorithm, string other, PaperRelation relation = PaperRelation.AtMost) =>
                Ordering(PaperSources.Own, What(algorithm, other), Of(other), Of(algorithm), relation);

            var byLeader = s_matrix[region, s_ohio] + s_matrix.Nearest(s_ohio)[1];
            yield return new(PaperSources.Own, What("paxos", "the way to Ohio and its majority"), "ms",
                byLeader, Of("paxos"), Tolerance);
            yield return new(PaperSources.Own, What("epaxos", "its fast path"), "ms",
                EPaxosLatencies.FastTrip(region), Of("epaxos"), Tolerance, PaperRelation.AtLeast);
            yield return Compare("wpaxos", "epaxos");
            yield return Compare("vpaxos", "wpaxos", PaperRelation.Equal) with
            {
                Tolerance = StandardErrors * double.Hypot(Error("vpaxos"), Error("wpaxos")),
            };
            yield return Compare("wankeeper", "paxos");
        }
    }
}

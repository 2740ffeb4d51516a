using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using static System.FormattableString;
using static Paxi.Bench.Papers.PaperExperiments;

namespace Paxi.Bench.Papers;

/// <summary>Measures forks, confirmation latency and attacks, with link delay d and block interval T.</summary>
internal static class Blockchains
{
    private const string Nakamoto = "Nakamoto's formula (2008)";

    /// <summary>The mean block interval T, in ms.</summary>
    private const double Interval = 20;

    /// <summary>A miner with 10 % of the power recovers from this deficit in blocks once in 59,000 races.</summary>
    private const int MaxDeficit = 5;

    private static readonly double[] s_delays = [0.01, 0.1, 0.3, 1];
    private static readonly int[] s_depths = [1, 6, 12];

    public static PaperFindings Run(PaperScale scale, CancellationToken cancellation)
    {
        var race = Race(scale, cancellation);
        return new PaperFindings(
        [
            .. s_delays.Select(delay => Forks(scale, delay, cancellation)),
            .. s_depths.Select(depth => Confirmation(scale, depth, cancellation)),
            .. Enumerable.Range(1, 3).Select(lead => Overtaking(race, lead)),
        ]);
    }

    /// <summary>The formula assumes that the other four miners work at a block's height while it travels.</summary>
    private static PaperRow Forks(PaperScale scale, double delay, CancellationToken cancellation)
    {
        using var cluster = Start(scale, miners: 5, delay, "finality = depth, confirmations = 30");
        var (first, heights) = (cluster.Replicas[0], scale.Choose(400, 10_000));
        KeepBusy(cluster, first);
        Executions(cluster, [first], heights, cancellation);
        cluster.ThrowIfFailed();
        var forks = double.Parse(cluster.StatusOf(first)!.Find("miner", "forks")!, CultureInfo.InvariantCulture);
        return Share(PaperSources.Own, Invariant($"5 miners, d/T = {delay}: heights with a fork, 1 - exp(-0.8 d/T)"),
            1 - Math.Exp(-0.8 * delay), forks, heights) with
        {
            Place = new PaperPlace(new PaperChart("Heights with a fork (%) over d/T") { IsLogarithmicOver = true }, "", delay),
        };
    }

    /// <summary>Measures sequential writes, with finality by votes and a negligible link delay.</summary>
    private static PaperRow Confirmation(PaperScale scale, int depth, CancellationToken cancellation)
    {
        // Each depth gets its own seeds, because the rows' sampling errors would otherwise be correlated.
        var (worlds, writes) = scale.Choose((1, 60), (10, 200));
        var mean = Enumerable.Range(0, worlds).Average(world =>
            MeanLatency(scale with { Seed = scale.Seed + (ulong)(world * (1000 + depth)) }, depth, writes, cancellation));
        return new PaperRow(PaperSources.Own,
            Invariant($"3 miners, k = {depth}, T = {Interval} ms: mean latency of a write, k T"),
            "ms", depth * Interval, mean, StandardErrors * Interval * Math.Sqrt((double)depth / (worlds * writes)))
        {
            Place = new PaperPlace(new PaperChart("Mean latency of a write (ms) over the confirmations"), "", depth),
        };
    }

    private static double MeanLatency(PaperScale scale, int depth, int writes, CancellationToken cancellation)
    {
        using var cluster = Start(scale, miners: 3, delay: 0.001, Invariant($"confirmations = {depth}"));
        var client = cluster.AddClient();
        double Write()
        {
            var (started, outcome) = (cluster.World.Now, (Outcome?)null);
            client.Send(new Set("k", new byte[1]), reply => outcome = reply.Outcome);
            cluster.World.Run(() => outcome is not null, TimeSpan.FromMinutes(1));
            cancellation.ThrowIfCancellationRequested();
            return outcome == Outcome.Done ? (cluster.World.Now - started).TotalMilliseconds : double.NaN;
        }

        // The first write is not measured, because it also opens the session.
        Write();
        var mean = Enumerable.Range(0, writes).Average(_ => Write());
        cluster.ThrowIfFailed();
        return mean;
    }

    /// <summary>
    /// Partitions one of ten miners while both sides keep mining, which deliberately violates agreement. Returns, for
    /// each new block of either chain, whether the isolated miner made it.
    /// </summary>
    private static List<bool> Race(PaperScale scale, CancellationToken cancellation)
    {
        using var cluster = Start(scale, miners: 10, delay: 0.001, "finality = depth, confirmations = 30");
        var (alone, other) = (cluster.Replicas[0], cluster.Replicas[1]);
        foreach (var peer in cluster.Replicas.Skip(1))
        {
            cluster.Network.Link(alone, peer).IsCut = cluster.Network.Link(peer, alone).IsCut = true;
        }

        KeepBusy(cluster, alone);
        KeepBusy(cluster, other);
        Executions(cluster, [alone], 1, cancellation);
        var grown = Executions(cluster, [alone, other], scale.Choose(800, 20_000), cancellation);
        cluster.World.ThrowIfFailed();
        return grown.ConvertAll(replica => replica == alone);
    }

    /// <summary>Splits the blocks into races: after the others have z blocks, does the lone miner catch up?</summary>
    private static PaperRow Overtaking(List<bool> race, int lead)
    {
        var (races, won, own, others) = (0, 0, 0, 0);
        foreach (var isOwn in race)
        {
            (own, others) = isOwn ? (own + 1, others) : (own, others + 1);
            if (others >= lead && (own >= others || others - own >= MaxDeficit))
            {
                (races, won, own, others) = (races + 1, own >= others ? won + 1 : won, 0, 0);
            }
        }

        const double Odds = 0.1 / 0.9;
        var (expected, poisson) = (1.0, Math.Exp(-lead * Odds));
        for (var blocks = 0; blocks < lead; poisson *= lead * Odds / ++blocks)
        {
            expected -= poisson * (1 - Math.Pow(Odds, lead - blocks));
        }

        return Share(Nakamoto, Invariant($"1 miner of 10, cut off: catches up after z = {lead} blocks"), expected, won, races) with
        {
            Place = new PaperPlace(
                new PaperChart("Races won by an attacker with 10 % of the mining power (%) over z"), "", lead),
        };
    }

    private static PaperRow Share(string source, string what, double expected, double hits, int tries) => new(
        source, what, "%", 100 * expected, 100 * hits / tries, 100 * StandardErrors * Math.Sqrt(expected * (1 - expected) / tries));

    private static SimulatedCluster Start(PaperScale scale, int miners, double delay, string settings)
    {
        var cluster = new SimulatedCluster(ProtocolList.Find("blockchain"), new ClusterOptions
        {
            Seed = scale.Seed,
            Nodes = miners,
            Settings = Invariant($"protocol.blockchain {{ block-interval = {Interval}ms, difficulty = 2, {settings} }}"),
            Network = new NetworkOptions { Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(delay * Interval)) },
            Disk = new DiskOptions { WriteDelay = DelayDistribution.Constant(TimeSpan.Zero) },
        });
        cluster.Start();
        return cluster;
    }

    /// <summary>Submits each write long before the previous one is confirmed, so the miners never idle.</summary>
    private static void KeepBusy(SimulatedCluster cluster, ReplicaId replica)
    {
        var timeout = TimeSpan.FromMinutes(1);
        var client = cluster.AddClient([replica], settings => settings with { Timeout = timeout, RetryInterval = timeout });
        void Write()
        {
            client.Send(new Set("k", new byte[1]), static _ => { });
            cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(10 * Interval), Write);
        }

        cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(Interval), Write);
    }

    /// <summary>Runs until the replicas have executed this many blocks in total, and lists who executed each.</summary>
    private static List<ReplicaId> Executions(
        SimulatedCluster cluster, ReplicaId[] replicas, int blocks, CancellationToken cancellation)
    {
        var executed = new List<ReplicaId>();
        void Note(Moment moment, ReplicaId replica)
        {
            if (moment == Moment.Execute && replicas.Contains(replica))
            {
                executed.Add(replica);
            }
        }

        cluster.Stepped += Note;
        cluster.World.Run(() => executed.Count >= blocks || cancellation.IsCancellationRequested, TimeSpan.FromHours(1));
        cluster.Stepped -= Note;
        cancellation.ThrowIfCancellationRequested();
        return executed.Count >= blocks ? executed
            : throw new InvalidOperationException($"blockchain: {executed.Count} of {blocks} blocks in a virtual hour");
    }
}

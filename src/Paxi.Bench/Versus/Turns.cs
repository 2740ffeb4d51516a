using System.Diagnostics;
using HdrHistogram;
using Paxi.Bench.Measurement;

namespace Paxi.Bench.Versus;

/// <summary>
/// Helpers for the benchmarks that measure the systems alternately. A turn is one measurement of one system, and a
/// round has one turn of each system.
/// </summary>
internal static class Turns
{
    /// <summary>Runs the rounds. Each starts with a different system, so that the order favors none.</summary>
    /// <returns>The results, by system and then by round.</returns>
    public static async Task<List<T>[]> TakeAsync<TSystem, T>(
        IReadOnlyList<TSystem> systems, int rounds, Func<TSystem, Task<T>> turn)
    {
        List<T>[] results = [.. systems.Select(static _ => new List<T>())];
        for (var round = 0; round < rounds; round++)
        {
            for (var step = 0; step < systems.Count; step++)
            {
                var index = (round + step) % systems.Count;
                results[index].Add(await turn(systems[index]));
            }
        }

        return results;
    }

    /// <summary>The speed of a system in each round, divided by etcd's in the same round.</summary>
    /// <returns>Null for etcd itself, and if etcd has no speed to compare with.</returns>
    public static Spread? TimesEtcd<T>(List<Contender> systems, List<T>[] all, Contender system, Func<T, double> speed)
    {
        var etcd = systems.FindIndex(static one => one.Name == Contender.Etcd);
        return etcd >= 0 && system != systems[etcd] && all[etcd].All(turn => speed(turn) > 0)
            ? Spread.Of(all[systems.IndexOf(system)].Zip(all[etcd], (ours, theirs) => speed(ours) / speed(theirs)))
            : null;
    }

    /// <summary>Prints a warning, if there is one, below the row that it applies to.</summary>
    public static void Warn(TextWriter output, string? warning)
    {
        if (warning is not null)
        {
            output.WriteLine($"    warning: {warning}");
        }
    }

    /// <summary>Creates a histogram of microseconds.</summary>
    public static LongHistogram NewHistogram() => new(1, 3_600_000_000, 3);

    public static void RecordSince(this LongHistogram histogram, long timestamp) =>
        histogram.RecordTime(Stopwatch.GetElapsedTime(timestamp));

    public static void RecordTime(this LongHistogram histogram, TimeSpan time) =>
        histogram.RecordValue(Math.Clamp((long)time.TotalMicroseconds, 1, histogram.HighestTrackableValue));

    /// <summary>In milliseconds; 0 when nothing was recorded.</summary>
    public static (double P50, double P99, double Max) Percentiles(LongHistogram[] parts)
    {
        var all = NewHistogram();
        Array.ForEach(parts, all.Add);
        return all.TotalCount == 0 ? default : (all.GetValueAtPercentile(50) / 1e3, all.GetValueAtPercentile(99) / 1e3, all.GetMaxValue() / 1e3);
    }

    /// <summary>Samples the CPU time of this process, followed by the members.</summary>
    public static ProcessSample Sample(Contender system) => ProcessSample.Take([("driver", Environment.ProcessId), .. system.Processes]);

    public static Cost CostSince(ProcessSample before, Contender system, int leader, long operations)
    {
        double[] each = [.. Sample(system).Since(before).Select(use => use.Processor.TotalMicroseconds / Math.Max(1, operations))];
        return new Cost(each.Skip(1).Sum(), each[1 + leader], each[0]);
    }
}

/// <summary>Processor time for one operation, in microseconds.</summary>
/// <param name="Servers">The total of the three members.</param>
/// <param name="Leader">The part of that which the leader used.</param>
internal sealed record Cost(double Servers, double Leader, double Driver)
{
    public const string Heading = "servers  leader  driver";

    public static Cost MedianOf(IReadOnlyList<Cost> turns) => new(
        Spread.Of(turns.Select(static turn => turn.Servers)).Median,
        Spread.Of(turns.Select(static turn => turn.Leader)).Median,
        Spread.Of(turns.Select(static turn => turn.Driver)).Median);

    public override string ToString() => $"{Servers,7:0.0} {Leader,7:0.0} {Driver,7:0.0}";
}

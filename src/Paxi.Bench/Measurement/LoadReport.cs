using HdrHistogram;
using Paxi.Node.Common;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Linearizability;

namespace Paxi.Bench.Measurement;

/// <summary>Latencies in milliseconds.</summary>
internal sealed record LatencySummary(double Mean, double P50, double P95, double P99, double P999, double Max)
{
    private const double PerMillisecond = 1e6;

    /// <summary>Null if no latency was recorded, so that a report does not show the zeros as results.</summary>
    internal LatencySummary? Measured => Max > 0 ? this : null;

    /// <param name="nanoseconds">The latencies. An empty histogram gives all zeros.</param>
    public static LatencySummary Of(LongHistogram nanoseconds)
    {
        if (nanoseconds.TotalCount == 0)
        {
            return new LatencySummary(0, 0, 0, 0, 0, 0);
        }

        double At(double percentile) => nanoseconds.GetValueAtPercentile(percentile) / PerMillisecond;
        return new LatencySummary(
            nanoseconds.GetMean() / PerMillisecond, At(50), At(95), At(99), At(99.9), nanoseconds.GetMaxValue() / PerMillisecond);
    }
}

/// <summary>The traffic from one replica to another.</summary>
/// <param name="Messages">The number of messages. Several may share one Akka.Remote envelope.</param>
/// <param name="Bytes">The serialized size of the envelopes, without Akka.Remote and TCP framing.</param>
internal readonly record struct LinkUse(string From, string To, long Messages, long Bytes);

/// <summary>The measurements of one run.</summary>
internal sealed record LoadReport
{
    /// <summary>The protocol, or a system for comparison such as <c>echo</c> or <c>etcd</c>.</summary>
    public required string Algorithm { get; init; }

    public required int Replicas { get; init; }

    public required int Clients { get; init; }

    /// <summary>The length of the measurement window.</summary>
    public required double Seconds { get; init; }

    /// <summary>Operations done in the window.</summary>
    public required long Operations { get; init; }

    /// <summary>Operations that certainly had no effect.</summary>
    public required long Errors { get; init; }

    /// <summary>Operations whose outcome is unknown.</summary>
    public required long Unknown { get; init; }

    public required LatencySummary Latency { get; init; }

    /// <summary>Arrivals per second of an open loop; 0 for a closed one.</summary>
    public double Rate { get; init; }

    /// <summary>The open-loop arrivals that were dropped because all clients were busy.</summary>
    public long Missed { get; init; }

    /// <summary>The missed arrivals as a fraction of all arrivals.</summary>
    internal double MissedShare => Missed == 0 ? 0 : (double)Missed / (Missed + Operations + Errors + Unknown);

    /// <summary>The words that follow a percentile if it omits missed arrivals; otherwise empty.</summary>
    internal string Omitted =>
        Missed == 0 ? "" : $", without {ValueText.Counted(Missed, "missed arrival")} ({MissedShare * 100:0.##} %)";

    /// <summary>How late an open loop started its operations, which the latencies include; otherwise null.</summary>
    public LatencySummary? Lateness { get; init; }

    /// <summary>Null if the history was not checked, or if the checker reached a limit.</summary>
    public bool? Linearizable { get; init; }

    /// <summary>The checker's verdict in one line; null if the history was not checked.</summary>
    public string? Check { get; init; }

    /// <summary>A linearizability violation that the protocol permits, and so is no failure; or null.</summary>
    public CheckReport? Anomaly { get; init; }

    /// <summary>False for a protocol that does not guarantee linearizability.</summary>
    internal bool OwesLinearizability =>
        !KnownProtocols.All.Any(protocol => protocol.Name == Algorithm && !protocol.Promises.Linearizable);

    /// <summary>Operations done in each second.</summary>
    public IReadOnlyList<long> PerSecond { get; init; } = [];

    /// <summary>The resource usage of the load generator, followed by that of the replicas.</summary>
    public IReadOnlyList<ProcessUse> Processes { get; init; } = [];

    /// <summary>The busy fraction of the usable cores, from 0 to 1; null if unknown.</summary>
    public double? MachineBusy { get; init; }

    internal CpuUse? Cpu { get; init; }

    /// <summary>Null unless this is a latency measurement that was short of CPU time.</summary>
    internal string? Warning => CpuUse.MeasuresLatency(Clients, Rate) ? CpuUse.Warning([Cpu]) : null;

    /// <summary>Why the throughput or the latencies are missing; null if neither is.</summary>
    internal string? MissingResults => (Operations, Latency.Measured) switch
    {
        (0, _) => "no operation completed during the measurement",
        (_, null) => "no operation that started during the measurement succeeded, so no latency is known",
        _ => null,
    };

    internal IEnumerable<string> Warnings => new[] { MissingResults, Warning }.OfType<string>();

    /// <summary>The build that ran the replicas; null if the benchmark did not start <c>paxi server</c>.</summary>
    internal string? Server { get; init; }

    /// <summary>The prefix of the keys in a cluster that was already running; otherwise null.</summary>
    internal string? KeyPrefix { get; init; }

    /// <summary>The share of writes, the keys, the value size and the read mode, as names and values.</summary>
    internal IReadOnlyList<KeyValuePair<string, string>> Workload { get; init; } = [];

    /// <summary>What a reader must know about the setup to interpret the results, one line each.</summary>
    internal IReadOnlyList<string> Notes { get; init; } = [];

    /// <summary>The sums of the replicas' counters, by <c>role.name</c>; empty if unavailable.</summary>
    public IReadOnlyDictionary<string, long> Counters { get; init; } = ReplicaCounters.None;

    /// <summary>The traffic on each link between replicas; empty if unavailable.</summary>
    public IReadOnlyList<LinkUse> Links { get; init; } = [];

    /// <summary>The message of the first error.</summary>
    public string? FirstError { get; init; }

    public double OperationsPerSecond => Seconds > 0 ? Operations / Seconds : 0;

    /// <summary>The CPU time per operation of the busiest replica; 0 if none was measured.</summary>
    internal double BusiestReplicaMicroseconds =>
        Processes.Skip(1).Select(MicrosecondsPerOperation).DefaultIfEmpty().Max();

    /// <summary>Microseconds of processor time that this process used for each operation; 0 without any.</summary>
    public double MicrosecondsPerOperation(ProcessUse use) => Operations > 0 ? use.Processor.TotalMicroseconds / Operations : 0;

    /// <summary>Divides one counter by another; null if either is missing or the divisor is 0.</summary>
    public double? Ratio(string counter, string per) =>
        Counters.TryGetValue(counter, out var count) && Counters.TryGetValue(per, out var each) && each > 0 ? (double)count / each : null;

    /// <summary>Divides a counter by the operations; null if it is missing or there were no operations.</summary>
    public double? PerOperation(string counter) => Operations > 0 && Counters.TryGetValue(counter, out var count) ? (double)count / Operations : null;

    /// <summary>The cores that this process kept busy.</summary>
    public double Cores(ProcessUse use) => Seconds > 0 ? use.Processor.TotalSeconds / Seconds : 0;

    /// <summary>Checks the history for linearizability, and returns a copy with the verdict.</summary>
    /// <param name="history">The operations of all clients, including the warm-up.</param>
    public LoadReport Judged(History history)
    {
        // Even a history without conflicts takes about 10 s for each million operations.
        var limits = new CheckLimits();
        var time = limits.Time * Math.Max(1, history.Operations.Count / 1e6);
        var check = LinearizabilityChecker.Check(history, limits with { Time = time });
        var verdict = check.Verdict switch
        {
            Verdict.Yes when !OwesLinearizability => $"no anomaly in this run, but {Algorithm} is {CheckReport.NotPromised}",
            Verdict.No when !OwesLinearizability => $"{CheckReport.NotPromised}; key {check.Key}: {check.Reason}",
            Verdict.Yes => "linearizable",
            Verdict.No => $"NOT linearizable, key {check.Key}: {check.Reason}",
            _ => $"undecided: {check.Reason}",
        };
        return this with
        {
            Linearizable = check.Verdict switch { Verdict.Yes => true, Verdict.No => false, _ => null },
            Anomaly = check.Verdict == Verdict.No && !OwesLinearizability ? check : null,
            Check = $"{verdict} ({ValueText.Counted(check.Operations, "operation")}, warm-up included, "
                + $"checked in {check.Elapsed.TotalSeconds:0.0} s)",
        };
    }
}

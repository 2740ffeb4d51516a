using BenchmarkDotNet.Attributes;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;

namespace Paxi.Bench.Micro;

/// <summary>Measures a simulation and its checks: three replicas, 100 operations, with or without faults.</summary>
[MemoryDiagnoser]
public class SimulatorBenchmark
{
    /// <summary>A value of <c>paxi simulate --faults</c>.</summary>
    [Params("none", "swarm")]
    public string Faults { get; set; } = "none";

    [Benchmark]
    public long Paxos() => Run("paxos", zones: 1);

    [Benchmark]
    public long WPaxos() => Run("wpaxos", zones: 3);

    /// <returns>The number of messages, so that the run is not optimized away.</returns>
    private long Run(string algorithm, int zones)
    {
        var report = SimulationRun.Run(ProtocolList.Find(algorithm), new RunOptions
        {
            Seed = 7,
            Zones = zones,
            Nodes = 3 / zones,
            Operations = 100,
            Clients = 8,
            Faults = FaultChoice.Parse(Faults),
        });
        return report.Passed ? report.Messages : throw new InvalidOperationException($"seed 7 of {algorithm} failed: {report.Violation}{report.Undecided}");
    }
}

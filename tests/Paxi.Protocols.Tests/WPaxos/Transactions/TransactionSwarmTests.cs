using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// The seeds whose clients send many transactions, and whose coordinators crash. That is one seed in six. Set
/// <c>PAXI_SEEDS=first..last</c> to run all such seeds of a range.
/// </summary>
[Trait("Category", "swarm")]
public sealed class TransactionSwarmTests(ITestOutputHelper output)
{
    private static readonly string[] s_required =
    [
        "recoveries that aborted a record", "recoveries that completed a decided record",
        "recoveries that repeated a joint round", "upgrades finished from level 7",
    ];

    private static readonly int[][] s_shapes = [[3], [1, 1, 1], [3, 3], [3, 3, 3]];

    /// <summary>Without a range, it ends when every counter is positive.</summary>
    [Fact]
    public void Transactions_survive_each_kind_of_recovery_and_an_upgrade()
    {
        var range = Environment.GetEnvironmentVariable("PAXI_SEEDS");
        var bounds = Array.ConvertAll((range ?? "1..600").Split(".."), static bound => ulong.Parse(bound, null));
        var (coverage, failures) = (new Coverage(), new List<string>());
        for (var seed = bounds[0]; seed <= bounds[^1] && (range is not null || Missing().Any()); seed++)
        {
            var options = new RunOptions { Seed = seed, ZoneSizes = [.. s_shapes[seed % 4]], Operations = 450 };
            if (SimulationRun.SamplePlan(WPaxosProtocol.WPaxos, options).Focus != RunFocus.Transactions)
            {
                continue;
            }

            var report = SimulationRun.Run(WPaxosProtocol.WPaxos, options);
            coverage.Add(report.Coverage);
            coverage["runs"]++;
            if (report.Violation is { } violation)
            {
                var shape = $"--zones {options.ZoneSizes.Length} --nodes {string.Join(',', options.ZoneSizes)}";
                failures.Add($"paxi simulate --algorithm wpaxos {shape}"
                    + $" --ops {options.Operations} --clients {options.Clients} --seed {seed}: {violation}");
            }
        }

        coverage.Values.ToList().ForEach(counter => output.WriteLine($"{counter.Key}: {counter.Value}"));
        Assert.True(failures.Count == 0, string.Join('\n', failures));
        Assert.Empty(range is null ? Missing() : []);

        IEnumerable<string> Missing() => s_required.Where(name => coverage[name] == 0);
    }
}

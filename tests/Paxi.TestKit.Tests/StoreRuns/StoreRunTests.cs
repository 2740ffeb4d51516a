using System.Text.Json;
using Paxi.Protocols;
using Paxi.TestKit.Checks;
using Paxi.TestKit.CommandLine;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.TestKit.Tests.StoreRuns;

[Trait("Category", "medium")]
public sealed class StoreRunTests
{
    private const string Answers = "answers of the store";

    private static readonly RunOptions Small = new() { Workload = WorkloadKind.Store, Zones = 1, Nodes = 3, Operations = 400, Clients = 8 };

    [Theory]
    [InlineData("paxos")]
    [ExtendedData("chain")]
    [ExtendedData("hpaxos")]
    [ExtendedData("sdpaxos")]
    [InlineData("raft")]
    [ExtendedData("blockchain")]
    [Trait("Category", "swarm")]
    public void Protocols_with_one_log_keep_every_promise_of_the_store_under_the_swarm(string algorithm)
    {
        var coverage = Passed(algorithm, seeds: 4);
        string[] exercised =
            ["revisions", "leases that ran out", "changes watched", "changes pushed", "locks taken", "further pages"];
        Assert.All(exercised, what => Assert.True(coverage[what] > 0, what));
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("epaxos")]
    [Trait("Category", "swarm")]
    public void Protocols_without_one_log_are_linearizable_with_conditions_on_single_keys(string algorithm) =>
        Assert.True(Passed(algorithm, seeds: 2)["conditionals done"] > 0);

    [Fact]
    public void A_seed_gives_the_same_run_twice() => Assert.Equal(Run("paxos", Small).TraceHash, Run("paxos", Small).TraceHash);

    [Theory]
    [InlineData(StoreBug.FastClock, StoreCheck.NotEarly)]
    [InlineData(StoreBug.SlowClock, StoreCheck.NotLate)]
    [InlineData(StoreBug.MissingChange, StoreCheck.Watches)]
    [InlineData(StoreBug.CompactsTooFar, StoreCheck.Watches)]
    [InlineData(StoreBug.IgnoredCondition, Answers)]
    [InlineData(StoreBug.PutTwice, Answers)]
    [InlineData(StoreBug.RevisionLostInSnapshot, Answers)]
    [Trait("Category", "swarm")]
    public void A_planted_bug_is_found(StoreBug bug, string check) => Assert.Equal(check, FirstFailure(bug).Violation!.Check);

    [Fact]
    public void The_store_in_its_wrapper_passes_without_a_bug() =>
        Assert.Null(Run("paxos", Small with { WrapStore = store => new PlantedStore(store, StoreBug.None) }).Violation);

    [Fact]
    public void A_failure_is_shortened_and_shows_what_clients_saw()
    {
        var failed = FirstFailure(StoreBug.PutTwice);
        var shortened = RunShrinker.Shrink(ProtocolList.Find("paxos"), failed, TimeSpan.FromMinutes(1));
        Assert.Equal(Answers, shortened.Violation?.Check);
        Assert.InRange(shortened.Operations, 1, failed.Operations);
        Assert.Empty(shortened.Plan.Events);
        Assert.Contains(shortened.Calls, line => line.Contains(": put ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1, 9, 12, null)]
    [InlineData(2, 7, 8, "clients 1 and 2 both hold l with fence 7")]
    [InlineData(2, 9, 10, "client 1 holds l with fence 7 at revision 10, and client 2 with fence 9 at revision 10")]
    [InlineData(2, 5, 11, "client 2 holds l with fence 5 at revision 11, and client 1 with fence 7 at revision 8")]
    public void Two_holders_of_a_fence_and_fences_that_do_not_ascend_are_found(long client, long fence, long revision, string? message)
    {
        var locks = new LockCheck();
        var suite = new CheckSuite([locks], () => TimeSpan.Zero);
        locks.Holds("l", client: 1, fence: 7, revision: 8);
        locks.Holds("l", client: 1, fence: 7, revision: 10);
        locks.Holds("l", client, fence, revision);
        Assert.Equal(message, suite.Violation?.Message);
    }

    [Fact]
    public void The_command_names_the_workload_where_it_repeats_a_seed()
    {
        var options = new SimulateOptions { Algorithm = "paxos", Workload = "store", Zones = 1, Operations = 50, Json = true };
        var (status, output, _) = Simulate(options);
        Assert.Equal(SimulateCommand.Good, status);
        using var json = JsonDocument.Parse(output.Split('\n', StringSplitOptions.RemoveEmptyEntries)[^1]);
        Assert.Equal(1, json.RootElement.GetProperty("passed").GetInt32());
        Assert.EndsWith("--seed 7 --ops 50 --clients 16 --faults swarm --workload store", options.Reproduce(7), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("paxos", "shop", "--workload shop is unknown; expected keys, store, scans or locks")]
    [InlineData("abd", "store", "--workload store needs a protocol with transactions, such as paxos; abd has none")]
    public void A_workload_that_cannot_run_is_refused_in_one_line(string algorithm, string workload, string message)
    {
        var (status, _, error) = Simulate(new SimulateOptions { Algorithm = algorithm, Workload = workload });
        Assert.Equal((SimulateCommand.BadUsage, message), (status, error.TrimEnd()));
    }

    private static (int Status, string Output, string Error) Simulate(SimulateOptions options)
    {
        using StringWriter output = new(), error = new();
        return (SimulateCommand.Run(options, ProtocolList.Find, output, error), output.ToString(), error.ToString());
    }

    private static RunReport Run(string algorithm, RunOptions options) => SimulationRun.Run(ProtocolList.Find(algorithm), options);

    private static Coverage Passed(string algorithm, ulong seeds)
    {
        var coverage = new Coverage();
        for (var seed = 1UL; seed <= seeds; seed++)
        {
            var report = Run(algorithm, Small with { Seed = seed });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
            coverage.Add(report.Coverage);
        }

        return coverage;
    }

    private static RunReport FirstFailure(StoreBug bug) => Enumerable.Range(1, 20)
        .Select(seed => Run("paxos", Small with { Seed = (ulong)seed, WrapStore = store => new PlantedStore(store, bug) }))
        .First(static report => !report.Passed);
}

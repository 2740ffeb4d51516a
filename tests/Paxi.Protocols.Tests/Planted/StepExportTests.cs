using System.Text.Json.Nodes;
using Paxi.TestKit.CommandLine;
using Xunit;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>The steps that <c>spec/check</c> judges. With <c>PAXI_STEPS=DIR</c> those of planted bugs are left there for it.</summary>
[Trait("Category", "medium")]
public sealed class StepExportTests : IDisposable
{
    private static readonly SimulateOptions s_small = new() { Algorithm = "paxos", Zones = 1, Operations = 20, Faults = "none" };

    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-steps").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("vote below the promise")]
    [InlineData("quorums that do not intersect")]
    [InlineData("catch-up with undecided votes")]
    [InlineData("thief that skips what was accepted")]
    [InlineData("stealing without the ballot check")]
    [InlineData("grid quorums as the paper prints them")]
    public void A_run_that_fails_has_its_steps(string name)
    {
        var bug = PlantedBugs.Find(name);
        using var steps = new StringWriter { NewLine = "\n" };
        var seed = PlantedSearch.Require(bug).Seed;
        var report = (bug with { Options = bug.Options with { Steps = steps } }).Run(seed);
        Assert.NotNull(report?.Violation);
        var lines = steps.ToString().TrimEnd().Split('\n').Select(line => JsonNode.Parse(line)!).ToList();
        Assert.Equal(bug.Protocol.Name, (string?)lines[0]["algorithm"]);
        Assert.Contains(lines, line => (string?)line["step"] == "promise");
        Export(bug, steps.ToString());
    }

    /// <summary>The run is directed, because a run of the swarm need not show the wrong proposal as a vote.</summary>
    [Fact]
    public void A_run_that_fails_by_the_vote_of_the_lowest_ballot_has_the_wrong_proposal_with_any_seed()
    {
        var bug = PlantedBugs.Find("vote of the lowest ballot taken");
        for (var seed = 1UL; seed <= 3; seed++)
        {
            var (right, wrong) = (LowestBallotRun.Of(bug.Right, seed), LowestBallotRun.Of(bug, seed));

            var (earlier, later) = (right.Batches[0], right.Batches[1]);
            Assert.NotEqual(earlier, later);
            Assert.Equal([earlier, later, later], right.Batches);
            Assert.Equal([earlier, later, earlier], wrong.Batches);
            Export(bug, wrong.Steps);
        }
    }

    [Fact]
    public void Each_seed_has_a_file_and_runs_as_without_one()
    {
        var options = s_small with { Seeds = (1, 2) };
        Assert.Equal(Run(options), Run(options with { StepsDirectory = _directory }));
        Assert.Equal(["paxos-1.jsonl", "paxos-2.jsonl"], Directory.GetFiles(_directory).Select(Path.GetFileName).Order());
        var steps = File.ReadLines(Path.Combine(_directory, "paxos-2.jsonl")).Skip(1);
        Assert.Equal(
            ["start", "promise", "lead", "vote", "decide"],
            steps.Select(line => (string?)JsonNode.Parse(line)!["step"]).Distinct());
    }

    [Theory]
    [InlineData("paxos", "--steps must be a directory that can be written; ")]
    [InlineData("abd", "--steps needs a protocol that decides slots")]
    public void What_cannot_be_written_is_wrong_usage(string algorithm, string expected)
    {
        var file = Path.Combine(_directory, "file");
        File.WriteAllText(file, "");
        var (status, line) = Run(s_small with { Algorithm = algorithm, StepsDirectory = file });
        Assert.Equal(SimulateCommand.BadUsage, status);
        Assert.StartsWith(expected, line, StringComparison.Ordinal);
    }

    private static void Export(PlantedBug bug, string steps)
    {
        if (Environment.GetEnvironmentVariable("PAXI_STEPS") is { } directory)
        {
            File.WriteAllText(Path.Combine(directory, $"{bug.Name}.jsonl"), steps);
        }
    }

    /// <returns>The last line is the trace hash, or the error.</returns>
    private static (int Status, string LastLine) Run(SimulateOptions options)
    {
        using var output = new StringWriter { NewLine = "\n" };
        var status = SimulateCommand.Run(options, ProtocolList.Find, output, output);
        return (status, output.ToString().TrimEnd().Split('\n')[^1]);
    }
}

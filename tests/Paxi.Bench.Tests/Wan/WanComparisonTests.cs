using System.CommandLine;
using System.Text.Json;
using Paxi.Bench.Cli;
using Paxi.Bench.Processes;
using Paxi.Bench.Runs;
using Paxi.Bench.Wan;
using Paxi.Node.Cli;
using Xunit;

namespace Paxi.Bench.Tests.Wan;

public sealed class WanComparisonTests
{
    private const string Small = "--regions C,O,V --nodes 1 --clients 2 --K 3 --warm-up 2 --seconds 1";

    [Fact]
    [Trait("Category", "swarm")]
    public async Task One_report_has_each_candidate_and_value_with_reads_apart_from_writes()
    {
        using var folder = new TemporaryDirectory(null);
        var (error, output) = (new StringWriter(), new StringWriter());
        string[] arguments =
        [
            "wan", "epaxos", "leases=paxos:--set 'read = leader'", "--out", folder.Path,
            .. $"{Small} --rate 20 --leader O --over writes=0.5,1 --json".Split(' '),
        ];

        var status = await BenchCommandLine.RunAsync(BenchCommandLine.Create(), arguments, error, output);

        Assert.True(status == ExitStatus.Good, error.ToString());
        var points = JsonElement.Parse(output.ToString()).GetProperty("points").EnumerateArray().ToList();
        const string Leases = "leases (paxos --set 'read = leader')";
        Assert.Equal(
            [("epaxos", 0.5), (Leases, 0.5), ("epaxos", 1.0), (Leases, 1.0)],
            points.Select(point => ($"{point.GetProperty("candidate")}", point.GetProperty("value").GetDouble())));
        JsonElement InOhio(int point, string operation) =>
            points[point].GetProperty("report").GetProperty("regions")[1].GetProperty(operation);
        Assert.InRange(InOhio(1, "reads").GetProperty("p50").GetDouble(), 0, 1);
        Assert.InRange(InOhio(1, "writes").GetProperty("p50").GetDouble(), 11, 13);
        Assert.Equal(JsonValueKind.Null, InOhio(3, "reads").ValueKind);
        Assert.Equal(1 + (4 * 3 * 2), File.ReadAllLines(Path.Combine(folder.Path, "wan.csv")).Length);
        Assert.True(File.Exists(Path.Combine(folder.Path, "charts", "reads.png")));
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_forwarded_command_counts_once()
    {
        var settings = Read(
            $"{Small} --rate 40 --workload local --locality 0 --preload own", "wpaxos:--set steal.threshold=1000");

        var result = WanExperiment.Run(settings);

        Assert.InRange((double)result.Forwarded / result.Run.Report.Operations, 0.8, 1.2);
        Assert.StartsWith("wpaxos (steal.threshold=1000): ", result.Run.Title, StringComparison.Ordinal);
    }

    [Fact]
    public void A_candidate_replaces_common_options_and_adds_settings()
    {
        var settings = Read($"{Small} --set grid.fz=1", "wpaxos:--nodes 3 --set paxi.read=leader");

        Assert.Equal((3, 2, "grid.fz=1\nread=leader"), (settings.Nodes, settings.Clients, settings.Configuration));
    }

    [Fact]
    public void The_cost_of_sending_is_for_each_receiver()
    {
        var costs = Read($"{Small} --t-in 5 --t-out 7", "raft").Costs;

        Assert.Equal(new(TimeSpan.FromMicroseconds(5), TimeSpan.Zero, Send: TimeSpan.FromMicroseconds(7)), costs);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Every_parameter_of_a_sweep_changes_the_run() => Assert.All(SweepAxis.Names, axis =>
    {
        (string, long) Run(double value)
        {
            var result = WanExperiment.Run(Read(Small, "paxos:--warm-up 0 --seconds 0.5", axis, value));
            return (result.TraceHash, result.Bytes);
        }

        var (one, other) = axis switch
        {
            "locality" or "writes" => (0.1, 1),
            "conflict" or "sizes" or "rate" => (10, 90),
            _ => (2, 3),
        };
        Assert.NotEqual(Run(one), Run(other));
    });

    private static WanSettings Read(string common, string candidate, string? axis = null, double? value = null)
    {
        var (options, command) = (new WanOptions(), new Command("wan"));
        options.AddTo(command);
        var parsed = command.Parse(common);
        return options.Read(parsed, options.ReadCandidates(parsed, [candidate], axis)[0], axis, value);
    }
}

using System.CommandLine;
using Paxi.Bench.MultiRegion;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary>The options of <c>regions</c> that select its workload.</summary>
internal sealed class RegionWorkloadOptions
{
    private const string Realistic = "realistic";

    private readonly Option<string?> _workload = BenchOptions.Choice("--workload",
        "a few busy keys, or many skewed keys that the leader's region writes first (default: busy)",
        "busy", Realistic);
    private readonly Option<long> _keys = BenchOptions.Integer(
        "--total-keys", "realistic: the number of keys of all regions together", 100_000, 100, 10_000_000);
    private readonly Option<long> _periods = BenchOptions.Integer(
        "--periods", "realistic: report latencies for this many parts of --settle and --seconds", 5, 1, 20);

    public void AddTo(Command command)
    {
        command.Add(_workload);
        command.Add(_keys);
        command.Add(_periods);
    }

    /// <summary>Null for the default workload.</summary>
    /// <exception cref="UsageException">An option would have no effect.</exception>
    public RealisticWorkload? Read(ParseResult parsed)
    {
        if (parsed.GetValue(_workload) == Realistic)
        {
            return new RealisticWorkload((int)parsed.GetValue(_keys), (int)parsed.GetValue(_periods));
        }

        return parsed.GetResult(_keys) is { Implicit: false } || parsed.GetResult(_periods) is { Implicit: false }
            ? throw new UsageException("--total-keys and --periods need --workload realistic")
            : null;
    }
}

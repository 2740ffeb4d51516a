using System.CommandLine;
using Paxi.Bench.Comparisons;
using Paxi.Bench.MultiRegion;
using Paxi.Bench.Processes;
using Paxi.Node.Common;
using Paxi.Node.Configuration;

namespace Paxi.Bench.Cli;

/// <summary>The options with which <c>regions</c> and <c>queue</c> select their clusters.</summary>
/// <param name="offered">The systems that the command can measure.</param>
/// <param name="defaults">The systems that it measures without <c>--systems</c>.</param>
/// <param name="nodes">The default of <c>--nodes</c>.</param>
internal sealed class RegionClusterOptions(
    IReadOnlyList<RegionSystem> offered, IReadOnlyList<RegionSystem> defaults, int nodes)
{
    private readonly Option<string?> _regions = BenchOptions.Text(
        "--regions", "R,R", $"the regions to emulate, from {Regions.Choices} (default: C,O,V)");
    private readonly Option<string?> _systems = BenchOptions.Text(
        "--systems", "S,S", $"the systems to measure (default: {Names(defaults)}); any of: "
            + string.Join("; ", offered.Select(static system => $"{system.Name} ({system.Legend})")));
    private readonly Option<string?> _leader = BenchOptions.Text(
        "--leader", "R", "the region of the leaders of etcd and paxos (default: the one nearest to the others)");
    private readonly Option<long> _nodes = BenchOptions.Integer(
        "--nodes", "the number of wpaxos replicas in each region", nodes, 1, 5);
    private readonly BuildOption _paxi = new();
    private readonly Option<string?> _program = BenchOptions.Text(
        "--program", "FILE", "the etcd executable (default: etcd)");
    private readonly Option<string?> _data = BenchOptions.Text(
        "--data", "DIR", "the parent directory for temporary data (default: the system's temporary directory)");
    private readonly Option<string?> _set = BenchOptions.Text("--set", "HOCON", "settings for the Paxi replicas");

    public static string Names(IEnumerable<RegionSystem> systems) =>
        string.Join(',', systems.Select(static system => system.Name));

    /// <summary>Checks that this machine can run the clusters as processes.</summary>
    /// <returns>The version of etcd; null if it is not measured.</returns>
    public static async Task<string?> CheckMachineAsync(RegionSpec spec, CancellationToken cancellation)
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new UsageException(
                "this command requires Linux, because it uses /proc to find the process that opened a connection");
        }

        return spec.Systems.Contains(RegionSystem.Etcd)
            ? await EtcdCluster.VersionAsync(spec.Program, "leave etcd out of --systems", cancellation)
            : null;
    }

    public void AddTo(Command command)
    {
        foreach (var option in new Option[] { _regions, _systems, _leader, _nodes, _paxi, _program, _data, _set })
        {
            command.Add(option);
        }
    }

    /// <returns>A specification without a load.</returns>
    public RegionSpec Read(ParseResult parsed)
    {
        var regions = Regions.Parse(parsed.GetValue(_regions) ?? "C,O,V");
        return new RegionSpec
        {
            Regions = regions,
            Systems = parsed.GetValue(_systems) is { } names ? Systems(names) : defaults,
            Leader = parsed.GetValue(_leader) is not { } name ? RegionSpec.Center(regions)
                : regions.ZoneOf(name) ?? throw new UsageException(
                    $"--leader is '{name}'; expected one of {string.Join(", ", regions.Names)}, or its letter"),
            Nodes = (int)parsed.GetValue(_nodes),
            Build = _paxi.Read(parsed) ?? PaxiBuild.Included,
            Program = parsed.GetValue(_program) ?? "etcd",
            Data = parsed.GetValue(_data),
            Settings = parsed.GetValue(_set),
        };
    }

    /// <summary>Like <see cref="Read"/>, but for the simulator, which runs only the included build of Paxi.</summary>
    public RegionSpec ReadSimulated(ParseResult parsed)
    {
        if (new[] { _paxi, _program, _data }.FirstOrDefault(option => parsed.GetValue(option) is not null) is { } given)
        {
            throw new UsageException($"{given.Name} has no effect with --simulate");
        }

        var spec = Read(parsed);
        return parsed.GetValue(_systems) is not null && spec.Systems.Contains(RegionSystem.Etcd)
            ? throw new UsageException("etcd cannot be simulated; leave it out of --systems")
            : spec with { Systems = [.. spec.Systems.Except([RegionSystem.Etcd])] };
    }

    private RegionSystem[] Systems(string text) =>
    [
        .. text.Split(',').Distinct().Select(name => offered.FirstOrDefault(system => system.Name == name)
            ?? throw new UsageException($"--systems is '{text}'; expected one or more of {Names(offered)}")),
    ];
}

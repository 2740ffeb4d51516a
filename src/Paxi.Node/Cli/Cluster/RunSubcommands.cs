using System.CommandLine;
using Paxi.Actors.Configuration;
using Paxi.Node.Common;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Paxi.Protocols;

namespace Paxi.Node.Cli;

/// <summary><c>up</c> and <c>server</c>: run replicas in this process until Ctrl-C.</summary>
internal static class RunSubcommands
{
    private const int MaxZones = 16;
    private const int MaxNodes = 16;
    private const int NodesInRegion = 3;

    /// <summary>The protocol of <c>up</c> if no file names one. It is that of the sample configuration.</summary>
    private const string WithoutFile = "wpaxos";

    public static IEnumerable<Subcommand> Create(CliContext context) =>
        [Up(context), Server(context), BootstrapSubcommand.Create(context), InitSubcommand.Create(context)];

    public static Option<string?> Algorithm(string help) =>
        Inputs.Choice("--algorithm", "A", $"{help}: {Inputs.OneOf(AlgorithmNames)}", AlgorithmNames);

    private static string[] AlgorithmNames => [.. ProtocolList.All.Select(protocol => protocol.Name)];

    private static Subcommand Up(CliContext context)
    {
        var shared = new SharedOptions();
        var zones = Inputs.Number(
            "--zones", "Z",
            "with --nodes: run this many zones on this machine, and ignore the addresses in the file", 1, MaxZones);
        var nodes = Inputs.Number("--nodes", "N", "the number of replicas in each zone", 1, MaxNodes);
        var regionList = Inputs.Word(
            "--regions", "R,R",
            $"place each zone in a region, and emulate the round-trip times between them: {Regions.Choices}");
        var etcd = Inputs.Number("--etcd-port", "PORT",
            "serve the etcd API: the first replica uses this port, and the others use the following "
            + "ones",
            1, ushort.MaxValue);
        var subcommand = new Subcommand("up", HelpGroup.Run, "Run all replicas in this process", "paxi up")
        {
            InShell = false,
            KeepsHangups = true,
            Notes =
            [
                "Without a configuration file, this runs a built-in sample of nine wpaxos replicas, "
                + "which the other commands find automatically. paxi init writes a file for three paxos replicas.",
                "With --regions, a file must have one zone for each region, numbered from 1. Without a file, each "
                + "region gets three replicas, or --nodes. Each delay is rounded up to a millisecond, adds to that of "
                + "paxi slow, and does not apply to Akka.Cluster. You can change the regions at a restart.",
            ],
        };
        shared.AddTo(subcommand, zones, nodes, regionList, etcd);
        subcommand.SetAction(async (parsed, cancellation) =>
        {
            var written = shared.Read(parsed);
            var config = parsed.GetValue(shared.Config);
            var hasFile = config is not null || File.Exists(PaxiSettings.DefaultFile);
            var overrides = written with
            {
                Algorithm = written.Algorithm ?? (hasFile ? null : WithoutFile),
                Zones = parsed.GetValue(zones),
                Nodes = parsed.GetValue(nodes),
                EtcdPort = parsed.GetValue(etcd),
            };
            var isSample = overrides is { Zones: null, Nodes: null } && SampleConfiguration.Applies(config);
            var regions = parsed.GetValue(regionList) is { } list ? Regions.Parse(list) : null;
            overrides = regions is null ? overrides : WithZoneForEach(regions, overrides, isSample);
            var settings = isSample
                ? SampleConfiguration.CheckData(SampleConfiguration.Load(overrides))
                : await Files.LoadAsync(() => PaxiSettings.Load(config, overrides), cancellation);
            var output = shared.Log.Open(context, parsed);
            return await Hangup.StopsAsync(
                output, stop => NodeHost.RunUpAsync(settings, regions, output, stop), cancellation);
        });
        return subcommand;
    }

    /// <summary>The regions give the number of zones, unless the addresses come from a file.</summary>
    /// <exception cref="ConfigurationException"><c>--zones</c> gives another number.</exception>
    internal static SettingsOverrides WithZoneForEach(Regions regions, SettingsOverrides given, bool isSample)
    {
        if (given.Zones is { } zones && zones != regions.Count)
        {
            throw new ConfigurationException(
                $"--zones {zones} conflicts with the {regions.Count} regions of --regions, which are one zone each; "
                + "omit --zones");
        }

        return given is { Zones: null, Nodes: null } && !isSample
            ? given
            : given with { Zones = regions.Count, Nodes = given.Nodes ?? NodesInRegion };
    }

    private static Subcommand Server(CliContext context)
    {
        var shared = new SharedOptions();
        var id = Inputs.OwnId($"{JoinOptions.IdHelp} (default: the setting paxi.id)");
        var join = new JoinOptions();
        var subcommand = new Subcommand(
            "server", HelpGroup.Run, "Run one replica in this process", "paxi server --id 1.1")
        {
            InShell = false,
            KeepsHangups = true,
            Notes = JoinOptions.Notes,
        };
        subcommand.Add(id);
        var credentials = new CredentialOptions(isForServer: true);
        shared.AddTo(subcommand, [.. join.All, .. credentials.All]);
        subcommand.SetAction((parsed, cancellation) =>
        {
            var config = parsed.GetValue(shared.Config);
            var overrides = credentials.Read(parsed, shared.Read(parsed)) with { Id = parsed.GetValue(id) };
            var output = shared.Log.Open(context, parsed);
            return Hangup.StopsAsync(
                output, stop => join.RunAsync(parsed, config, overrides, output, stop), cancellation);
        });
        return subcommand;
    }

    private sealed class SharedOptions
    {
        private readonly ProtocolSelection _protocol = new(Algorithm("the protocol"));
        private readonly Option<string?> _journal = Inputs.Choice(
            "--journal", "KIND",
            "where to keep the journal: disk or memory; with memory, all data is lost when the process "
            + "exits",
            "disk", "memory");
        private readonly Option<string?> _data = Inputs.Word(
            "--data", "DIR", "the directory for the journals (default: data)");

        public Option<string?> Config { get; } = Inputs.Config();

        public LogOptions Log { get; } = new();

        public void AddTo(Subcommand subcommand, params Option[] own)
        {
            Option[] options =
                [Config, _protocol.Algorithm, _protocol.File, .. own, _journal, _data, .. Log.All];
            foreach (var option in options)
            {
                subcommand.Add(option);
            }
        }

        public SettingsOverrides Read(ParseResult parsed) => new()
        {
            Algorithm = _protocol.Read(parsed),
            Journal = parsed.GetValue(_journal),
            Data = parsed.GetValue(_data),
        };
    }
}

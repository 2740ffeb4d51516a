using System.Collections.Immutable;
using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Paxi.Node.Common;
using Paxi.Node.Configuration;
using Paxi.TestKit.CommandLine;
using Paxi.TestKit.Simulation;
using Spectre.Console;

namespace Paxi.Node.Cli;

/// <summary><c>paxi simulate</c>: the options and the progress display of the simulator.</summary>
internal static class SimulateSubcommand
{
    private const int MaxZones = 9;
    private const int MaxNodes = 9;
    private const int MaxOperations = 1_000_000;
    private const int MaxClients = 1_000;

    /// <summary>The interval between progress lines when there is no terminal.</summary>
    private static readonly TimeSpan LineInterval = TimeSpan.FromSeconds(10);

    public static Subcommand Create(CliContext context)
    {
        var protocol = new ProtocolSelection(RunSubcommands.Algorithm("the protocol"));
        var algorithm = protocol.Algorithm;
        var zones = Inputs.Number("--zones", "Z", "the number of zones (default: 3)", 1, MaxZones);
        var nodes = Inputs.Word("--nodes", "N",
            "the number of replicas in each zone, or a list with one number per zone, such as 3,1,2 (default: 3)");
        var set = Inputs.Word(
            "--set", "HOCON",
            "fixed settings, such as 'grid.fz = 1', to use instead of the random settings of each seed");
        var (seed, seeds) = (Inputs.Seed(), Inputs.Seeds());
        var operations = Inputs.Number(
            "--ops", "N", "the number of operations in each run (default: 1000)", 1, MaxOperations);
        var clients = Inputs.Number("--clients", "N", "the number of clients (default: 16)", 1, MaxClients);
        var faults = Inputs.Word("--faults", "F",
            "the faults to inject: none, swarm (a random selection for each seed), "
            + $"or a comma-separated list of {string.Join(", ", FaultPlan.Families)} (default: swarm)");
        var workload = Inputs.Word("--workload", "W",
            "the client workload: keys, store (adds conditions, leases, watches and locks), scans or locks (default: "
            + "keys)");
        var steps = Inputs.Word(
            "--steps", "DIR", "write the promises, votes and decisions of each seed to a file in this directory");
        var film = Inputs.Word(
            "--film", "FILE",
            "write an HTML animation of the first failing run (minimized), or of the first run if none fails");
        var transcript = Inputs.Word(
            "--transcript", "FILE",
            "animate this transcript instead of a seed; it needs --film and takes no other simulation options");
        var json = Inputs.Json();
        var subcommand = new Subcommand("simulate", HelpGroup.Break, "Test a protocol under simulated faults",
            "paxi simulate --algorithm paxos --seeds 1..100")
        {
            InShell = false,
            Notes =
            [
                "The simulator runs the production code in one thread and in virtual time, so the same seed gives the "
                + "same run. It minimizes a failing run and prints the command that reproduces it.",
                "Exit status: 0 all runs passed, 1 a property was violated, 2 invalid usage, 3 undecided.",
            ],
        };
        Option[] all =
        [
            algorithm, protocol.File, zones, nodes, seed, seeds, operations, clients, faults,
            workload, set, steps, film, transcript, json,
        ];
        foreach (var option in all)
        {
            subcommand.Add(option);
        }

        subcommand.SetAction((parsed, cancellation) =>
        {
            var page = parsed.GetValue(film);
            if (page is not null)
            {
                Files.CheckPlace(page.Length > 0 ? page : ".", "--film");
            }

            if (parsed.GetValue(transcript) is { } scenario)
            {
                protocol.Load(parsed);
                var given = all.Except([json, protocol.File])
                    .Count(option => parsed.GetResult(option) is { Implicit: false });
                return page is null || given > 2
                    ? throw new UsageException(
                        "--transcript needs --film and takes no other options, because the transcript defines the run")
                    : TranscriptFilm.RunAsync(context, scenario, page, parsed.GetValue(json), cancellation);
            }

            if (parsed.GetValue(seed) is not null && parsed.GetValue(seeds) is not null)
            {
                throw new UsageException("--seed and --seeds cannot be used together");
            }

            var name = protocol.Read(parsed)
                ?? throw new UsageException($"--algorithm is missing: {algorithm.Description}");
            var defaults = new SimulateOptions { Algorithm = name, ProtocolFile = parsed.GetValue(protocol.File) };
            var sizes = ReadSizes(parsed.GetValue(nodes), parsed.GetValue(zones));
            var options = defaults with
            {
                Zones = parsed.GetValue(zones) ?? defaults.Zones,
                Nodes = sizes is [var each] ? each : defaults.Nodes,
                ZoneSizes = sizes.Length > 1 ? sizes : [],
                Settings = SettingsText.WithoutPrefix(parsed.GetValue(set) ?? ""),
                Seeds = parsed.GetValue(seeds) ?? (parsed.GetValue(seed) is { } one ? (one, one) : defaults.Seeds),
                Operations = parsed.GetValue(operations) ?? defaults.Operations,
                Clients = parsed.GetValue(clients) ?? defaults.Clients,
                Faults = parsed.GetValue(faults) ?? defaults.Faults,
                Workload = parsed.GetValue(workload) ?? defaults.Workload,
                StepsDirectory = parsed.GetValue(steps),
                FilmFile = page,
                Json = parsed.GetValue(json),
            };
            return Task.Run(() => Run(context, options, cancellation), CancellationToken.None);
        });
        return subcommand;
    }

    /// <summary>Parses <c>--nodes</c>; empty if it is not given.</summary>
    private static ImmutableArray<int> ReadSizes(string? text, int? zones)
    {
        ImmutableArray<int> sizes = text is null ? [] : [.. text.Split(',').Select(static word =>
            int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var size) ? size : 0)];
        if (sizes.Length > MaxZones || sizes.Any(static size => size is < 1 or > MaxNodes))
        {
            throw new UsageException(
                $"--nodes must be a whole number, 1 to {MaxNodes}, or one for each of up to {MaxZones} zones, "
                + $"as in 3,1,2; got {Inputs.Quote(text!)}");
        }

        return sizes.Length > 1 && zones is { } count && count != sizes.Length
            ? throw new UsageException(
                $"--nodes {text} describes {sizes.Length} zones, but --zones is {count}; omit --zones")
            : sizes;
    }

    private static int Run(CliContext context, SimulateOptions options, CancellationToken cancellation)
    {
        using var error = new StringWriter();
        var status = options.Json ? RunForJson(context, options, error, cancellation)
            : context.Terminal ? RunOnTerminal(context, options, error, cancellation)
            : SimulateCommand.Run(
                options, KnownProtocols.Find, context.Out, error, new ProgressLines(context.Error), cancellation);
        if (error.ToString().Trim() is { Length: > 0 } problem)
        {
            context.Error.WriteLine($"paxi simulate: {problem}");
        }

        return status;
    }

    /// <summary>
    /// If any run failed, the report goes to standard error, because it has the commands that reproduce the failure.
    /// </summary>
    private static int RunForJson(
        CliContext context, SimulateOptions options, StringWriter error, CancellationToken cancellation)
    {
        using var report = new StringWriter { NewLine = "\n" };
        var status = SimulateCommand.Run(
            options, KnownProtocols.Find, report, error, new ProgressLines(context.Error), cancellation);
        var (prose, json) = JsonLine.Split(report.ToString());
        context.Error.Write(status == SimulateCommand.Good ? "" : prose);
        context.Out.Write(json);
        return status;
    }

    /// <summary>
    /// Shows a progress bar unless there is only one seed. The bar is removed when the runs end, and then the result is
    /// printed.
    /// </summary>
    private static int RunOnTerminal(
        CliContext context, SimulateOptions options, StringWriter error, CancellationToken cancellation)
    {
        using var verdict = new StringWriter { NewLine = "\n" };
        var status = options.Seeds.First == options.Seeds.Last
            ? SimulateCommand.Run(
                options, KnownProtocols.Find, verdict, error, new ProgressLines(context.Error), cancellation)
            : RunWithBar(context, options, verdict, error, cancellation);
        foreach (var line in verdict.ToString().Split('\n').SkipLast(1))
        {
            // Only this long list is wrapped, because other lines contain commands to copy.
            var isList = line.StartsWith(SimulateLabels.Exercised, StringComparison.Ordinal);
            context.Out.WriteLine(isList ? Styled.Wrap(context, line) : line);
        }

        return status;
    }

    private static int RunWithBar(
        CliContext context, SimulateOptions options, StringWriter verdict, StringWriter error,
        CancellationToken cancellation) =>
        context.Console.Progress()
            .AutoClear(true)
            .Columns(
                new TaskDescriptionColumn { Alignment = Justify.Left },
                new ProgressBarColumn { Width = 30 },
                new PercentageColumn(),
                new ElapsedTimeColumn(), new RemainingTimeColumn())
            .Start(progress =>
            {
                var bar = progress.AddTask("starting");
                return SimulateCommand.Run(
                    options, KnownProtocols.Find, verdict, error, new ProgressBar(bar), cancellation);
            });

    private static string Describe(SimulateProgress seen, TimeSpan elapsed)
    {
        var rate = seen.Done / Math.Max(0.001, elapsed.TotalSeconds);
        var failed = seen.Failed > 0 ? string.Create(CultureInfo.InvariantCulture, $", {seen.Failed} failed") : "";
        return string.Create(CultureInfo.InvariantCulture, $"{seen.Done} of {seen.Total} seeds{failed}, {rate:0.0}/s");
    }

    private sealed class ProgressBar(ProgressTask bar) : IProgress<SimulateProgress>
    {
        private readonly long _started = Stopwatch.GetTimestamp();

        public void Report(SimulateProgress value)
        {
            bar.MaxValue = value.Total;
            bar.Value = value.Done;
            var text = Describe(value, Stopwatch.GetElapsedTime(_started));
            bar.Description = value.Done < value.Total ? text : $"{text}, summing up";
        }
    }

    private sealed class ProgressLines(TextWriter output) : IProgress<SimulateProgress>
    {
        private readonly Lock _lock = new();
        private readonly long _started = Stopwatch.GetTimestamp();
        private TimeSpan _next = LineInterval;

        public void Report(SimulateProgress value)
        {
            var elapsed = Stopwatch.GetElapsedTime(_started);
            lock (_lock)
            {
                if (elapsed < _next || value.Done == value.Total)
                {
                    return;
                }

                _next = elapsed + LineInterval;
                output.WriteLine(Describe(value, elapsed));
            }
        }
    }
}

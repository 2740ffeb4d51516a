using System.CommandLine;
using Paxi.Actors.Configuration;
using Paxi.Bench.Runs;
using Paxi.Bench.Wan;
using Paxi.Bench.Workloads;
using Paxi.Node.Cli;
using Paxi.Node.Common;
using Paxi.Node.Configuration;
using Paxi.Protocols;
using Paxi.TestKit.World;

namespace Paxi.Bench.Cli;

/// <param name="Label">The candidate's name, protocol and own options.</param>
/// <param name="Options">Its own options, or null for the protocol that <c>--algorithm</c> selects.</param>
internal sealed record WanCandidate(string Label, string Algorithm, ParseResult? Options);

/// <summary>
/// The options of a simulated run. A candidate's options replace the common ones, except that <c>--set</c> adds to
/// them. The value of <c>--over</c> replaces both.
/// </summary>
internal sealed class WanOptions
{
    private const string OwnRegions = "own";

    private readonly ProtocolSelection _protocol = new(BenchOptions.Choice(
        "--algorithm", "the protocol (default: wpaxos)",
        [.. ProtocolList.All.Select(static protocol => protocol.Name)]));
    private readonly Option<string?> _matrix = BenchOptions.Text("--matrix", "M", "the round-trip times: "
        + "composite (regions T C O V I), ppm (regions VA OR CA IR JP), or a HOCON or CSV file (default: composite)");
    private readonly Option<string?> _regions = BenchOptions.Text(
        "--regions", "A,B", "use only these regions of the matrix");
    private readonly Option<long> _nodes = BenchOptions.Integer(
        "--nodes", "the number of replicas in each region", 3, 1, 64);
    private readonly Option<long> _clients = BenchOptions.Integer("--clients",
        "the number of clients in each region, each with one operation in flight", 20, 1, WanSettings.MaxClients);
    private readonly Option<double> _rate = BenchOptions.Real("--rate", "run an open loop with this many "
        + "operations per second in each region (default: a closed loop)", 0, 0.001, 1e6, showsPreset: false);
    private readonly Option<double> _seconds = BenchOptions.Real(
        "--seconds", "the duration of the measurement, in virtual time", 20, 0.1, 1e5);
    private readonly Option<double> _warmUp = BenchOptions.Real(
        "--warm-up", "seconds of virtual time before the measurement starts", 10, 0, 1e5);
    private readonly Option<string?> _workload =
        BenchOptions.Choice(
            "--workload", "the key distribution (default: normal)", "normal", "local", "conflict", "uniform");
    private readonly Option<double> _locality = BenchOptions.Real(
        "--locality", "local: the fraction of operations that use the region's own keys", 0.7, 0, 1);
    private readonly Option<long> _conflicts = BenchOptions.Integer(
        "--Conflicts", "conflict: the percentage of operations that use the hot key", 100, 0, 100);
    private readonly Option<long> _k = BenchOptions.Integer(
        "--K", "the number of keys; per region for the workloads local and conflict", 1000, 1, 1_000_000);
    private readonly Option<long> _min = BenchOptions.Integer("--Min", "the first key", 0, 0, 1_000_000_000);
    private readonly Option<double> _w = BenchOptions.Real(
        "--W", "the fraction of operations that are writes", 0.5, 0, 1);
    private readonly Option<double> _sigma = BenchOptions.Real(
        "--Sigma", "normal: the standard deviation, in keys", 60, 1e-9, 1e9);
    private readonly Option<bool> _move = BenchOptions.Flag("--Move", "normal: move the means during the run");
    private readonly Option<long> _speed = BenchOptions.Integer(
        "--Speed", "normal: the milliseconds that a mean takes to move by one key", 500, 1, int.MaxValue);
    private readonly Option<string?> _leader = BenchOptions.Text(
        "--leader", "REGION", "the region of the leader, for protocols that have one");
    private readonly Option<string?> _home = BenchOptions.Text("--preload", "REGION", "the region that writes "
        + $"all keys before the run; with '{OwnRegions}' and the workload local, each region writes its own "
        + "(default: each key is first written by the first region that uses it)");
    private readonly Option<bool> _isolate = BenchOptions.Flag(
        "--isolate", "cut the links between the replicas of different regions when the measurement starts");
    private readonly Option<double> _jitter = BenchOptions.Real(
        "--jitter", "the standard deviation of a round trip between regions, in ms", 0, 0, 1e3);
    private readonly Option<double> _read = BenchOptions.Real(
        "--t-in", "microseconds that a replica needs to read a message", 0, 0, 1e6);
    private readonly Option<double> _write = BenchOptions.Real(
        "--t-out", "microseconds that a replica needs to send a message to one receiver", 0, 0, 1e6);
    private readonly Option<string?> _set = BenchOptions.Text("--set", "HOCON",
        "settings in the 'paxi' section, for example 'grid.fz = 1, steal.policy = ema, steal.threshold = 0.2'");
    private readonly Option<long> _seed = BenchOptions.Integer("--seed", "the random seed", 1, 0, long.MaxValue);
    private readonly Option<bool> _check = BenchOptions.Flag(
        "--check", "check that the history is linearizable");

    private Option[] RunOptions =>
    [
        _matrix, _regions, _nodes, _clients, _rate, _seconds, _warmUp, _workload, _locality, _conflicts, _k, _min, _w,
        _sigma, _move, _speed, _leader, _home, _isolate, _jitter, _read, _write, _set, _seed, _check,
    ];

    public void AddTo(Command command, bool hasAlgorithm = true)
    {
        if (hasAlgorithm)
        {
            command.Add(_protocol.Algorithm);
        }

        command.Add(_protocol.File);
        Array.ForEach(RunOptions, command.Add);
    }

    /// <summary>The options of a run that were given explicitly, except one that the axis replaces.</summary>
    public string Describe(ParseResult parsed, string? axis) => string.Join(' ',
        from option in RunOptions
        let result = parsed.GetResult(option)
        where result is { Implicit: false } && option != ReplacedBy(axis)
        from word in result.Tokens.Select(static token => token.Value.ReplaceLineEndings(", ")).Prepend(option.Name)
        select word.Contains(' ', StringComparison.Ordinal) ? $"'{word}'" : word);

    /// <summary>Parses the candidates. If none is given, the options select the only one.</summary>
    /// <exception cref="UsageException">A candidate is invalid, or appears twice.</exception>
    public WanCandidate[] ReadCandidates(ParseResult parsed, string[] texts, string? axis)
    {
        if (texts.Length == 0)
        {
            var algorithm = _protocol.Read(parsed) ?? "wpaxos";
            return [new WanCandidate(algorithm, algorithm, null)];
        }

        _protocol.Load(parsed);
        var candidates = Array.ConvertAll(texts, text => ReadCandidate(text, axis));
        if (parsed.GetValue(_protocol.Algorithm) is { } selected)
        {
            throw new UsageException($"--algorithm cannot be combined with candidates; add {selected} as a candidate");
        }

        var repeated = candidates.CountBy(static one => one.Label).FirstOrDefault(static same => same.Value > 1);
        return repeated.Key is { } label
            ? throw new UsageException($"the candidate '{label}' appears twice; remove one, or change its options")
            : candidates;
    }

    /// <summary>The checked settings of one run.</summary>
    /// <param name="axis">The name of the parameter that has <paramref name="value"/>, or null.</param>
    /// <exception cref="UsageException">The options do not fit together.</exception>
    public WanSettings Read(ParseResult parsed, WanCandidate candidate, string? axis, double? value)
    {
        try
        {
            var settings = Settings(new Given(parsed, candidate.Options, axis, value), candidate.Algorithm);
            WanExperiment.Check(settings);
            WanSettings.RequireKnown($"{WanSettings.Defaults}\n{settings.Configuration}");
            return settings;
        }
        catch (FormatException fault)
        {
            throw new UsageException(
                $"--set must be HOCON, such as 'grid.fz = 1': {fault.Message.ReplaceLineEndings(" ")}");
        }
        catch (Exception fault) when (fault is ArgumentException
            || (fault is UsageException or ConfigurationException && candidate.Options is not null))
        {
            var where = candidate.Options is null ? "" : $"{candidate.Label}: ";
            throw new UsageException(where + fault.Message.ReplaceLineEndings(" "));
        }
    }

    private Option? ReplacedBy(string? axis) => axis switch
    {
        "clients" => _clients,
        "rate" => _rate,
        "conflict" => _conflicts,
        "locality" => _locality,
        "writes" => _w,
        "nodes" => _nodes,
        _ => null,
    };

    private WanCandidate ReadCandidate(string text, string? axis)
    {
        var written = CandidateText.Parse(text, command => AddTo(command, hasAlgorithm: false));
        _protocol.Load(written.Options);
        var algorithm = written.KnownAlgorithm();
        var label = $"{algorithm} {Describe(written.Options, axis)}".TrimEnd();
        return new WanCandidate(written.Name is { } name ? $"{name} ({label})" : label, algorithm, written.Options);
    }

    private WanSettings Settings(Given given, string algorithm)
    {
        var matrix = Matrix(given);
        var rate = given.Over("rate") ?? given.Of(_rate);
        if (rate > 0 && given.Over("clients") is not null)
        {
            throw new UsageException(SweepAxis.NeedsClosedLoop);
        }

        var read = TimeSpan.FromMicroseconds(given.Of(_read));
        var send = TimeSpan.FromMicroseconds(given.Of(_write));
        var configuration = $"{given.Common.GetValue(_set)}\n{given.Own?.GetValue(_set)}".Trim();
        return new WanSettings
        {
            Protocol = KnownProtocols.Find(algorithm),
            Matrix = matrix,
            Distances = new WanDistances(RemoteSigma: given.Of(_jitter)),
            Nodes = (int)(given.Over("nodes") ?? given.Of(_nodes)),
            Clients = (int)(given.Over("clients") ?? given.Of(_clients)),
            Rate = rate > 0 ? rate : null,
            Workload = Load(given, matrix.Regions.Count),
            Preload = Preload(given, matrix),
            Faults = given.Of(_isolate) ? [WanFault.IsolateRegions(TimeSpan.Zero)] : [],
            WarmUp = TimeSpan.FromSeconds(given.Of(_warmUp)),
            Length = TimeSpan.FromSeconds(given.Of(_seconds)),
            LeaderRegion = given.Of(_leader) is { } leader ? matrix.IndexOf(leader) : null,
            Costs = read + send == TimeSpan.Zero ? null : new MessageCosts(read, Write: TimeSpan.Zero, send),
            Configuration = SettingsText.WithoutPrefix(configuration),
            Seed = (ulong)given.Of(_seed),
            IsChecked = given.Of(_check),
        };
    }

    private RegionMatrix Matrix(Given given)
    {
        var selected = given.Of(_regions)
            ?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var matrix = RegionMatrix.Find(given.Of(_matrix) ?? RegionMatrix.Composite.Name, selected);
        return (int?)given.Over("zones") is not { } zones ? matrix
            : zones <= matrix.Regions.Count ? matrix.Take([.. matrix.Regions.Take(zones)])
            : throw new UsageException(
                $"--over zones has the value {zones}, but there are only {matrix.Regions.Count} regions");
    }

    private string WorkloadName(Given given) => given.Of(_workload)
        ?? given.Axis switch { "locality" => "local", "conflict" => "conflict", _ => "normal" };

    private void RequireWorkload(Given given, string workload, string option, bool isUsed)
    {
        if (isUsed && workload != WorkloadName(given))
        {
            throw new UsageException(
                $"{option} requires --workload {workload}, but the workload is {WorkloadName(given)}");
        }
    }

    private WanPreload[] Preload(Given given, RegionMatrix matrix)
    {
        var (home, first, keys) = (given.Of(_home), (int)given.Of(_min), (int)given.Of(_k));
        if (home == OwnRegions && !matrix.Regions.Contains(home, StringComparer.OrdinalIgnoreCase))
        {
            RequireWorkload(given, "local", $"--preload {OwnRegions}", isUsed: true);
            return [.. matrix.Regions.Select((_, region) => new WanPreload(region, first + (region * keys), keys))];
        }

        var all = WorkloadName(given) switch
        {
            "local" => keys * matrix.Regions.Count,
            "conflict" => (keys * matrix.Regions.Count) + 1,
            _ => keys,
        };
        return home is null ? [] : [new WanPreload(matrix.IndexOf(home), first, all)];
    }

    private WanWorkload Load(Given given, int regions)
    {
        (Option, string)[] specific =
            [(_locality, "local"), (_conflicts, "conflict"), (_sigma, "normal"), (_move, "normal"), (_speed, "normal")];
        foreach (var (option, workload) in specific)
        {
            RequireWorkload(given, workload, option.Name, given.Has(option));
        }

        RequireWorkload(given, "local", "--over locality", given.Axis is "locality");
        RequireWorkload(given, "conflict", "--over conflict", given.Axis is "conflict");
        var settings = new WorkloadSettings
        {
            K = (int)given.Of(_k),
            Min = (int)given.Of(_min),
            W = given.Over("writes") ?? given.Of(_w),
            Sigma = given.Of(_sigma),
            Move = given.Of(_move),
            Speed = (int)given.Of(_speed),
        };
        settings = given.Over("sizes") is { } bytes ? settings with { ValueBytes = (int)bytes } : settings;
        return WorkloadName(given) switch
        {
            "local" => WanWorkload.Local(regions, given.Over("locality") ?? given.Of(_locality), settings),
            "conflict" =>
                WanWorkload.Conflict(regions, (int)(given.Over("conflict") ?? given.Of(_conflicts)), settings),
            "uniform" => WanWorkload.Same(regions, settings),
            _ => WanWorkload.Normal(regions, settings),
        };
    }

    private sealed record Given(ParseResult Common, ParseResult? Own, string? Axis, double? Value)
    {
        public T? Of<T>(Option<T> option) => Source(option).GetValue(option);

        public bool Has(Option option) => Source(option).GetResult(option) is { Implicit: false };

        public double? Over(string axis) => axis == Axis ? Value : null;

        private ParseResult Source(Option option) => Own?.GetResult(option) is { Implicit: false } ? Own : Common;
    }
}

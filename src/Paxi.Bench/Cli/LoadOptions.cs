using System.CommandLine;
using Paxi.Actors.Configuration;
using Paxi.Bench.Loads;
using Paxi.Bench.Workloads;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary>
/// The options for a load's duration, clients and workload, with the field names of the original Paxi. The section
/// <c>benchmark</c> of a file can set them too. The command line overrides the file, and the file overrides a preset.
/// </summary>
internal sealed class LoadOptions
{
    private const string Check = "LinearizabilityCheck";
    private const string Seconds = "--seconds";
    private const int MaxClients = 100_000;
    private const double MaxRate = 10_000_000;

    private readonly List<Field> _fields = [];
    private readonly List<Field> _plan = [];
    private readonly Option<string?> _ycsb = BenchOptions.Choice(
        "--ycsb", "a YCSB workload; other options override its settings", [.. Ycsb.Names]);
    private readonly Option<string?> _file = BenchOptions.Text("--workload", "F",
        "a HOCON file with workload settings, benchmark { T N K W Throttle Concurrency Distribution … }, "
        + "or the original Paxi's config.json or benchmark.json");
    private readonly int _defaultClients;

    /// <param name="clients">The default number of clients.</param>
    public LoadOptions(int clients = 64)
    {
        _defaultClients = clients;
        AddPlan(clients);
        AddDistribution();
        AddMore();
    }

    /// <summary>Adds only the options for duration and clients, for a benchmark without keys.</summary>
    public void AddPlanTo(Command command)
    {
        foreach (var field in _plan)
        {
            command.Add(field.Option);
        }
    }

    /// <param name="canCheck">Whether the command can check a history for linearizability.</param>
    public void AddTo(Command command, bool canCheck = false)
    {
        foreach (var field in _fields.Where(field => canCheck || field.Name != Check))
        {
            command.Add(field.Option);
        }

        command.Add(_ycsb);
        command.Add(_file);
    }

    /// <summary>Reads the load plan. Options that the command does not offer keep their defaults.</summary>
    public LoadPlan Plan(ParseResult parsed) => Read(parsed).Plan();

    /// <exception cref="UsageException">A field is out of range.</exception>
    public Workload Workload(ParseResult parsed, string keyPrefix = "") => Read(parsed).Create(1, keyPrefix);

    /// <param name="basis">The values for omitted options; null for the defaults.</param>
    /// <exception cref="UsageException">The workload file is unreadable or invalid.</exception>
    public LoadSpec Read(ParseResult parsed, LoadSpec? basis = null)
    {
        var spec = basis ?? new LoadSpec { DefaultClients = _defaultClients };
        if (parsed.GetResult(_ycsb) is not null && parsed.GetValue(_ycsb) is { } preset)
        {
            spec = spec with { Workload = Ycsb.Preset(preset) };
        }

        if (parsed.GetResult(_file) is not null && parsed.GetValue(_file) is { } path)
        {
            spec = ReadFile(path, spec);
        }

        var given = _fields.Select(static field => field.Option)
            .Where(option => parsed.GetResult(option) is { Implicit: false });
        spec = Apply(parsed, spec) with { Given = spec.Given.Union(given.Select(static option => option.Name)) };
        return spec is { Seconds: 0, Operations: 0 }
            ? throw new UsageException("the workload has T = 0 and N = 0; set T to seconds, or N to operations")
            : spec;
    }

    /// <summary>Reads the options on top of a file's workload, unless they name another workload.</summary>
    /// <inheritdoc cref="Read" path="/exception"/>
    public LoadSpec ReadOver(string path, ParseResult parsed) =>
        parsed.GetValue(_ycsb) is null && parsed.GetValue(_file) is null
            ? Read(parsed, ReadFile(path, new LoadSpec { DefaultClients = _defaultClients }))
            : Read(parsed);

    /// <summary>Applies the fields of a file's section <c>benchmark</c>.</summary>
    /// <exception cref="UsageException">The file is unreadable, or a field is unknown or out of range.</exception>
    internal LoadSpec ReadFile(string path, LoadSpec basis)
    {
        string text;
        try
        {
            text = TextFile.Read(path);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or TextException)
        {
            throw new UsageException($"--workload {path} cannot be read: {fault.Message}");
        }

        return ReadText(path, text, basis);
    }

    internal LoadSpec ReadText(string source, string text, LoadSpec basis)
    {
        var section = BenchmarkSection.Read(
            source, text, _fields.ToDictionary(static field => field.Name, static field => field.Option));
        var command = new Command("benchmark");
        AddTo(command, canCheck: true);
        var invalid = new List<(Field Field, string Error)>();
        var spec = basis;
        foreach (var field in _fields.Where(field => section.Arguments.ContainsKey(field.Name)))
        {
            var arguments = section.Arguments[field.Name];
            var parsed = command.Parse(arguments);
            if (arguments is [Seconds, "0"])
            {
                // Only a file may have T = 0, with which the original Paxi runs N operations.
                spec = spec with { Seconds = 0 };
            }
            else if (parsed.Errors is [var error, ..])
            {
                invalid.Add((field, error.Message.Replace(
                    $"{field.Option.Name} is '", $"{field.Name} is '", StringComparison.Ordinal)));
            }
            else
            {
                spec = Apply(parsed, spec);
            }
        }

        // Files of the original Paxi have every field, and often 0 in those that they do not use.
        foreach (var (field, error) in invalid)
        {
            section.Ignored.Add(
                IgnoredOptions.Needs(field.Option.Name, spec) is null ? throw section.Wrong(error) : field.Name);
        }

        return section.Ignored.Count == 0 ? spec : spec with
        {
            FileWarning = $"{source}: these fields of the workload are ignored: {string.Join(", ", section.Ignored)}",
        };
    }

    private LoadSpec Apply(ParseResult parsed, LoadSpec spec)
    {
        foreach (var field in _fields)
        {
            if (parsed.GetResult(field.Option) is { Implicit: false })
            {
                spec = field.Apply(parsed, spec);
            }
        }

        return spec;
    }

    private void AddPlan(int clients)
    {
        Add("Concurrency",
            BenchOptions.Integer("--clients", "the number of clients, each with one operation in flight; with --rate, "
            + "the maximum number of operations in flight, by default 1024; workload field: Concurrency",
            clients, 1, MaxClients),
            static (spec, value) => spec with { Clients = (int)value });
        Add("T", BenchOptions.Real(Seconds, "the duration of the measurement; workload field: T", 10, 0.1, 1e6),
            static (spec, value) => spec with { Seconds = value });
        Add("WarmUp", BenchOptions.Real("--warm-up", "seconds of load before the measurement starts", 3, 0, 1e6),
            static (spec, value) => spec with { WarmUp = value });
        _plan.AddRange(_fields);
        Add("Throttle", BenchOptions.Real("--rate", "run an open loop with this many operations per second, as Poisson "
            + "arrivals; workload field: Throttle (default: a closed loop)", 0, 0.001, MaxRate, showsPreset: false),
            static (spec, value) => spec with { Rate = value });
        Add("N", BenchOptions.Integer(
            "--N", "stop after at least this many operations; with 0, stop after --seconds", 0, 0, long.MaxValue),
            static (spec, value) => spec with { Operations = value });
        Add(Check, BenchOptions.Flag(
            "--check", "record the history and check that it is linearizable; workload field: LinearizabilityCheck"),
            static (spec, value) => spec with { Check = value });
    }

    private void AddDistribution()
    {
        AddKeys("K", BenchOptions.Integer("--K", "the number of keys", 1000, 1, WorkloadSettings.MaxKeys),
            static (keys, value) => keys with { K = (int)value });
        AddKeys("W", BenchOptions.Real("--W", "the fraction of operations that are writes", 0.5, 0, 1),
            static (keys, value) => keys with { W = value });
        AddKeys("Distribution", BenchOptions.Choice("--Distribution", "the key distribution (default: uniform)",
            [.. KeyDistribution.Names, KeyDistribution.PaxiZipf]),
            static (keys, value) => keys with { Distribution = value ?? keys.Distribution });
        AddKeys("Conflicts", BenchOptions.Integer(
            "--Conflicts", "conflict: the percentage of operations that use the hot key", 100, 0, 100),
            static (keys, value) => keys with { Conflicts = (int)value });
        AddKeys("Min", BenchOptions.Integer("--Min", "the first key", 0, 0, int.MaxValue), static (keys, value) => keys with { Min = (int)value });
        AddKeys("Mu", BenchOptions.Real("--Mu", "normal: the mean", 0, -1e9, 1e9), static (keys, value) => keys with { Mu = value });
        AddKeys("Sigma", BenchOptions.Real("--Sigma", "normal: the standard deviation", 60, 1e-9, 1e9), static (keys, value) => keys with { Sigma = value });
        AddKeys("Move", BenchOptions.Flag("--Move", "normal: move the mean during the run"),
            static (keys, value) => keys with { Move = value });
        AddKeys("Speed", BenchOptions.Integer(
            "--Speed", "normal: the milliseconds that the mean takes to move by one key", 500, 1, int.MaxValue),
            static (keys, value) => keys with { Speed = (int)value });
        AddKeys("Zipfian_s",
            BenchOptions.Real("--Zipfian_s", "zipfian, latest: the parameter s in the weight (v + k)^-s", 2, 0, 100),
            static (keys, value) => keys with { ZipfianS = value });
        AddKeys("Zipfian_v",
            BenchOptions.Real("--Zipfian_v", "zipfian, latest: the parameter v in the weight (v + k)^-s", 1, 1e-3, 1e9),
            static (keys, value) => keys with { ZipfianV = value });
        AddKeys("Lambda", BenchOptions.Real("--Lambda", "exponential: the rate per key", 0.01, 1e-9, 1e9), static (keys, value) => keys with { Lambda = value });
        AddKeys("PerZone",
            BenchOptions.Flag("--per-zone", "normal: center each zone's distribution on its own range of keys"),
            static (keys, value) => keys with { PerZone = value });
        Add("Locality", BenchOptions.Real("--locality", "give each zone a normal distribution whose Sigma yields this "
            + "locality; with 1, zones share no keys", 0, 0.001, 1, showsPreset: false),
            static (spec, value) => spec with { Locality = value });
    }

    private void AddMore()
    {
        AddKeys("ValueBytes", BenchOptions.Range("--value-bytes", "the size of each written value, "
            + "or a range of uniformly distributed sizes", 10, 0, WorkloadSettings.MaxBytes),
            static (keys, value) => keys with { ValueBytes = value.Least, MaxValueBytes = value.Most > value.Least ? value.Most : 0 });
        AddKeys("Transactions",
            BenchOptions.Real("--transactions", "the fraction of operations that are transactions", 0, 0, 1),
            static (keys, value) => keys with { Transactions = value });
        AddKeys("TransactionKeys", BenchOptions.Integer(
            "--transaction-keys", "the number of keys in each transaction", 2, 1, WorkloadSettings.MaxKeysAtOnce),
            static (keys, value) => keys with { TransactionKeys = (int)value });
        AddKeys("ReadModifyWrite", BenchOptions.Real(
            "--read-modify-write", "the fraction of reads after which the same client writes the key", 0, 0, 1),
            static (keys, value) => keys with { ReadModifyWrite = value });
        AddKeys("Inserts", BenchOptions.Flag("--inserts", "write to new keys only"),
            static (keys, value) => keys with { Inserts = value });
        AddKeys("ScanKeys", BenchOptions.Integer("--scan-keys", "make each read "
            + "a transaction that reads up to this many consecutive keys", 0, 0, WorkloadSettings.MaxKeysAtOnce),
            static (keys, value) => keys with { ScanKeys = (int)value });
        AddKeys("Preload", BenchOptions.Flag("--preload", "write every key once before the warm-up, from its zone if it has one"),
            static (keys, value) => keys with { Preload = value });
        Add("Seed", BenchOptions.Integer("--seed", "the random seed of the workload; run combines it with --id "
            + $"(default: {LoadSpec.DefaultSeed}; random for run, so that generators differ)",
            LoadSpec.DefaultSeed, 0, long.MaxValue, showsPreset: false),
            static (spec, value) => spec with { Seed = value });
    }

    private void AddKeys<T>(string name, Option<T> option, Func<WorkloadSettings, T, WorkloadSettings> apply) =>
        Add(name, option, (spec, value) => spec with { Workload = apply(spec.Workload, value) });

    private void Add<T>(string name, Option<T> option, Func<LoadSpec, T, LoadSpec> apply) =>
        _fields.Add(new Field(name, option, (parsed, spec) => apply(spec, parsed.GetValue(option)!)));

    /// <param name="Name">The field's name in a workload file.</param>
    private sealed record Field(string Name, Option Option, Func<ParseResult, LoadSpec, LoadSpec> Apply);
}

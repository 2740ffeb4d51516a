using System.Globalization;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Bench.Measurement;
using Paxi.Bench.Results;
using Paxi.Node.Common;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;

namespace Paxi.Bench.Wan;

/// <summary>
/// Simulates a multi-region cluster and its clients in virtual time, with the production code and delays from a matrix.
/// The same settings give the same run. The simulator checks its invariants at every step, and a violation ends the
/// run.
/// </summary>
internal sealed class WanExperiment : IDisposable
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PreloadTimeout = TimeSpan.FromSeconds(300);

    private readonly WanSettings _settings;
    private readonly SimulatedCluster _cluster;
    private readonly WanSamples _samples;
    private readonly List<OwnershipSample> _ownership = [];

    /// <summary>Virtual time since the load began.</summary>
    private TimeSpan _passed;
    private string? _leaderWarning;

    /// <summary>The keys that each region owns because its clients have connected. They are not reported.</summary>
    private long[] _connectKeys = [];

    private WanExperiment(WanSettings settings)
    {
        _settings = settings;
        _samples = new WanSamples(settings.Length);
        _cluster = new SimulatedCluster(settings.Protocol, new ClusterOptions
        {
            Seed = settings.Seed,
            Zones = settings.Matrix.Regions.Count,
            Nodes = settings.Nodes,
            Settings = $"{WanSettings.Defaults}\n{settings.Configuration}",
            Network = new NetworkOptions { Delay = new RegionDelay(settings.Matrix, settings.Distances), ReplicaCosts = settings.Costs },
            Disk = new DiskOptions { WriteDelay = DelayDistribution.Constant(TimeSpan.Zero) },
        });
    }

    /// <summary>Runs the experiment to completion.</summary>
    /// <param name="arguments">The command line to save with the results.</param>
    /// <exception cref="ArgumentException">The settings are invalid. The message is one line.</exception>
    /// <exception cref="TestKit.Checks.ViolationException">The protocol violated an invariant.</exception>
    public static WanResult Run(WanSettings settings, IReadOnlyList<string>? arguments = null, IProgress<double>? progress = null, CancellationToken cancellation = default)
    {
        Check(settings);
        using var experiment = new WanExperiment(settings);
        return experiment.Run(arguments ?? [], progress, cancellation);
    }

    /// <summary>Validates the settings without running the experiment.</summary>
    /// <exception cref="ArgumentException">The settings are invalid. The message is one line.</exception>
    public static void Check(WanSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        if (settings.Fault() is { } fault)
        {
            throw new ArgumentException(fault);
        }

        using var experiment = new WanExperiment(settings);
        var cluster = experiment._cluster;
        ProtocolCheck.Run(settings.Protocol, cluster.Replicas[0], cluster.Quorums, cluster.Settings, static () => new KeyValueStore());
    }

    public void Dispose() => _cluster.Dispose();

    private WanResult Run(IReadOnlyList<string> arguments, IProgress<double>? progress, CancellationToken cancellation)
    {
        _leaderWarning = WanStart.Elect(_cluster, _settings, ElectionTimeout);
        var load = new WanClients(_cluster, _settings, _samples);
        load.Connect();
        _connectKeys = OwnedKeys();
        WanStart.Preload(_cluster, _settings, PreloadTimeout);
        _cluster.World.Advance(_settings.Rest);
        load.Begin();
        AdvanceTime(_settings.WarmUp, progress, cancellation);
        var before = Counters();
        var (beforeMessages, beforeBytes) = (_cluster.Network.Counters.Messages, _cluster.Network.Counters.Bytes);
        var faults = RunMeasured(progress, cancellation);
        var counters = Difference(before, Counters());
        var messages = _cluster.Network.Counters.Messages - beforeMessages;
        var bytes = _cluster.Network.Counters.Bytes - beforeBytes;
        load.Stop();
        _cluster.World.Run(() => load.InFlight == 0, _cluster.Settings.GetTimeSpan("client.timeout") + SampleInterval);
        _cluster.ThrowIfFailed();
        return new WanResult(_settings, ToResult(arguments, faults, counters), _samples, counters, messages, bytes, _cluster.World.Hash.ToString())
        {
            History = _settings.IsChecked ? _cluster.History.ToHistory() : null,
        };
    }

    /// <summary>Runs the measurement, samples ownership every second, and applies the faults on schedule.</summary>
    private List<FaultMark> RunMeasured(IProgress<double>? progress, CancellationToken cancellation)
    {
        var marks = new List<FaultMark>();
        var due = new List<(TimeSpan At, Action<SimulatedCluster> Do)>();
        foreach (var fault in _settings.Faults.OrderBy(static fault => fault.At))
        {
            due.Add((fault.At, fault.Do));
            if (fault is { Until: { } until, Undo: { } undo })
            {
                due.Add((until, undo));
            }

            marks.Add(new FaultMark(fault.At.TotalSeconds, fault.Until?.TotalSeconds, fault.Text));
        }

        var now = TimeSpan.Zero;
        due.Add((_settings.Length, Nothing));
        foreach (var (at, act) in due.OrderBy(static item => item.At).Where(item => item.At <= _settings.Length))
        {
            while (now < at)
            {
                var step = now.Ticks % SampleInterval.Ticks == 0 ? SampleInterval : TimeSpan.FromTicks(SampleInterval.Ticks - (now.Ticks % SampleInterval.Ticks));
                step = at - now < step ? at - now : step;
                if (now.Ticks % SampleInterval.Ticks == 0)
                {
                    CountOwners(now);
                }

                AdvanceTime(step, progress, cancellation);
                now += step;
            }

            act(_cluster);
        }

        CountOwners(now);
        return marks;
    }

    private static void Nothing(SimulatedCluster cluster)
    {
    }

    /// <summary>Advances virtual time in steps of a second, to report progress and allow cancellation.</summary>
    private void AdvanceTime(TimeSpan time, IProgress<double>? progress, CancellationToken cancellation)
    {
        var end = _passed + time;
        do
        {
            cancellation.ThrowIfCancellationRequested();
            var step = end - _passed < SampleInterval ? end - _passed : SampleInterval;
            _cluster.World.Advance(step);
            _cluster.ThrowIfFailed();
            _passed += step;
            progress?.Report(_passed / (_settings.WarmUp + _settings.Length));
        }
        while (_passed < end);
    }

    private void CountOwners(TimeSpan now)
    {
        if (!_settings.Protocol.Promises.Owners)
        {
            return;
        }

        foreach (var (region, owned) in OwnedKeys().Index())
        {
            var ofWorkload = Math.Max(0, owned - _connectKeys[region]);
            _ownership.Add(new OwnershipSample(now.TotalSeconds, region + 1, ofWorkload));
        }
    }

    private long[] OwnedKeys()
    {
        var owned = new long[_settings.Matrix.Regions.Count];
        foreach (var replica in _cluster.Replicas)
        {
            if (_cluster.StatusOf(replica)?.Find("owners", "owned") is { } text && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count))
            {
                owned[replica.Zone - 1] += count;
            }
        }

        return owned;
    }

    /// <summary>The integer status values, by <c>role.name</c>, summed over the running replicas.</summary>
    private SortedDictionary<string, long> Counters()
    {
        var sums = new SortedDictionary<string, long>(StringComparer.Ordinal);
        foreach (var status in _cluster.Replicas.Select(_cluster.StatusOf).OfType<ReplicaStatus>())
        {
            foreach (var role in status.Roles)
            {
                foreach (var (name, value) in role.Values)
                {
                    if (long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
                    {
                        var key = $"{role.Role}.{name}";
                        sums[key] = sums.GetValueOrDefault(key) + number;
                    }
                }
            }
        }

        return sums;
    }

    private static SortedDictionary<string, long> Difference(SortedDictionary<string, long> before, SortedDictionary<string, long> after)
    {
        var difference = new SortedDictionary<string, long>(StringComparer.Ordinal);
        foreach (var (key, value) in after)
        {
            difference[key] = value - before.GetValueOrDefault(key);
        }

        return difference;
    }

    private RunResult ToResult(IReadOnlyList<string> arguments, List<FaultMark> faults, SortedDictionary<string, long> counters)
    {
        var histogram = _samples.Histogram();
        var seconds = _samples.Seconds();
        var report = new LoadReport
        {
            Algorithm = _settings.Protocol.Name,
            Replicas = _cluster.Replicas.Length,
            Clients = _settings.Clients * _settings.Matrix.Regions.Count,
            Seconds = _settings.Length.TotalSeconds,
            Operations = _samples.Operations,
            Errors = _samples.Count(WanOutcome.Failed),
            Unknown = _samples.Count(WanOutcome.Unknown),
            Latency = LatencySummary.Of(histogram),
            PerSecond = [.. seconds.Select(static second => second.Operations)],
            Workload = _settings.Workload.Facts(_cluster.Settings.GetString("read")),
            FirstError = _samples.FirstError,
            Counters = counters,
            Notes = _leaderWarning is null ? [] : [_leaderWarning],
        };
        return new RunResult
        {
            Title = Title(),
            Report = _settings.IsChecked ? report.Judged(_cluster.History.ToHistory()) : report,
            Arguments = arguments,
            Configuration = $"paxi {{\n{WanSettings.Defaults}\n{_settings.Configuration}\n}}",
            Host = [.. HostInfo.Gather(), new("time", "virtual"), new("seed", _settings.Seed.ToString(CultureInfo.InvariantCulture)), new("matrix", _settings.Matrix.Name)],
            Latencies = histogram,
            Seconds = seconds,
            Zones = [.. _settings.Matrix.Regions.Select((name, region) => new ZoneLatency(region + 1, name, _samples.Histogram(region)))],
            Faults = faults,
            Ownership = _ownership,
        };
    }

    private string Title() =>
        _settings.Protocol.Name +
        (_settings.Configuration.Length == 0 ? "" : $" ({_settings.Configuration.ReplaceLineEndings(", ")})") +
        $": {ValueText.Counted(_settings.Nodes, "replica")} in each of {string.Join(", ", _settings.Matrix.Regions)} " +
        $"({_settings.Matrix.Name}), virtual time, " +
        (_settings.Rate is { } rate
            ? FormattableString.Invariant($"{rate}/s")
            : ValueText.Counted(_settings.Clients, "client")) +
        $" in each region, {_settings.Workload.Text}";
}

using System.Collections.Immutable;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Histories;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// One simulation run, from a seed to a verdict. In the safety phase, clients work while faults come and go, and every
/// step is checked. In the liveness phase everything heals, and within a bound of virtual time the clients must get
/// their replies, a write must succeed at each replica, all keys must be readable, and all replicas must converge.
/// Finally, the clients' history must be linearizable if the protocol guarantees that.
/// </summary>
public sealed class SimulationRun : IDisposable
{
    /// <summary>The name of a violation that the run itself reports, rather than a <see cref="Check"/>.</summary>
    public const string Liveness = "liveness";

    /// <inheritdoc cref="Liveness"/>
    public const string Linearizable = "linearizability";

    /// <inheritdoc cref="Liveness"/>
    public const string RolesFail = "roles do not fail";

    /// <inheritdoc cref="Liveness"/>
    public const string HashesAgree = NodeObserver.HashesAgree;

    /// <inheritdoc cref="Liveness"/>
    public const string VotesBounded = "votes stay bounded";

    /// <summary>The name under which a run reports a degraded cluster that serves too slowly.</summary>
    internal const string BoundedLatency = "bounded latency";

    /// <summary>The name under which a run reports a key that outlives its time to live.</summary>
    internal const string KeysExpire = "keys expire in time";

    /// <summary>One in this many runs starts with empty replicas that must bootstrap the cluster.</summary>
    private const int BootstrapOneIn = 4;

    private readonly RunContext _run;
    private readonly SimulatedCluster _cluster;
    private readonly RollingUpgrade _upgrade;
    private readonly LevelUpgrade _levels;
    private readonly RunClients _clients;
    private readonly StoreRun _store;
    private readonly KeyStoreRun _keys;
    private readonly LivenessPhase _liveness;
    private readonly HistoryVerdict _verdict;

    private SimulationRun(IProtocol protocol, RunOptions options)
    {
        RunPlanner.CheckWorkload(protocol, options);
        NamedFaults.Check(protocol, options);
        var random = new SeededRandom(options.Seed);
        var plan = options.Plan ?? SamplePlan(protocol, options);
        var sizes = plan.ZoneSizes.IsEmpty ? options.Sizes : plan.ZoneSizes;
        var workload = SampleWorkload(protocol, options, plan, sizes, random);
        var steps = options.Steps is { } output ? new StepWriter(output) : null;
        var start = SampleCluster(options, plan, sizes, random, steps);
        start = LevelUpgrade.SampleLift(start, plan, random.Fork("lift"));
        _cluster = new SimulatedCluster(protocol, start);
        _cluster.Tolerates = Tolerated.Everything;
        steps?.Describe(_cluster, options, workload);
        _run = new RunContext(options, plan, sizes, workload, _cluster);
        var probes = new ProbeClients(_run);
        _upgrade = new RollingUpgrade(_run);
        _levels = new LevelUpgrade(_run, start);
        _clients = new RunClients(_run, _upgrade);
        _store = new StoreRun(_run, probes);
        _keys = new KeyStoreRun(_run, probes);
        _liveness = new LivenessPhase(_run, probes, _clients, _upgrade, _store, _keys);
        _verdict = new HistoryVerdict(_run);
        if (workload.Store is { } mix)
        {
            _store.AddChecks(mix, _clients.TryBeginOperation);
        }
    }

    private SimulatedWorld World => _cluster.World;

    /// <summary>Runs a seed.</summary>
    /// <param name="protocol">The protocol, which may have bugs.</param>
    /// <param name="options">The seed and the size.</param>
    /// <exception cref="ArgumentException">
    /// An option or a setting is out of range, or a named fault cannot occur; the message is one line.
    /// </exception>
    public static RunReport Run(IProtocol protocol, RunOptions options)
    {
        ArgumentNullException.ThrowIfNull(protocol);
        ArgumentNullException.ThrowIfNull(options);
        using var run = new SimulationRun(protocol, options.Validated());
        return run.Run();
    }

    /// <summary>Generates the fault plan of the seed.</summary>
    /// <exception cref="ArgumentException">
    /// <see cref="RunOptions.Settings"/> are wrong; the message is one line.
    /// </exception>
    internal static FaultPlan SamplePlan(IProtocol protocol, RunOptions options)
    {
        ArgumentNullException.ThrowIfNull(protocol);
        ArgumentNullException.ThrowIfNull(options);
        return RunPlanner.Generate(protocol, options);
    }

    public void Dispose() => _cluster.Dispose();

    /// <summary>Runs a seed, and records its steps for an animated replay.</summary>
    internal static RunReport Film(IProtocol protocol, RunOptions options, FilmReel reel)
    {
        using var run = new SimulationRun(protocol, options.Validated());
        var recorder = new FilmRecorder(run._cluster, reel);
        run._run.Injector.Began = recorder.Fault;
        var report = run.Run();
        recorder.End();
        run.World.Recorded = null;
        return report;
    }

    private static Workload SampleWorkload(
        IProtocol protocol, RunOptions options, FaultPlan plan, ImmutableArray<int> sizes, SeededRandom random)
    {
        var workload = Workload
            .Sample(random.Fork("workload"), options.Operations, options.Clients, protocol.Promises, sizes.Length)
            .With(plan.Focus, random.Fork("focus"));
        workload = RunPlanner.Sweeps(plan) ? workload.WithDeadKeys() : workload;
        workload = plan.StressesLeases ? workload.WithLeasedReads() : workload;
        workload = plan.Conditions.Bandwidth is null ? workload : workload.OverLimitedLinks();
        return (plan.Conditions.IsFar ? workload.OverLongLinks() : workload) with
        {
            CustomCommands = CustomMachineRun.Commands(protocol, options, plan, sizes),
            Store = RunPlanner.HasRevisions(protocol, options) ? StoreMix.Sample(random.Fork("store")) : null,
            SendsConditionals = options.Workload == WorkloadKind.Store && !RunPlanner.HasRevisions(protocol, options),
        };
    }

    internal static ClusterOptions SampleCluster(
        RunOptions options, FaultPlan plan, ImmutableArray<int> sizes, SeededRandom random, StepWriter? steps) =>
        new()
        {
            IsNew = random.Fork("past").Next(BootstrapOneIn) == 0 || RunPlanner.Retires(plan),
            SupportedLevel = options.Level ?? LevelUpgrade.SampleLevel(random.Fork("level")),
            Seed = random.Fork("world").NextUInt64(),
            ZoneSizes = sizes,
            SpareZones = plan.HasSpares ? 1 : 0,
            Settings = plan.Settings,
            Network = plan.Conditions.Network(options.Serializes),
            Disk = new DiskOptions
            {
                WriteDelay = plan.Conditions.DiskDelay,
                SkipsEmptySyncs = plan.Conditions.SkipsEmptySyncs,
            },
            ShufflesReadyWork = plan.Conditions.ShufflesReadyWork,
            Trace = options.Trace,
            StateMachine = options.StateMachine,
            Invariant = options.Invariant,
            WrapStore = options.WrapStore,
            MoreChecks = () => new Check?[]
            {
                steps, options.StateMachine is null ? new TransactionBytesCheck() : null,
            }.OfType<Check>().Concat(options.MoreChecks?.Invoke() ?? []),
            ReplicaInvariants = options.ReplicaInvariants,
        };

    private static bool NeedsPeers(string family) => family is "clog" or FaultPlan.LostDisks or FaultPlan.LastingFaults
        or FaultPlan.Corruption or FaultPlan.OldDisks or FaultPlan.DuplicateDisks;

    private RunReport Run()
    {
        try
        {
            SafetyPhase();
            _liveness.Run();
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // Work escaped to another thread, or the simulator reached a limit. Report it with the seed.
            var found = $"{fault.GetType().Name}: {fault.Message.ReplaceLineEndings(" ")}{WorldFailure.Where(fault)}";
            _cluster.Checks.Report(RolesFail, "the simulated world", found);
        }

        if (World.FailureCount > 0)
        {
            // The only failure that names its own check is a message that is larger than a frame.
            var failure = World.Failures[0];
            var (check, source) = failure.Check is { } other
                ? (other, "Akka.Remote discards larger ones")
                : (RolesFail, "a role stops only when its disk fails");
            _cluster.Checks.Report(check, source, failure.ToString().ReplaceLineEndings(" "));
        }

        var history = _cluster.History.ToHistory();
        _verdict.Check(history);
        return MakeReport(history);
    }

    private void SafetyPhase()
    {
        _upgrade.Begin();
        _levels.Begin();
        _cluster.Start();
        _clients.Start(_store.Context, _keys);
        _run.Injector.Schedule(_run.Plan.Events);
        _run.Advance(_clients.AreDone, FaultPlan.Horizon * 2);
    }

    private RunReport MakeReport(History history)
    {
        var injector = _run.Injector;
        _cluster.Coverage.Take(_cluster, injector.MomentsMet, injector.RivalsWon, injector.Begun);
        _store.CountCoverage();
        _clients.CountCoverage();
        _levels.CountCoverage();
        _cluster.Coverage["runs with zones of unequal size"] += _run.ZoneSizes.Distinct().Count() > 1 ? 1 : 0;
        _cluster.Coverage["epochs"] += _cluster.Epochs.Newest.Number - 1;

        // A fault that cannot occur must not be reported as never exercised.
        var hasPeers = _run.ZoneSizes is not [1];
        foreach (var family in _run.Plan.Used.Where(family => hasPeers || !NeedsPeers(family)))
        {
            _cluster.Coverage[Coverage.PlannedPrefix + family] = 1;
        }

        return new RunReport(_run.Plan)
        {
            Options = _run.Options,
            Workload = _run.Workload,
            Violation = _cluster.Checks.Violation,
            Undecided = _verdict.Undecided ?? _cluster.UncheckedInvariant,
            Weaker = RunReport.WhatIsWeaker(_cluster.Protocol),
            SkippedChecks = _cluster.Checks.Skipped,
            Operations = _clients.Started,
            Messages = _cluster.Network.Counters.Messages,
            Virtual = World.Now,
            Steps = World.Steps,
            TraceHash = World.Hash,
            Coverage = _cluster.Coverage,
            History = history,
            Calls = _cluster.Checks.Violation is null ? [] : [.. _cluster.StoreCheck?.Lines ?? []],
            Linearizability = _verdict.Linearizability,
            Observations = _cluster.Checks.Observations,
        };
    }
}

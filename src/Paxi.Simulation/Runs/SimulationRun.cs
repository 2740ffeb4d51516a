using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Linearizability;
using Paxi.TestKit.StoreRuns;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// One simulation run, from a seed to a verdict. In the safety phase, clients work while faults come and go, and every
/// step is checked. In the liveness phase everything heals, and within a bound of virtual time the clients must get
/// their replies, a write must succeed at each replica, all keys must be readable, and all replicas must converge.
/// Finally, the clients' history must be linearizable if the protocol guarantees that.
/// </summary>
public sealed partial class SimulationRun : IDisposable
{
    /// <summary>The names under which a run reports what no <see cref="Check"/> sees.</summary>
    public const string Liveness = "liveness";

    /// <inheritdoc cref="Liveness"/>
    public const string Linearizable = "linearizability";

    /// <inheritdoc cref="Liveness"/>
    public const string RolesFail = "roles do not fail";

    /// <inheritdoc cref="Liveness"/>
    public const string HashesAgree = NodeObserver.HashesAgree;

    /// <summary>
    /// More steps at one instant than this mean a livelock: roles keep messaging themselves or each other, or a timer
    /// keeps firing at once.
    /// </summary>
    private const long MaxStepsInAnInstant = 500_000;

    /// <summary>One in this many runs starts with empty replicas that must bootstrap the cluster.</summary>
    private const int BootstrapShare = 4;

    private static readonly TimeSpan Instant = TimeSpan.FromMilliseconds(1);

    private readonly RunOptions _options;
    private readonly FaultPlan _plan;
    private readonly ImmutableArray<int> _sizes;
    private readonly Workload _workload;
    private readonly SimulatedCluster _cluster;
    private readonly FaultInjector _injector;
    private readonly List<IRunClient> _clients = [];

    /// <summary>The replicas that a permanent fault affects.</summary>
    private ImmutableArray<ReplicaId> _broken = [];
    private CheckReport? _linearizability;
    private string? _undecided;
    private long _instant = long.MinValue / 2;
    private long _instantFrom;
    private int _begun;
    private int _lateCommands;

    private SimulationRun(IProtocol protocol, RunOptions options)
    {
        _options = options;
        CheckWorkload(protocol, options);
        var random = new SeededRandom(options.Seed);
        _plan = options.Plan ?? DrawPlan(protocol, options);
        _sizes = _plan.ZoneSizes.IsEmpty ? options.Sizes : _plan.ZoneSizes;
        var workload = Workload
            .Draw(random.Fork("workload"), options.Operations, options.Clients, protocol.Promises, _sizes.Length)
            .With(_plan.Focus, random.Fork("focus"));
        _workload = (_plan.Conditions.IsFar ? workload.OverLongLinks() : workload) with
        {
            Own = CustomCommands(protocol, options),
            Store = HasRevisions(protocol, options) ? StoreMix.Draw(random.Fork("store")) : null,
            SendsConditionals = options.Workload == WorkloadKind.Store && !HasRevisions(protocol, options),
        };
        var steps = options.Steps is { } output ? new StepWriter(output) : null;
        _cluster = new SimulatedCluster(protocol, new ClusterOptions
        {
            IsNew = random.Fork("past").Next(BootstrapShare) == 0,
            Seed = random.Fork("world").NextUInt64(),
            ZoneSizes = _sizes,
            SpareZones = _plan.HasSpares ? 1 : 0,
            Settings = _plan.Settings,
            Network = _plan.Conditions.Network(options.Serializes),
            Disk = new DiskOptions { WriteDelay = _plan.Conditions.DiskDelay },
            ShufflesReadyWork = _plan.Conditions.ShufflesReadyWork,
            Trace = options.Trace,
            StateMachine = options.StateMachine,
            Invariant = options.Invariant,
            WrapStore = options.WrapStore,
            MoreChecks = () => new Check?[]
            {
                steps, options.StateMachine is null ? new TransactionBytesCheck() : null,
            }.OfType<Check>(),
        });
        steps?.Describe(_cluster, options, _workload);
        _injector = new FaultInjector(_cluster, _plan.Conditions);
        _store = _workload.Store is { } mix ? CheckStore(mix) : null;
    }

    private SimulatedWorld World => _cluster.World;

    private bool IsOver => _cluster.Checks.Violation is not null || World.FailureCount > 0;

    /// <summary>Runs a seed.</summary>
    /// <param name="protocol">The protocol, which may have bugs.</param>
    /// <param name="options">The seed and the size.</param>
    /// <exception cref="ArgumentException">An option or a setting is out of range; the message is one line.</exception>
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
    public static FaultPlan DrawPlan(IProtocol protocol, RunOptions options)
    {
        ArgumentNullException.ThrowIfNull(protocol);
        ArgumentNullException.ThrowIfNull(options);
        var given = GivenSettings.Lines(options.Settings);
        var plan = options.Faults.Families.IsEmpty ? FaultPlan.Calm : SampleFaults(protocol, options, given);
        if (given.Length == 0)
        {
            return plan;
        }

        GivenSettings.Check(
            protocol, plan.ZoneSizes.IsEmpty ? options.Sizes : plan.ZoneSizes, plan.Settings + given, options.Seed);
        return plan with { Settings = plan.Settings + given };
    }

    private static FaultPlan SampleFaults(IProtocol protocol, RunOptions options, string given)
    {
        var random = new SeededRandom(options.Seed).Fork("plan");
        var objects = options.Faults.IsSwarm && ObjectLogGenerator.IsFor(protocol.Promises)
            ? new ObjectLogGenerator(random.Fork("object logs"), options, protocol.Promises)
            : null;
        var sampled = objects?.SampleZoneSizes() ?? [];
        var sizes = sampled.IsEmpty ? options.Sizes : sampled;
        var settings = options.Faults.IsSwarm
            ? SettingsGenerator.Generate(random.Fork("settings"), sizes.Length, sizes.Sum(), protocol)
            : "";
        settings += options.Faults.IsSwarm && HasRevisions(protocol, options)
            ? StoreMix.DrawSettings(random.Fork("store"))
            : "";
        var section = Reference.Section(ConfigurationFactory.ParseString(settings + given));
        var (drift, timeout) = (section.GetLong("lease.max-drift"), section.GetTimeSpan("election-timeout"));
        var plan = new FaultPlanGenerator(random, [.. SimulatedCluster.Ids(sizes)], drift, timeout)
            .Generate([.. options.Faults.Families.Where(family => protocol.ChangesMembers
                || family is not (FaultPlan.Members or FaultPlan.LostDisks or FaultPlan.Swaps))],
                options.Faults.IsSwarm, settings);
        return objects?.Extend(plan with { ZoneSizes = sampled }, sizes, timeout) ?? plan;
    }

    public void Dispose() => _cluster.Dispose();

    private RunReport Run()
    {
        try
        {
            SafetyPhase();
            LivenessPhase();
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // Work on another thread, a bound of the world: the run cannot go on, and the seed must not be lost.
            _cluster.Checks.Report(
                RolesFail, "the simulated world", $"{fault.GetType().Name}: {fault.Message.ReplaceLineEndings(" ")}");
        }

        if (World.FailureCount > 0)
        {
            var failure = World.Failures[0];
            var (check, source) = failure.Check is { } other
                ? (other, "Akka.Remote discards larger ones")
                : (RolesFail, "a role stops only when its disk fails");
            _cluster.Checks.Report(check, source, failure.ToString().ReplaceLineEndings(" "));
        }

        var history = _cluster.History.ToHistory();
        CheckHistory(history);
        return MakeReport(history);
    }

    private void SafetyPhase()
    {
        BeginOutdated();
        _cluster.Start();
        var random = new SeededRandom(_options.Seed).Fork("clients");
        var actors = Enumerable.Range(0, _workload.Actors)
            .Select(index => AddActor(index, _workload.Locality > 0))
            .ToList();
        for (var index = 0; index < _workload.Clients; index++)
        {
            var (actor, own) = (actors[index % actors.Count], random.Fork($"client {index}"));
            if (_options.Workload == WorkloadKind.Scans && index % 3 == 1)
            {
                _clients.Add(new Scanner(_workload, _cluster, actor, own, index + 1, MayBegin));
                continue;
            }

            _clients.Add(_store is not null
                ? StoreClient.Start(_store, actor, own, index + 1)
                : new WorkloadClient(
                    _workload, _cluster, actor, own, index + 1, MayBegin, ZoneOf(index % actors.Count)));
        }

        if (_options.Workload == WorkloadKind.Store && _cluster.Protocol.Promises.HasKeyLogs)
        {
            StartKeyClients(actors, random.Fork("revisions"));
        }

        if (_options.Workload == WorkloadKind.Locks)
        {
            _clients.AddRange(LockWorkload.Start(
                _cluster, random.Fork("locks"), index => AddActor(index, isLocal: true), _plan.Conditions.IsFar,
                _options.LockBug));
        }

        _injector.Schedule(_plan.Events);
        Advance(AreClientsDone, FaultPlan.Horizon * 2);

        SimulatedClient AddActor(int index, bool isLocal)
        {
            var order = Shuffled(random.Fork($"order {index}"));
            var zone = ZoneOf(index);
            order = isLocal ? [.. order.OrderBy(replica => replica.Zone != zone)] : order;
            return _cluster.AddClient(
                order,
                settings => settings with { Timeout = _workload.Timeout, RetryInterval = _workload.Retry },
                zone);
        }
    }

    /// <summary>
    /// Runs until the goal is reached, a check fails or the deadline passes. A livelock, in which roles keep each other
    /// busy without time passing, is a violation.
    /// </summary>
    private void Advance(Func<bool> goal, TimeSpan within)
    {
        World.Run(() => IsOver || goal() || StandsStill(), within);
    }

    private bool StandsStill()
    {
        if (World.NowTicks - _instant > Instant.Ticks)
        {
            (_instant, _instantFrom) = (World.NowTicks, World.Steps);
            return false;
        }

        var steps = World.Steps - _instantFrom;
        if (steps == MaxStepsInAnInstant - 1_000)
        {
            World.WatchMessages(12);
        }

        return steps > MaxStepsInAnInstant
            && !Fail(
                $"time stands still: {steps} turns of mailboxes and timers within {Instant.TotalMilliseconds:0} "
                + "ms, without an end; "
                + $"among them {string.Join(", ", World.Watched)}", mayAsk: false);
    }

    /// <param name="message">What is missing.</param>
    /// <param name="mayAsk">
    /// False while the world runs, or would not come to rest: then no replica can be asked.
    /// </param>
    private bool Fail(string message, bool mayAsk = true)
    {
        var states = _cluster.Replicas.Select(id =>
            $"{id} at {string.Join(' ', _cluster.Ledger.PositionsOf(id).Select(at => at.Value))}"
            + $"{(mayAsk ? $" behind {Leader(id)}" : "")}");
        _cluster.Checks.Report(
            Liveness,
            $"the fault model: {(_plan.Lasting is { } lasting ? $"all heals, but {lasting}" : "everything heals")}",
            $"{message} (leader {_cluster.Leader}; executed: {string.Join(", ", states)})");
        return false;

        string Leader(ReplicaId id) => _cluster.StatusOf(id) is not { } status ? "nobody, for it does not answer"
            : status.Find(KernelRoles.Gateway, "leader") ?? $"nobody, for it is {status.State}: {status.Reason}";
    }

    private void CheckHistory(History history)
    {
        if (_cluster.Checks.Violation is not null || _store is not null)
        {
            return;
        }

        if (!_cluster.Protocol.Promises.Linearizable)
        {
            _undecided = _cluster.Checks.Steps == 0
                ? "nothing was judged: the protocol promises no linearizability, "
                    + "and its roles report no step to their observer"
                : null;
            return;
        }

        if (_options.UsesDecidedOrder && _cluster.Order.Explains(history))
        {
            // One order that keeps real time and gives every answer is a proof; the search is for histories that it
            // does not explain.
            _cluster.Coverage["proven by the decided order"]++;
            return;
        }

        _linearizability = LinearizabilityChecker.Check(history, _options.Limits);
        switch (_linearizability.Verdict)
        {
            case Verdict.No:
                _cluster.Checks.Report(
                    Linearizable,
                    "Herlihy and Wing (1990), section 2",
                    $"key {_linearizability.Key}: {_linearizability.Reason}");
                break;
            case Verdict.Unknown:
                _undecided = $"linearizability: {_linearizability.Reason}";
                break;
        }
    }

    private RunReport MakeReport(History history)
    {
        _cluster.Coverage.Take(_cluster, _injector.MomentsMet, _injector.RivalsWon, _injector.Begun);
        CountStore();
        foreach (var client in _clients)
        {
            _cluster.Coverage["operations done"] += client.Ends[(int)Outcome.Done];
            _cluster.Coverage["operations failed"] += client.Ends[(int)Outcome.Failed];
            _cluster.Coverage["operations unknown"] += client.Ends[(int)Outcome.Unknown];
        }

        _cluster.Coverage["runs with zones of unequal size"] += _sizes.Distinct().Count() > 1 ? 1 : 0;
        _cluster.Coverage["large values"] += _clients.Sum(static client => client.LargestValues);
        _cluster.Coverage["epochs"] += _cluster.Epochs.Newest.Number - 1;

        // A lone replica has no link to another, and nobody to stand in for it: those are not missed.
        foreach (var family in _plan.Used.Where(family => _sizes is not [1]
            || family is not ("clog" or FaultPlan.LostDisks or FaultPlan.LastingFaults or FaultPlan.Corruption
                or FaultPlan.OldDisks or FaultPlan.DuplicateDisks)))
        {
            _cluster.Coverage[$"planned {family}"] = 1;
        }

        return new RunReport
        {
            Options = _options,
            Plan = _plan,
            Workload = _workload,
            Violation = _cluster.Checks.Violation,
            Undecided = _undecided,
            Weaker = RunReport.WhatIsWeaker(_cluster.Protocol),
            Operations = _begun,
            Messages = _cluster.Network.Counters.Messages,
            Virtual = World.Now,
            Steps = World.Steps,
            TraceHash = World.Hash,
            Coverage = _cluster.Coverage,
            History = history,
            Calls = _cluster.Checks.Violation is null ? [] : [.. _cluster.StoreCheck?.Lines ?? []],
            Linearizability = _linearizability,
            Observations = _cluster.Checks.Observations,
        };
    }

    private bool MayBegin()
    {
        var isLeft = _begun < Math.Min(_workload.Operations, _options.StopAfter ?? int.MaxValue);
        _begun += isLeft ? 1 : 0;
        UpgradeWhenDue();
        return isLeft;
    }

    private bool AreClientsDone()
    {
        foreach (var client in _clients)
        {
            if (!client.IsDone)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Of a client actor.</summary>
    private int ZoneOf(int actor) => 1 + (actor % _sizes.Length);

    private ReplicaId[] Shuffled(SeededRandom random)
    {
        var order = Known.ToArray();
        for (var index = order.Length - 1; index > 0; index--)
        {
            var other = random.Next(index + 1);
            (order[index], order[other]) = (order[other], order[index]);
        }

        return order;
    }
}

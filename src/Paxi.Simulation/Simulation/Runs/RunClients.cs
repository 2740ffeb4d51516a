using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>The clients that work while faults come and go, and the count of their operations.</summary>
internal sealed class RunClients(RunContext run, RollingUpgrade upgrade)
{
    private const int CompetingWriters = 6;

    private readonly List<IRunClient> _clients = [];
    private readonly List<(SimulatedClient Client, int Zone)> _homes = [];
    private PreviousOwnerReader? _previousOwners;

    /// <summary>Each client actor, with the zone of the replica that it asks first.</summary>
    public IReadOnlyList<(SimulatedClient Client, int Zone)> Homes => _homes;

    /// <summary>The number of operations that clients have begun.</summary>
    public int Started { get; private set; }

    /// <summary>Null unless the run has locks in single keys.</summary>
    public LockWorkload? Locks { get; private set; }

    public void Start(StoreContext? store, KeyStoreRun keys)
    {
        var random = new SeededRandom(run.Options.Seed).Fork("clients");
        var actors = Enumerable.Range(0, run.Workload.Actors)
            .Select(index => AddActor(index, run.Workload.Locality > 0))
            .ToList();
        _previousOwners = run.Plan.StressesLeases
            ? new PreviousOwnerReader(run.Cluster, replica => run.Cluster.AddClient([replica], Adjust))
            : null;
        for (var index = 0; index < run.Workload.Clients; index++)
        {
            var actor = index % actors.Count;
            _clients.Add(StartClient(index + 1, actors[actor], ZoneOf(actor), random.Fork($"client {index}"), store));
        }

        if (run.Plan.UsesKeyLeases
            || (run.Options.Workload == WorkloadKind.Store && run.Cluster.Protocol.Promises.HasKeyLogs))
        {
            _clients.AddRange(keys.StartClients(actors, random.Fork("revisions"), TryBeginOperation));
        }

        if (HasCompetingWriters(random.Fork("competition")))
        {
            var check = new ComparisonCheck();
            run.Cluster.Checks.Add(check);
            for (var index = 0; index < CompetingWriters; index++)
            {
                var own = random.Fork($"competitor {index}");
                var writer = new CompetingWriter(run.Cluster, check, actors[index % actors.Count], own, index);
                _clients.Add(writer);
                writer.Continue();
            }
        }

        if (run.Options.Workload == WorkloadKind.Scans && RunPlanner.Sweeps(run.Plan))
        {
            IRunClient[] others = [.. _clients];
            _clients.Add(new RangeEraser(
                run.Cluster, actors[0], random.Fork("eraser"), () => !others.All(static client => client.IsDone)));
        }

        if (run.Plan.CreatesKeys)
        {
            var local = Enumerable.Range(0, KeyCreators.Folders).Select(index => AddActor(index, isLocal: true));
            var creators = new KeyCreators(run, [.. local], random.Fork("new keys"));
            _clients.Add(creators);
            creators.Start();
        }

        if (run.HasLocks)
        {
            Locks = new LockWorkload(
                run.Cluster, index => AddActor(index, isLocal: true), run.Plan.Conditions.IsFar, run.Options.LockBug);
            _clients.AddRange(Locks.Start(
                random.Fork("locks"), users: run.Options.Workload == WorkloadKind.Locks ? 5 : 3,
                imports: run.Plan.UsesLocks, () => run.World.Now < FaultPlan.Horizon));
        }

        SimulatedClient AddActor(int index, bool isLocal)
        {
            var order = run.Shuffled(random.Fork($"order {index}"));
            var zone = ZoneOf(index);
            order = isLocal ? [.. order.OrderBy(replica => replica.Zone != zone)] : order;
            var client = run.Cluster.AddClient(order, Adjust, zone);
            _homes.Add((client, order[0].Zone));
            return client;
        }
    }

    /// <summary>Takes one operation from the budget, if any is left. That count also drives the upgrade.</summary>
    public bool TryBeginOperation()
    {
        var isLeft = Started < Math.Min(run.Workload.Operations, run.Options.StopAfter ?? int.MaxValue);
        Started += isLeft ? 1 : 0;
        upgrade.UpgradeWhenDue(Started);
        return isLeft;
    }

    public bool AreDone()
    {
        foreach (var client in _clients)
        {
            if (!client.IsDone)
            {
                return false;
            }
        }

        return _previousOwners?.IsIdle ?? true;
    }

    public void CountCoverage()
    {
        foreach (var client in _clients)
        {
            run.Cluster.Coverage["operations done"] += client.Ends[(int)Outcome.Done];
            run.Cluster.Coverage["operations failed"] += client.Ends[(int)Outcome.Failed];
            run.Cluster.Coverage["operations unknown"] += client.Ends[(int)Outcome.Unknown];
        }

        run.Cluster.Coverage["large values"] += _clients.Sum(static client => client.LargestValues);
    }

    private bool HasCompetingWriters(SeededRandom random) =>
        run.Cluster.Protocol.Promises.ErasesKeys && run.AcceptsTransactions
        && run.Options is { Workload: WorkloadKind.Keys, StateMachine: null }
        && (run.Plan.Focus == RunFocus.Transactions || (RunPlanner.Sweeps(run.Plan) && random.Next(3) == 0));

    private IRunClient StartClient(int id, SimulatedClient actor, int zone, SeededRandom random, StoreContext? store)
    {
        // Every third client scans, beginning with the second.
        if (run.Options.Workload == WorkloadKind.Scans && id % 3 == 2)
        {
            return new Scanner(run.Workload, run.Cluster, actor, random, id, TryBeginOperation);
        }

        return store is not null
            ? StoreClient.Start(store, actor, random, id)
            : new WorkloadClient(run.Workload, run.Cluster, actor, random, id, TryBeginOperation, zone)
            {
                Ended = _previousOwners is { } reader ? reader.Observe : null,
            };
    }

    private ClientSettings Adjust(ClientSettings settings)
    {
        settings = settings with { Timeout = run.Workload.Timeout, RetryInterval = run.Workload.Retry };
        return run.Options.DistortClient?.Invoke(settings) ?? settings;
    }

    /// <summary>The zone of a client actor.</summary>
    private int ZoneOf(int actor) => 1 + (actor % run.ZoneSizes.Length);
}

using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>Adds clients that contend for locks to a run of a protocol without a total order.</summary>
internal sealed class LockWorkload
{
    /// <summary>Keeps any two clocks within a holder's safety margin, a tenth of the time to live.</summary>
    private const double MaxDrift = 0.045;

    private readonly SimulatedCluster _cluster;
    private readonly Func<int, SimulatedClient> _addClient;
    private readonly LockBug? _bug;

    /// <param name="addClient">Makes the client of the user with that index.</param>
    /// <param name="isFar">Whether the links are as long as between regions.</param>
    public LockWorkload(SimulatedCluster cluster, Func<int, SimulatedClient> addClient, bool isFar, LockBug? bug)
    {
        (_cluster, _addClient, _bug, TimeToLive) = (cluster, addClient, bug, TimeSpan.FromSeconds(isFar ? 2 : 1));
        cluster.Checks.Add(Check);
        cluster.Ledger.ExecutedFirst += OnExecuted;
    }

    public KeyLockCheck Check { get; } = new();

    public TimeSpan TimeToLive { get; }

    /// <param name="imports">Whether there is also a <see cref="LockImporter"/>.</param>
    /// <param name="mayBegin">Returns false when no further round may begin.</param>
    public List<IRunClient> Start(SeededRandom random, int users, bool imports, Func<bool> mayBegin)
    {
        var scene = new LockScene(Check, _cluster.Coverage, TimeToLive, mayBegin);
        var clients = new List<IRunClient>();
        for (var index = 0; index < users; index++)
        {
            var own = random.Fork($"user {index}");
            var user = new LockUser(scene, AddProcess(index, own), own, index + 1);
            clients.Add(user);
            user.Rest();
        }

        if (imports)
        {
            var own = random.Fork("importer");
            var importer = new LockImporter(scene, AddProcess(users, own), own, users + 1, _bug);
            clients.Add(importer);
            importer.Begin();
        }

        return clients;
    }

    /// <summary>A client with clocks that are wrong within the limits.</summary>
    public LockProcess AddProcess(int index, SeededRandom random)
    {
        var speed = (1 + (MaxDrift * (random.Next(3) - 1))) * (index % 2 == 1 ? _bug?.ClockFactor ?? 1 : 1);
        var wallOffset = random.Next(2) == 0 ? TimeSpan.Zero : TimeSpan.FromMinutes(random.Next(-600, 600));
        return new LockProcess(_cluster.World, _addClient(index), speed, wallOffset, _bug);
    }

    /// <summary>After writes were lost, the ledger no longer knows which execution of a slot is the first.</summary>
    public void IgnoreLedger() => _cluster.Ledger.ExecutedFirst -= OnExecuted;

    private void OnExecuted(UInt128 digest, byte[] body)
    {
        if (SingleKeys.IsAdmitted(body)
            && StoreCommandReader.Read(StoreBodies.Unwrapped(body).ToArray()) is Conditional command)
        {
            _cluster.Coverage["lock expiries"] += LockExpiry.IsOne(command) ? 1 : 0;
            Check.Executed(command, _cluster.World.Now);
        }
    }
}

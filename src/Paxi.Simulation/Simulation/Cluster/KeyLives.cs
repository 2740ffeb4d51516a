using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Tracks and checks sweeps, in which a new epoch erases deleted keys. The log of an erased key starts again, so the
/// log checks see it under a new name, such as <c>k1#2</c>. The checks of client results continue across it.
/// </summary>
internal sealed class KeyLives(SimulatedCluster cluster)
{
    public const string Title = "only dead keys are erased";

    private readonly Dictionary<long, string[]> _keysByProposedSweep = [];

    /// <summary>The epochs that have erased each key.</summary>
    private readonly Dictionary<string, List<long>> _erasedIn = [];

    /// <summary>The epochs that have committed a sweep, and the last of them that each replica has applied.</summary>
    private readonly List<long> _committedSweeps = [];
    private readonly Dictionary<ReplicaId, long> _lastAppliedSweep = [];

    private long _latestSweep;

    /// <summary>Raised when the first replica enters an epoch without the key.</summary>
    public event Action<string>? Erased;

    public DeletingSweeps Deletes { get; } = new(cluster);

    /// <summary>The name of the key's log for a replica in that epoch.</summary>
    public string LogOf(string key, long epoch) =>
        _erasedIn.TryGetValue(key, out var epochs) && epochs.Count(erased => erased <= epoch) is > 0 and var count
            ? FormattableString.Invariant($"{key}#{count + 1}")
            : key;

    public void OnProposed(long epoch, IEnumerable<ObjectKey> keys) =>
        _keysByProposedSweep[epoch] = [.. keys.Select(static key => key.ToString())];

    public void OnBegan(ReplicaId replica, Epoch epoch)
    {
        if (!_keysByProposedSweep.TryGetValue(epoch.Generation.SweptEpoch, out var keys))
        {
            return;
        }

        var (applied, swept) = (_lastAppliedSweep.GetValueOrDefault(replica), epoch.Generation.SweptEpoch);
        if (swept > _latestSweep)
        {
            _committedSweeps.Add(_latestSweep = swept);
            cluster.Coverage["sweeps"]++;
            cluster.Coverage["keys swept"] += keys.Length;
            foreach (var key in keys)
            {
                CheckErasable(new ObjectKey(key), epoch.Generation);
                Erase(key, swept);
            }
        }

        _lastAppliedSweep[replica] = swept;
        cluster.Ledger.Forget(
            replica, _committedSweeps.Where(sweep => sweep > applied && sweep <= swept)
                .SelectMany(sweep => _keysByProposedSweep[sweep]));
    }

    /// <summary>Checks that no slot is first executed in an epoch before the one that erased its key.</summary>
    public void OnFirstExecuted(string key, long slot, long epoch)
    {
        if (_erasedIn.TryGetValue(key, out var epochs) && epochs[^1] > epoch)
        {
            Violate($"slot {slot} of {key} is decided in epoch {epoch}, after epoch {epochs[^1]} has erased the key");
        }
    }

    /// <summary>The key has a new log from this epoch on.</summary>
    public void Erase(string key, long epoch)
    {
        _erasedIn.TryAdd(key, []);
        _erasedIn[key].Add(epoch);
        cluster.Ledger.Erase(key);
        Erased?.Invoke(key);
    }

    /// <summary>
    /// The key must be absent or a released lock, unless a client deletes it. Its revision and fencing token must not
    /// exceed the epoch's floors, above which a key that is created again continues.
    /// </summary>
    private void CheckErasable(ObjectKey key, KeyGeneration generation)
    {
        var store = IWrappedMachine.StoreWithin(cluster.Ledger.Reference)!;
        var versions = store.VersionsOf(key);
        var record = versions.IsAbsent ? null : LockRecord.ParseHeader(versions.Newest, out _);
        var isDeleted = Deletes.TryErase(generation.SweepId, key.ToString());
        var revision = store.RevisionOf(key).Mod + (isDeleted ? 1 : 0);
        if (!isDeleted && !versions.IsAbsent && record is not { IsHeld: false })
        {
            Violate($"epoch {_latestSweep} erases {key}, which has a value");
        }
        else if (revision > generation.RevisionFloor || record?.Fence > generation.FenceFloor)
        {
            Violate($"epoch {_latestSweep} erases {key}, whose revision or fencing token is above the floor");
        }
    }

    private void Violate(FormattableString message) => cluster.Checks.Report(
        Title, "docs/concepts/per-object-store.md, Reclaiming deleted keys", FormattableString.Invariant(message));
}

using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Checks the sweeps that delete values. Such a sweep may erase only the states that the keys of its range had when a
/// client first accepted the offer, and the client must be told their number.
/// </summary>
internal sealed class DeletingSweeps(SimulatedCluster cluster)
{
    public const string Title = "a range delete erases what it counts";

    private readonly Dictionary<ulong, Sweep> _sweeps = [];

    /// <summary>Raised for each key of a sweep, when the first replica enters its epoch.</summary>
    public event Action<ulong, string>? Deleted;

    private KeyValueStore Store => IWrappedMachine.StoreWithin(cluster.Ledger.Reference)!;

    /// <summary>The keys that the sweep of an accepted offer may erase.</summary>
    public IEnumerable<string> CandidatesOf(ulong sweep) => _sweeps[sweep].Revisions.Keys;

    public void OnSent(Command command)
    {
        if (command is EraseKeys { Offer: { } offer } erase && !_sweeps.ContainsKey(offer.Sweep))
        {
            var store = Store;
            _sweeps[offer.Sweep] = new Sweep(store.Keys(erase.Range)
                .Where(key => store.RevisionOf(key).Lease == 0 && !LockWrites.IsLockKey(key.Span, lease: 0))
                .ToDictionary(static key => key.ToString(), key => store.RevisionOf(key).Mod));
        }
    }

    public void OnAnswered(Command command, Reply reply)
    {
        if (command is EraseKeys { Offer: { } offer } && reply.Store is EraseResult.Ended(var count))
        {
            var sweep = _sweeps[offer.Sweep];
            sweep.HasEnded = true;
            if (count != sweep.Erased)
            {
                Violate($"a client is told that a sweep has erased {count} keys instead of {sweep.Erased}");
            }
        }
    }

    /// <summary>Call this before the key is erased. Returns false if no client has asked for this sweep.</summary>
    public bool TryErase(ulong id, string key)
    {
        if (!_sweeps.TryGetValue(id, out var sweep))
        {
            return false;
        }

        if (sweep.HasEnded)
        {
            Violate($"a sweep erases {key} after its client was told that it had ended");
        }
        else if (sweep.Revisions.GetValueOrDefault(key, -1) != Store.RevisionOf(new ObjectKey(key)).Mod)
        {
            Violate($"a sweep erases a state of {key} that its client could not have asked it to");
        }

        sweep.Erased++;
        cluster.Model.Erase(key);
        cluster.Coverage["keys deleted by sweeps"]++;
        Deleted?.Invoke(id, key);
        return true;
    }

    private void Violate(FormattableString message) =>
        cluster.Checks.Report(Title, "docs/concepts/per-object-store.md", FormattableString.Invariant(message));

    private sealed record Sweep(Dictionary<string, long> Revisions)
    {
        public int Erased { get; set; }

        public bool HasEnded { get; set; }
    }
}

using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The keys that a role does not serve because a sweep is about to erase them (SweepMessages.cs). A sealed list has
/// exactly the keys to erase, and stays frozen after a restart.
/// </summary>
internal sealed class FrozenKeys
{
    /// <summary>It is replaced instead of changed, because other roles may be reading it.</summary>
    private HashSet<ObjectKey> _keys = [];
    private bool _mayHaveValues;

    public FrozenKeys(ReplicaContext context)
    {
        if (SweepRecords.ReadSeal(context.Store).Epoch > 0)
        {
            _keys = [.. SweepJournal.ReadList(context.Store).Select(static log => log.Key)];

            // The journal does not say whether the sweep deletes values.
            _mayHaveValues = context.Epoch.Level >= Epoch.DeletingSweepsLevel;
        }
    }

    /// <summary>The keys whose values the next epoch may already have deleted (DeleteMessages.cs).</summary>
    public IReadOnlyCollection<ObjectKey> BeingDeleted => _mayHaveValues ? _keys : [];

    public bool Contains(ObjectKey key) => _keys.Count > 0 && _keys.Contains(key);

    /// <summary>Whether the proposal is for a frozen key, or would make its own key depend on one.</summary>
    public bool AreNamedBy(Proposal proposal) => _keys.Count > 0
        && (Contains(proposal.Place.Object)
            || (proposal.Share is { NeedsOtherLogs: true } share && _keys.Overlaps(share.Objects())));

    public void Apply(Freeze freeze)
    {
        _mayHaveValues = freeze.Deleter is not null;
        if (freeze.Kind == FreezeKind.ThawAll)
        {
            _keys = [];
        }
        else if (freeze.Thawed.Count + freeze.Candidates.Count > 0)
        {
            var keys = new HashSet<ObjectKey>(_keys);
            keys.ExceptWith(freeze.Thawed);
            keys.EnsureCapacity(keys.Count + freeze.Candidates.Count);
            keys.UnionWith(freeze.Candidates.Select(static log => log.Key));
            _keys = keys;
        }
    }
}

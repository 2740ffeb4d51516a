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
    private HashSet<ObjectKey> _keys = [];

    public FrozenKeys(ReplicaContext context)
    {
        if (SweepRecords.ReadSeal(context.Store).Epoch > 0)
        {
            _keys = [.. SweepJournal.ReadList(context.Store).Select(static log => log.Key)];
        }
    }

    public bool Contains(ObjectKey key) => _keys.Count > 0 && _keys.Contains(key);

    /// <summary>Whether the proposal is for a frozen key, or would make its own key depend on one.</summary>
    public bool AreNamedBy(Proposal proposal) => _keys.Count > 0
        && (Contains(proposal.Place.Object)
            || (proposal.Share is { NeedsOtherLogs: true } share && _keys.Overlaps(share.Objects())));

    public void Apply(Freeze freeze)
    {
        _keys = freeze.Kind == FreezeKind.ThawAll ? [] : _keys;
        _keys.ExceptWith(freeze.Thawed);
        _keys.UnionWith(freeze.Candidates.Select(static log => log.Key));
    }
}

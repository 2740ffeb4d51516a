using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>Which epoch each replica knows, as its last beat said, and of which one it was last told from here.</summary>
internal sealed class EpochPeers
{
    private readonly SortedDictionary<ReplicaId, (long Number, bool IsSynced)> _known = [];
    private readonly Dictionary<ReplicaId, TimeSpan> _beatAt = [];
    private readonly Dictionary<ReplicaId, (long Number, TimeSpan At)> _told = [];
    private readonly HashSet<ReplicaId> _repairing = [];

    /// <summary>A beat of another replica, or of this one.</summary>
    public void Note(ReplicaId replica, long number, bool isSynced, TimeSpan now)
    {
        (_known[replica], _beatAt[replica]) = ((number, isSynced), now);
        if (isSynced)
        {
            _repairing.Remove(replica);
        }
    }

    public void NoteRepairing(ReplicaId replica) => _repairing.Add(replica);

    /// <summary>It has reported a repair of its journal, and has not been synced since.</summary>
    public bool IsRepairing(ReplicaId replica) => _repairing.Contains(replica);

    /// <summary>0 for a replica that knows no epoch; null for one that was not heard.</summary>
    public long? NumberOf(ReplicaId replica) => _known.TryGetValue(replica, out var known) ? known.Number : null;

    public bool IsSynced(ReplicaId replica, long number) => _known.TryGetValue(replica, out var known) && known == (number, true);

    /// <summary>Null for a replica that was not heard, or that runs without an epoch.</summary>
    public TimeSpan? HeardAt(ReplicaId replica) => NumberOf(replica) > 0 ? _beatAt[replica] : null;

    public bool IsHeardSince(ReplicaId replica, TimeSpan since) => _beatAt.TryGetValue(replica, out var at) && at >= since;

    /// <summary>The members that know that epoch, or that are synced in it, as indexes of <paramref name="system"/>.</summary>
    public VoteSet Those(QuorumSystem system, long number, bool synced)
    {
        var members = VoteSet.Empty;
        foreach (var (peer, known) in _known)
        {
            var index = system.IndexOf(peer);
            if (index >= 0 && known.Number == number && (known.IsSynced || !synced))
            {
                members = members.With(index);
            }
        }

        return members;
    }

    /// <summary>False when it was told of that epoch less than <paramref name="pause"/> ago; else it counts as told now.</summary>
    public bool TryTell(ReplicaId peer, long number, TimeSpan now, TimeSpan pause)
    {
        if (_told.TryGetValue(peer, out var told) && told.Number == number && now - told.At < pause)
        {
            return false;
        }

        _told[peer] = (number, now);
        return true;
    }
}

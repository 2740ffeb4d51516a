using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>Tracks the epoch in each replica's last heartbeat, and the last epoch that was sent to it.</summary>
internal sealed class EpochPeers
{
    private readonly SortedDictionary<ReplicaId, (long Number, bool IsSynced)> _known = [];
    private readonly Dictionary<ReplicaId, TimeSpan> _heartbeatAt = [];
    private readonly Dictionary<ReplicaId, (long Number, TimeSpan At)> _lastSent = [];
    private readonly HashSet<ReplicaId> _repairing = [];

    /// <summary>Records a heartbeat of a peer or of this replica. EpochMessages.cs defines "synced".</summary>
    public void Note(ReplicaId replica, long number, bool isSynced, TimeSpan now)
    {
        (_known[replica], _heartbeatAt[replica]) = ((number, isSynced), now);
        if (isSynced)
        {
            _repairing.Remove(replica);
        }
    }

    public void NoteRepairing(ReplicaId replica) => _repairing.Add(replica);

    /// <summary>Whether the replica has reported a repair of its journal, and has not been synced since.</summary>
    public bool IsRepairing(ReplicaId replica) => _repairing.Contains(replica);

    /// <summary>The replica's epoch number; 0 if it knows no epoch, and null if it was never heard.</summary>
    public long? NumberOf(ReplicaId replica) => _known.TryGetValue(replica, out var known) ? known.Number : null;

    public bool IsSynced(ReplicaId replica, long number) => _known.TryGetValue(replica, out var known) && known == (number, true);

    /// <summary>The time of the replica's last heartbeat; null if there is none, or it has no epoch.</summary>
    public TimeSpan? HeardAt(ReplicaId replica) => NumberOf(replica) > 0 ? _heartbeatAt[replica] : null;

    public bool IsHeardSince(ReplicaId replica, TimeSpan since) => _heartbeatAt.TryGetValue(replica, out var at) && at >= since;

    /// <summary>The members of <paramref name="system"/> that are in that epoch and, if requested, synced.</summary>
    public VoteSet MembersIn(QuorumSystem system, long number, bool synced)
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

    /// <summary>Rate-limits notices: false if the peer got that epoch within <paramref name="pause"/>.</summary>
    public bool TryNotify(ReplicaId peer, long number, TimeSpan now, TimeSpan pause)
    {
        if (_lastSent.TryGetValue(peer, out var told) && told.Number == number && now - told.At < pause)
        {
            return false;
        }

        _lastSent[peer] = (number, now);
        return true;
    }
}

using Paxi.Actors.Stamps;

namespace Paxi.Actors.Divergence;

// The limits of the detection that DivergenceGuard.cs describes.
//
// A copy is not detected if it lacks only the commits since the last report that a peer has kept. Replicas report every
// 100 ms, or every 10 s if they have nothing else to send.
//
// Until a peer that knows a later state stops the copy, other peers count its votes, and it answers --read any. Those
// peers may afterwards mistake the current directory for the old one. Old copies at other addresses than the
// voters' do not outvote a replica.
//
// A VM that is restored with its memory may be missed, and so may a copy that restarts 64 times before it reaches a
// peer. A paused original that resumes is accepted for about 100 ms.
//
// epaxos, wpaxos, m2paxos, kpaxos, abd and dynamo have no hash, so the effects of a missed copy stay undetected. The
// same applies to logs that may fork (LogOptions.MayFork, as in blockchain with finality = depth) or that share a
// LogName.
//
// Hashes are compared within the last 4,096 slots. A replica that lags further is checked when it has caught up, unless
// a snapshot replaces its state first.

/// <summary>Decides, from what the peers' stamps have shown, whose history is the cluster's.</summary>
internal sealed class Verdict(ReplicaId self, IReadOnlyDictionary<ReplicaId, PeerHistory> peers, TimeSpan now)
{
    /// <summary>
    /// Whether a peer that has admitted an old journal must stop. If most voters were restored together and have gone
    /// on, it is this replica that must stop instead.
    /// </summary>
    public bool MayReject(IReadOnlyCollection<ReplicaId> voters) =>
        2 * voters.Count(voter => voter == self || Of(voter)?.IsInAgreement(now) == true) >= voters.Count;

    /// <summary>The present voters with another history, if they are a majority; otherwise empty.</summary>
    /// <param name="log">Null to consider only the journals.</param>
    public ReplicaId[] Outvoting(IReadOnlyCollection<ReplicaId> voters, HashedLog? log)
    {
        ReplicaId[] against = [.. voters.Where(voter => Of(voter) is { } peer && peer.IsPresent(now)
            && (peer.IsStale || DiffersAt(voter, log) is not null))];
        return 2 * against.Length > voters.Count ? against : [];
    }

    /// <summary>A voter with another history, if no majority is known to share this replica's.</summary>
    /// <param name="log">Null to consider only the journals.</param>
    /// <param name="rejects">Whether the voters with old journals are told to stop.</param>
    public ReplicaId? Undecided(IReadOnlyCollection<ReplicaId> voters, HashedLog? log, bool rejects)
    {
        var disputed = voters.Where(voter => DiffersAt(voter, log) is not null
            || (log is null && Of(voter) is { } peer && (peer.IsWitness || (peer.IsStale && !rejects)))).ToList();

        // A voter that lags agrees with both sides. A silent one still counts, because this stops nobody.
        var slot = disputed.Max(voter => DiffersAt(voter, log));
        var allies = voters.Count(voter => voter == self
            || (Of(voter) is { Agrees: true } peer && (slot is null || peer.Find(log!)?.AgreesAt >= slot)));
        return disputed.Count > 0 && 2 * allies <= voters.Count ? disputed[0] : null;
    }

    private PeerHistory? Of(ReplicaId voter) => peers.GetValueOrDefault(voter);

    private long? DiffersAt(ReplicaId voter, HashedLog? log) => log is null ? null : Of(voter)?.Find(log)?.DiffersAt;
}

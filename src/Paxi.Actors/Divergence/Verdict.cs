using Paxi.Actors.Stamps;

namespace Paxi.Actors.Divergence;

// Two replicas are in dispute if one runs on an old copy of its journal, such as a restored disk, or if they have
// executed different log entries. DivergenceGuard.cs describes how they detect that. This file counts the voters on
// each side to decide which replica must stop. PeerHistory has the evidence about each peer:
//
//   IsWitness         the peer has shown that this replica's journal is an old copy
//   IsOldCopy         the peer has reported that its own journal is an old copy
//   Differs           the peer has another hash for the same slot of a log
//   SharesHistory     none of these applies, and the hashes have matched
//   ConfirmsHistory   the peer shares the history, and has sent a stamp in the last 3 s
//
// The detection has limits. An old copy is not detected if it lacks only the commits since the last stamp that a peer
// has kept. Replicas send a stamp every 100 ms, or every 10 s if they have nothing else to send.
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
    /// Whether this replica may tell old copies to stop. Half of the voters suffice, because a tie goes to the current
    /// journals. If more than half were restored together, they are an <see cref="OpposingMajority"/> instead.
    /// </summary>
    public bool MayRejectOldCopies(IReadOnlyCollection<ReplicaId> voters) =>
        2 * voters.Count(voter => voter == self || HistoryOf(voter)?.ConfirmsHistory(now) == true) >= voters.Count;

    /// <summary>The present voters with another history, if they are a majority; otherwise empty.</summary>
    /// <param name="log">The log whose hashes count in addition to the journals; null for none.</param>
    public ReplicaId[] OpposingMajority(IReadOnlyCollection<ReplicaId> voters, HashedLog? log)
    {
        ReplicaId[] against = [.. voters.Where(voter => HistoryOf(voter) is { } peer && peer.IsPresent(now)
            && (peer.IsOldCopy || DiffersAt(voter, log) is not null))];
        return 2 * against.Length > voters.Count ? against : [];
    }

    /// <summary>A voter in a dispute about journals; null if there is none, or a majority supports this side.</summary>
    /// <param name="rejectsOldCopies">Whether old copies are told to stop, which settles the dispute with them.</param>
    public ReplicaId? OpenJournalDispute(IReadOnlyCollection<ReplicaId> voters, bool rejectsOldCopies)
    {
        var disputed = voters
            .Where(voter => HistoryOf(voter) is { } peer && (peer.IsWitness || (peer.IsOldCopy && !rejectsOldCopies)))
            .ToList();
        return disputed.Count == 0 || HasMajority(voters, static peer => peer.SharesHistory) ? null : disputed[0];
    }

    /// <summary>A voter with another hash of the log; null if there is none, or a majority has this hash.</summary>
    public ReplicaId? OpenLogDispute(IReadOnlyCollection<ReplicaId> voters, HashedLog log)
    {
        var disputed = voters.Where(voter => DiffersAt(voter, log) is not null).ToList();

        // A voter that lags agrees with both sides, so it counts only if it has reached the disputed slots.
        var slot = disputed.Max(voter => DiffersAt(voter, log));
        var isSettled = HasMajority(voters, peer => peer.SharesHistory && peer.Find(log)?.AgreesAt >= slot);
        return disputed.Count == 0 || isSettled ? null : disputed[0];
    }

    /// <summary>Counts this replica and its supporters. Silent ones count, because the result stops nobody.</summary>
    private bool HasMajority(IReadOnlyCollection<ReplicaId> voters, Func<PeerHistory, bool> supports) =>
        2 * voters.Count(voter => voter == self || (HistoryOf(voter) is { } peer && supports(peer))) > voters.Count;

    private PeerHistory? HistoryOf(ReplicaId voter) => peers.GetValueOrDefault(voter);

    private long? DiffersAt(ReplicaId voter, HashedLog? log) =>
        log is null ? null : HistoryOf(voter)?.Find(log)?.DiffersAt;
}

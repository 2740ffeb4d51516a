using System.Collections.Immutable;
using Paxi.Actors.Quorums;
using Paxi.Actors.Stamps;

namespace Paxi.Actors.Divergence;

// A replica that finds another address in its journal may run on a copy whose original still exists. It takes two steps
// before its roles start:
//
//   copy                               other voters
//     | probe: no journal ID ---------> |   they record nothing, so the original stays valid
//     | <---------------------- a stamp |   enough of them answer now, can store, and know no later state
//     | announcement: its lineage ----> |   they store the run, which the original lacks
//     | <-------------------- HasStored |
//   votes
//
// Safety rests on the second step alone. The copy votes only when the voters that have not stored its run form no
// quorum with the original: neither a majority, which decides epochs, nor a quorum of the protocol, which may be as
// small as two replicas of one zone. So each such quorum has a witness, which takes none of the original's messages.
// For the same reason, one of three voters cannot move while another is down: that one could not tell the original from
// a replica that has merely restarted. A probing copy never reports HasStored for another move, because its own
// original may return without that record.
//
// A voter that has missed the move may accept the original, and count its votes. The moved journal lacks those votes,
// so that voter stops it like any other old copy.
//
// The first step keeps a move that cannot complete from invalidating the original. Release 0.3.0 takes a probe for the
// stamp of an empty journal, which it answers and does not record either. An announcement is final: a voter that has
// stored it cannot know whether the copy went on to vote with the others.

/// <summary>Tracks this replica's move to another address. DivergenceGuard.cs defines the terms.</summary>
internal sealed class PendingMove(ReplicaId self, TrackedJournal journal)
{
    /// <summary>How long an answer counts. Probes are continuous, so this need not cover a round trip.</summary>
    private static readonly TimeSpan s_answerLifetime = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<ReplicaId, TimeSpan> _answeredAt = [];

    public bool IsAnnounced { get; private set; }

    /// <summary>The protocol's quorum systems. If they are not known (null), the move waits for all voters.</summary>
    public IReadOnlyList<QuorumSystem>? Quorums { get; set; }

    public void OnAnswer(ReplicaId from, EnvelopeStamp stamp, TimeSpan now) =>
        _answeredAt[from] = stamp.Has(StampFlags.CannotStore) ? TimeSpan.MinValue : now;

    /// <summary>Ends the first step if enough voters answer. Returns true at most once.</summary>
    public bool TryAnnounce(ImmutableArray<ReplicaId> voters, TimeSpan now)
    {
        if (IsAnnounced)
        {
            return false;
        }

        IsAnnounced = AreEnough(
            voters, voter => _answeredAt.TryGetValue(voter, out var at) && now <= at + s_answerLifetime);
        return IsAnnounced;
    }

    /// <summary>
    /// Whether the original finds no quorum among the voters that do not meet the condition. A voter that has never
    /// sent a stamp may run a release without stamps, and is not waited for.
    /// </summary>
    public bool AreEnough(ImmutableArray<ReplicaId> voters, Func<ReplicaId, bool> condition)
    {
        ReplicaId[] others =
            [.. voters.Where(voter => voter != self && journal.PositionOf(voter) is not null && !condition(voter))];
        if (others.Length == 0 || !voters.Contains(self))
        {
            return true;
        }

        return 2 * (others.Length + 1) <= voters.Length && Quorums is not null && !Quorums.Any(quorums =>
            CompletesQuorum(others, replicas => quorums.IsPhase1Quorum(quorums.SetOf(replicas)))
            || CompletesQuorum(others, replicas => quorums.IsPhase2Quorum(quorums.SetOf(replicas))));
    }

    /// <summary>Whether some of these voters are a quorum with this replica, but not without it.</summary>
    private bool CompletesQuorum(ReplicaId[] others, Func<IEnumerable<ReplicaId>, bool> isQuorum)
    {
        // Another zone may be a quorum by itself, which the move does not affect. Its voters are therefore the first
        // that are left out.
        var needed = others.ToList();
        foreach (var voter in others.OrderBy(voter => voter.Zone == self.Zone))
        {
            if (isQuorum(needed.Except([voter]).Append(self)))
            {
                needed.Remove(voter);
            }
        }

        return needed.Count > 0 && isQuorum(needed.Append(self)) && !isQuorum(needed);
    }
}

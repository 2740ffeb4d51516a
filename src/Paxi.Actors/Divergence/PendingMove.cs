using System.Collections.Immutable;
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
// majority with the original. So every majority of the original has a witness, which takes none of its messages. For
// the same reason, one of three voters cannot move while another is down: that one could not tell the original from a
// replica that has merely restarted. A probing copy never reports HasStored for another move, because its own original
// may return without that record.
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
    /// Whether the original finds no majority among the voters that do not meet the condition. A voter that has never
    /// sent a stamp may run a release without stamps, and is not waited for.
    /// </summary>
    public bool AreEnough(ImmutableArray<ReplicaId> voters, Func<ReplicaId, bool> condition)
    {
        var others = voters.Count(voter => voter != self && journal.PositionOf(voter) is not null && !condition(voter));
        return others == 0 || !voters.Contains(self) || 2 * (others + 1) <= voters.Length;
    }
}

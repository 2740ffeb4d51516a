namespace Paxi.Actors.CustomStateMachines;

// What a replica does when the hashes of a log or an object differ. As for a diverged log (Verdict.cs), a majority
// of the voters decides:
//
//   a majority has one hash, and this replica another          it copies their state (StateRepair.cs)
//   the voters that do not differ from it are no majority      it serves no clients, but still votes
//   otherwise                                                  it keeps serving
//
// Only the learner of a log can replace its state. For an object, or in epaxos, the first rule stops the replica
// permanently.
//
// The second rule leaves all journals usable, because no state is known to be the right one. It also applies to a
// state machine that serializes equal states differently, which a restart with a corrected one resolves.

/// <summary>Decides whether this replica may serve from its custom state machine.</summary>
/// <param name="isPresent">Whether a peer has sent a heartbeat recently.</param>
internal sealed class MachineVerdict(
    ReplicaId self, IReadOnlyCollection<ReplicaId> voters, IReadOnlyList<HashMismatch> mismatches,
    Func<ReplicaId, bool> isPresent)
{
    /// <summary>A position at which a majority has one other hash, and those voters; otherwise null.</summary>
    /// <remarks>The state is given up, so a silent peer does not count. It may have discarded its own.</remarks>
    public (HashPoint Point, ReplicaId[] Voters)? OpposingMajority()
    {
        var majority = mismatches.Where(mismatch => isPresent(mismatch.Peer))
            .GroupBy(static mismatch => mismatch.Theirs, static mismatch => mismatch.Peer)
            .FirstOrDefault(peers => IsMajority(peers.Count()));
        return majority is null ? null : (majority.Key.Point, [.. majority]);
    }

    /// <summary>A mismatch in which this replica may be the wrong side; otherwise null.</summary>
    public HashMismatch? OpenDispute()
    {
        // Two peers that have each diverged in another object say nothing against this replica.
        foreach (var subject in mismatches.GroupBy(static mismatch => mismatch.Theirs.Point.Subject))
        {
            var opponents = subject.Select(static mismatch => mismatch.Peer).ToHashSet();
            if (IsMajority(opponents.Count))
            {
                return subject.First();
            }

            // A peer that has stopped as diverged must not keep the others from serving.
            if (!opponents.Any(isPresent))
            {
                continue;
            }

            if (!IsMajority(voters.Count(voter => voter == self || (isPresent(voter) && !opponents.Contains(voter)))))
            {
                return subject.First();
            }
        }

        return null;
    }

    private bool IsMajority(int count) => 2 * count > voters.Count;
}

using System.Collections.Immutable;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Selects the in-sync set (<see cref="Lineup"/>) for protocols in which every participant must acknowledge a write.
/// </summary>
/// <remarks>
/// Each voter reports the voters that it cannot reach. A member that most voters cannot reach is dropped. While live
/// members cannot reach each other, the one with the most broken links is dropped, and the last one in case of a tie.
/// A dropped voter rejoins at the end when it reaches all members and has caught up. The voters stay the same, so a
/// majority of them can always decide this. A member is complete if it holds everything decided before the epoch.
/// </remarks>
internal sealed class InSyncSet(
    IEpochState state, EpochOptions options, EpochPeers peers, MemberJournals journals, VoterLiveness liveness)
{
    /// <summary>Until a voter is dropped, all voters have taken part in everything.</summary>
    public Lineup Current => state.Current.Lineup ?? new Lineup(state.Current.Voters, state.Current.Voters.Length);

    /// <summary>The current set, updated with the members known to be complete; null while there is none.</summary>
    public Lineup? Updated => Successor(Current.Members);

    /// <summary>Why these replicas cannot be the only voters, in one line; null if they can.</summary>
    public string? Validate(IEnumerable<ReplicaId> voters) =>
        !options.HasInSyncSet || Updated?.For([.. voters]) is not null
            ? null
            : $"none of the in-sync replicas ({Current}) that would remain is caught up and reachable";

    /// <summary>A member that reports itself as synced is complete: nothing was since decided without it.</summary>
    public bool IsComplete(ReplicaId member) => Current.IsWhole(member) || (Current.Has(member) && IsSynced(member));

    /// <summary>
    /// Whether all complete members among these voters are repairing their journals, so that the only intact copy may
    /// be on a replica that leaves.
    /// </summary>
    public bool LacksIntactCopy(ImmutableArray<ReplicaId> voters) =>
        options.HasInSyncSet && voters.Any(IsComplete) && voters.Where(IsComplete).All(IsRepairing);

    /// <summary>An epoch with another in-sync set; null if the set need not or cannot change.</summary>
    public Epoch? NextEpoch()
    {
        var epoch = state.Current;
        if (!options.HasInSyncSet || state.IsNew)
        {
            return null;
        }

        // A joint epoch can only be completed or rolled back.
        if (epoch.IsJoint)
        {
            return null;
        }

        // Only an epoch with a cluster ID can store an in-sync set.
        if (epoch.Identity is null)
        {
            return null;
        }

        if (!state.IsVoter)
        {
            return null;
        }

        var (current, recent) = (Current, liveness.RecentVoters());
        if (2 * recent.Length <= epoch.Voters.Length)
        {
            return null;
        }

        var members = SelectMembers(recent);
        if (!members.Exists(IsComplete))
        {
            return RecoverySet(recent) is { } recovery ? epoch.ToLineup(recovery) : null;
        }

        if (members.Count == 1 && recent.Length > 1)
        {
            // Acknowledged writes would be on one disk only, although another replica is alive and can join.
            return null;
        }

        // A member forgets at its next start that it is complete, so an epoch records the second complete copy.
        var hasNewCopy = current is { Whole: < 2, HasSecondCopy: false } && members.Count(IsComplete) > 1;
        var isSame = current.Members.Length == members.Count && members.TrueForAll(current.Has);
        return isSame && !hasNewCopy ? null : epoch.ToLineup(Successor(members)!);
    }

    private List<ReplicaId> SelectMembers(ImmutableArray<ReplicaId> recent)
    {
        List<ReplicaId> members = [.. Current.Members.Where(member => !journals.HasLost(member) && !IsDown(member))];
        while (members.Count > 1 && members.AsEnumerable().Reverse().MaxBy(BrokenLinks) is var worst
            && BrokenLinks(worst) > 0)
        {
            members.Remove(worst);
        }

        foreach (var voter in recent.Where(voter => !Current.Has(voter) && IsSynced(voter)))
        {
            if (members.TrueForAll(member => AreConnected(member, voter)))
            {
                members.Add(voter);
            }
        }

        return members;

        bool IsDown(ReplicaId member) =>
            2 * recent.Count(other => liveness.CannotReach(other, member)) > state.Current.Voters.Length;

        int BrokenLinks(ReplicaId member) => members.Count(other => other != member && IsLinkBroken(member, other));
    }

    /// <summary>
    /// The set with these members; null if none of them is complete. If a second complete member is dropped, it keeps
    /// everything that was decided in this epoch, and the other members receive everything that is decided later.
    /// </summary>
    private Lineup? Successor(IEnumerable<ReplicaId> members)
    {
        var next = Lineup.Of(members, IsComplete);
        return Current.HasSecondCopy || Current.Members.Count(IsComplete) > 1 ? next?.WithSecondCopy() : next;
    }

    /// <summary>
    /// All other voters, if the only complete member has lost its journal. If it is merely silent they wait, because
    /// the recovery needs every one of them, and the member may come back first.
    /// </summary>
    private Lineup? RecoverySet(ImmutableArray<ReplicaId> recent)
    {
        ImmutableArray<ReplicaId> others = [.. Current.Members.Union(state.Current.Voters).Skip(1)];
        return Current.HasSecondCopy && journals.HasLost(Current.Members[0])
            && others.All(voter => recent.Contains(voter) && !journals.HasLost(voter))
            ? Lineup.Gathering(others)
            : null;
    }

    private bool IsSynced(ReplicaId replica) =>
        replica == state.Self ? state.IsSynced : peers.IsSynced(replica, state.Number);

    private bool IsRepairing(ReplicaId replica) =>
        replica == state.Self ? state.IsRepairing : peers.IsRepairing(replica);

    /// <summary>Both must be alive: a voter that misses another may just be the first to notice its death.</summary>
    private bool IsLinkBroken(ReplicaId one, ReplicaId other) =>
        IsAlive(one) && IsAlive(other) && (liveness.CannotReach(one, other) || liveness.CannotReach(other, one));

    private bool IsAlive(ReplicaId voter) => liveness.WasAliveWithin(voter, options.LeavesOutAfter / 2);

    /// <summary>
    /// Each must reach the other. Otherwise the voter would be dropped again, and all would wait for it until then.
    /// </summary>
    private bool AreConnected(ReplicaId member, ReplicaId voter)
    {
        // A broken link has been reported only once the epoch is older than the timeout.
        if (liveness.ObservedFor < options.LeavesOutAfter + (2 * options.HeartbeatInterval))
        {
            return false;
        }

        if (!HasReported(member) || !HasReported(voter))
        {
            return false;
        }

        return !liveness.CannotReach(member, voter) && !liveness.CannotReach(voter, member);
    }

    private bool HasReported(ReplicaId voter) =>
        voter == state.Self || (liveness.HasReported(voter) && peers.NumberOf(voter) == state.Number);
}

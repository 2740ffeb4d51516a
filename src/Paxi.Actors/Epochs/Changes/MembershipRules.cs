using System.Collections.Immutable;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The conditions under which a change of the voters or of the placement (the quorums of each key prefix) may begin and
/// end. A change passes through a joint epoch, which has the old and the new voters (EpochMessages.cs).
/// </summary>
/// <param name="quorumsOf">The protocol's quorums for a set of voters.</param>
internal sealed class MembershipRules(
    IEpochHost host, IEpochState state, EpochOptions options, Func<ImmutableArray<ReplicaId>, QuorumSystem> quorumsOf,
    EpochPeers peers, MemberJournals journals, InSyncSet inSync)
{
    /// <summary>In a joint epoch, a member that is silent for this many heartbeat intervals may have failed.</summary>
    private const int SilentIntervals = 4;

    private (Epoch Joint, KeyGroup[] Groups)? _groups;

    /// <summary>Why the change with this joint epoch is impossible, in one line; null if it is possible.</summary>
    public string? Validate(Epoch joint)
    {
        var (voters, keepsPlacement) = (joint.Voters, joint.Placement == joint.PlacementBefore);
        if (keepsPlacement && voters.SequenceEqual(joint.Before))
        {
            return ChangeEnded.Redundant(voters);
        }

        if ((FindOutdated(voters) ?? inSync.Validate(voters)) is { } error)
        {
            return error;
        }

        try
        {
            if (!keepsPlacement)
            {
                joint.Placement?.Check(voters);
            }

            _ = joint.Quorums(quorumsOf);
            _ = ChangingGroups(joint);
            return null;
        }
        catch (ArgumentException cause)
        {
            return cause.Message;
        }
    }

    /// <summary>Why the reachable replicas cannot complete the change and serve during it; null if they can.</summary>
    /// <remarks>
    /// Among both the old and the new voters they need a majority, which decides the epochs, and quorums of both
    /// phases. Those are also quorums of the joint epoch, of the new one, and of the old one if the change is rolled
    /// back. Every other quorum then intersects them, which the end of the joint epoch requires. A joint epoch also
    /// ends all ownership, so any other keys that still have a phase-2 quorum need a phase-1 quorum to keep working.
    /// </remarks>
    public string? CheckQuorums(Epoch joint, ImmutableArray<ReplicaId> reachable)
    {
        if ((FindOutdated(joint.Voters) ?? inSync.Validate(joint.Voters.Intersect(reachable))) is { } error)
        {
            return error;
        }

        if (joint.Generation.PendingLoss is { } loss)
        {
            if (reachable.Except(joint.Voters).ToArray() is [_, ..] alive)
            {
                return $"zone {loss.Zone} still answers ({string.Join(", ", alive)}); stop all its replicas first";
            }

            return joint.Voters.Except(reachable).ToArray() is [_, ..] silent
                ? $"the removal needs every survivor; start {string.Join(", ", silent.Select(Show))} first"
                : null;
        }

        var groups = ChangingGroups(joint);
        var needs = groups.Select(group => (group.Prefix, Quorums: group.Old, Voters: group.OldVoters))
            .Concat(groups.Select(group => (group.Prefix, Quorums: group.New, Voters: group.NewVoters)));
        foreach (var (prefix, quorums, voters) in needs.Where(need => !need.Quorums.HasBothQuorums(reachable)))
        {
            return Explain(quorums.Name, [.. quorums.Members.Where((_, index) => voters.Contains(index))])
                + (prefix.Length == 0 ? "" : $" for the prefix \"{prefix}\"");
        }

        if (GroupsWithoutPhase1(joint, reachable)
                .FirstOrDefault(group => group.Quorums.IsPhase2Quorum(group.Quorums.SetOf(reachable))) is { } working)
        {
            var keys = working.Prefix.Length == 0 ? "the keys without a rule" : $"the prefix \"{working.Prefix}\"";
            var missing = joint.Members.Where((_, index) => working.Voters.Contains(index)).Except(reachable);
            return $"the change would stop {keys}, whose owners cannot be elected again while "
                + $"{string.Join(", ", missing.Select(Show))} cannot be reached; "
                + "start those replicas first, or remove their zone with `paxi leave` if it is lost";
        }

        return new[] { joint.Before, joint.Voters }
            .Where(members => 2 * members.Count(reachable.Contains) <= members.Length)
            .Select(members => Explain(QuorumSystem.Majority(members).Name, members)).FirstOrDefault();

        string Explain(string quorums, ImmutableArray<ReplicaId> members)
        {
            var missing = members.Except(reachable).ToArray();
            return $"{string.Join(", ", missing.Select(Show))} {(missing.Length == 1 ? "is" : "are")} unreachable, "
                + $"and the change needs a majority and quorums of both phases ({quorums}) "
                + $"of {string.Join(", ", members)}";
        }

        string Show(ReplicaId member) => journals.HasLost(member) ? $"{member} (whose journal is lost)" : $"{member}";
    }

    /// <summary>Whether the running replicas that were heard since that time pass <see cref="CheckQuorums"/>.</summary>
    public bool HasHeardQuorums(Epoch joint, TimeSpan since) => CheckQuorums(joint, Heard(joint, since)) is null;

    /// <summary>
    /// Whether every survivor of a zone's removal, or that zone itself, was heard since that time and is running.
    /// Otherwise the joint epoch would be rolled back, and keys whose phase 1 needs the zone would get no owner again.
    /// </summary>
    public bool HasHeardSurvivorsOrZone(Epoch removal, TimeSpan since) =>
        removal.Voters.All(Heard(removal, since).Contains) || HasHeardZone(removal, since);

    /// <summary>Whether a voter of the zone that is being removed was heard since that time, and is running.</summary>
    public bool HasHeardZone(Epoch removal, TimeSpan since) => Heard(removal, since).Except(removal.Voters).Any();

    /// <summary>
    /// Whether majorities of the old and of the new voters are running and would vote in the joint epoch. Without them,
    /// it could not even be rolled back.
    /// </summary>
    /// <param name="hasPromised">Whether a current voter has answered the running proposal.</param>
    public bool CanEnd(Epoch joint, Func<ReplicaId, bool> hasPromised)
    {
        // A replica without a vote gives no promise, but sends a heartbeat in every interval.
        var since = host.Now - (SilentIntervals * options.HeartbeatInterval);
        return HasMajority(joint.Before) && HasMajority(joint.Voters);

        bool HasMajority(ImmutableArray<ReplicaId> voters) => 2 * voters.Count(WouldVote) > voters.Length;

        // A lost zone never enters the epoch that removes it, even if it has returned.
        bool WouldVote(ReplicaId voter) => voter.Zone != joint.Generation.PendingLoss?.Zone
            && (joint.Before.Contains(voter) ? hasPromised(voter) : IsHeardWithVote(joint, voter, since));
    }

    /// <summary>Whether one more reachable replica could make <see cref="CheckQuorums"/> refuse the change.</summary>
    public bool ReliesOnSilence(Epoch joint, ImmutableArray<ReplicaId> reachable) =>
        joint.Generation.PendingLoss is not null || GroupsWithoutPhase1(joint, reachable).Any();

    /// <summary>
    /// Whether this is a new voter that has not reported its journal, or that it is synced in the current epoch. If the
    /// joint epoch did not list its journal, it could not vote there, not even for a rollback.
    /// </summary>
    public bool IsCatchingUp(ReplicaId voter) => !state.Current.Voters.Contains(voter)
        && (!peers.IsSynced(voter, state.Current.Number)
            || (state.Current.Identity is not null && journals.JournalOf(voter) == 0));

    /// <summary>Whether all replicas that the joint epoch adds have sent a heartbeat since that time.</summary>
    public bool AreNewVotersHeardSince(TimeSpan since) =>
        AreHeardSince(state.Current.Voters.Except(state.Current.Before), since);

    public bool AreHeardSince(IEnumerable<ReplicaId> replicas, TimeSpan since) =>
        replicas.All(replica => peers.IsHeardSince(replica, since));

    /// <summary>Whether the joint epoch may end. The comment in EpochMessages.cs explains the conditions.</summary>
    public bool CanLeaveJointEpoch()
    {
        // A replica that does not know the joint epoch cannot vote for the next, so an earlier proposal would fail.
        var epoch = state.Current;
        var isKnown = state.Majority.IsPhase1Quorum(peers.MembersIn(state.Majority, epoch.Number, synced: false));
        if (epoch.Generation.PendingLoss is not null)
        {
            return epoch.Voters.All(voter => peers.IsSynced(voter, epoch.Number));
        }

        var since = host.Now - (SilentIntervals * options.HeartbeatInterval);
        var running = epoch.Voters.Where(
            voter => peers.NumberOf(voter) == epoch.Number && peers.IsHeardSince(voter, since));
        return isKnown && ChangingGroups(epoch).All(group =>
            group.Old.Blocks(peers.MembersIn(group.Old, epoch.Number, synced: false))
            && group.New.BlocksPhase1(peers.MembersIn(group.New, epoch.Number, synced: true))
            && group.New.HasBothQuorums(running));
    }

    /// <summary>Explains why a change to these voters has not begun, in one line.</summary>
    public string ExplainDelay(ImmutableArray<ReplicaId> voters)
    {
        if (inSync.LacksIntactCopy(voters))
        {
            return $"the journal of {string.Join(", ", voters.Where(inSync.IsComplete))} is being repaired, "
                + "and no other replica that would stay has a complete copy";
        }

        if (FindOutdated(voters) is { } outdated)
        {
            return outdated;
        }

        var late = voters.Where(IsCatchingUp).ToArray();
        return late.Length == 0
            ? "no majority of the members answers"
            : $"{string.Join(", ", late)} {(late.Length == 1 ? "has" : "have")} not caught up";
    }

    private ImmutableArray<ReplicaId> Heard(Epoch joint, TimeSpan since)
    {
        var recently = host.Now - options.MaxSilence;
        var from = since > recently ? since : recently;
        return [.. joint.Members.Where(member => IsHeardWithVote(joint, member, from))];
    }

    /// <summary>A replica that has lost its journal since the joint epoch was planned has no vote in it.</summary>
    private bool IsHeardWithVote(Epoch joint, ReplicaId member, TimeSpan since) => member == state.Self
        || (peers.HeardAt(member) >= since && joint.ListsJournal(member, journals.JournalOf(member)));

    private string? FindOutdated(ImmutableArray<ReplicaId> voters) =>
        voters.Except(state.Current.Voters).Where(journals.IsOutdated).ToArray() is [_, ..] outdated
            ? $"the cluster uses formats that the earlier release on {string.Join(", ", outdated)} cannot read; "
                + "upgrade the program there, and join again"
            : null;

    /// <summary>The keys that could get no new owner. A request that changes nothing needs no epoch.</summary>
    private IEnumerable<KeyGroup> GroupsWithoutPhase1(Epoch joint, ImmutableArray<ReplicaId> reachable) =>
        joint.Placement == joint.PlacementBefore && joint.Voters.SequenceEqual(joint.Before)
        && joint.Generation == state.Current.Generation
            ? []
            : Groups(joint).Where(group => !group.Quorums.IsPhase1Quorum(group.Quorums.SetOf(reachable)));

    /// <summary>The keys whose state must be transferred.</summary>
    private KeyGroup[] ChangingGroups(Epoch joint) => Array.FindAll(Groups(joint), static group => group.Changes);

    /// <summary>The groups of keys that share quorums. An in-sync set needs none: new members join it later.</summary>
    private KeyGroup[] Groups(Epoch joint)
    {
        // Every heartbeat asks for the same groups, which take long to create.
        if (!options.HasInSyncSet && _groups?.Joint != joint)
        {
            _groups = (joint, [.. joint.KeyQuorums(quorumsOf).Groups]);
        }

        return _groups?.Groups ?? [];
    }
}

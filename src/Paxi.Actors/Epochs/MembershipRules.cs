using System.Collections.Immutable;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>The conditions under which a membership change may begin and end.</summary>
/// <param name="quorumsOf">The protocol's quorums for a set of voters.</param>
internal sealed class MembershipRules(
    IEpochState state, EpochOptions options, Func<ImmutableArray<ReplicaId>, QuorumSystem> quorumsOf,
    EpochPeers peers, MemberJournals journals, InSyncSet inSync)
{
    /// <summary>Why the voters cannot be changed to these, in one line; null if they can.</summary>
    public string? Validate(ImmutableArray<ReplicaId> voters)
    {
        if (voters.SequenceEqual(state.Current.Voters))
        {
            return $"the voters are {string.Join(", ", voters)} already";
        }

        if (inSync.Validate(voters) is { } error)
        {
            return error;
        }

        try
        {
            _ = state.Current.ToJoint(voters).Quorums(quorumsOf);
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
    /// back. Every other quorum then intersects them, which the end of the joint epoch requires.
    /// </remarks>
    public string? CheckQuorums(ImmutableArray<ReplicaId> voters, ImmutableArray<ReplicaId> reachable)
    {
        if (inSync.Validate(voters.Intersect(reachable)) is { } error)
        {
            return error;
        }

        foreach (var members in (ImmutableArray<ReplicaId>[])[state.Current.Voters, voters])
        {
            // With an in-sync set, the protocol needs only the majority that can drop the others from it.
            var quorums = options.HasInSyncSet ? QuorumSystem.Majority(members) : quorumsOf(members);
            var votes = VoteSet.Empty;
            foreach (var member in members.Intersect(reachable))
            {
                votes = votes.With(quorums.IndexOf(member));
            }

            if (2 * votes.Count <= members.Length || !quorums.IsPhase1Quorum(votes) || !quorums.IsPhase2Quorum(votes))
            {
                var missing = members.Except(reachable).ToArray();
                return $"{string.Join(", ", missing.Select(Show))} {(missing.Length == 1 ? "is" : "are")} not heard, "
                    + $"and the change needs a majority and quorums of both phases ({quorums.Name}) "
                    + $"of {string.Join(", ", members)}";
            }
        }

        return null;

        string Show(ReplicaId member) => journals.HasLost(member) ? $"{member} (whose journal is lost)" : $"{member}";
    }

    /// <summary>
    /// Whether this is a new voter that has not reported its journal, or that it is synced in the current epoch. If the
    /// joint epoch did not list its journal, it could not vote there, not even for a rollback.
    /// </summary>
    public bool IsCatchingUp(ReplicaId voter) => !state.Current.Voters.Contains(voter)
        && (!peers.IsSynced(voter, state.Current.Number)
            || (state.Current.Identity is not null && journals.JournalOf(voter) == 0));

    /// <summary>Whether the joint epoch may end. The comment in EpochMessages.cs explains the conditions.</summary>
    public bool CanLeaveJointEpoch()
    {
        // A replica that does not know the joint epoch cannot vote for the next, so an earlier proposal would fail.
        var epoch = state.Current;
        var isKnown = state.Majority.IsPhase1Quorum(peers.Those(state.Majority, epoch.Number, synced: false));
        if (options.HasInSyncSet)
        {
            // The in-sync set has enough complete members, and the new voters join it later.
            return isKnown;
        }

        var (old, @new) = (quorumsOf(epoch.Before), quorumsOf(epoch.Voters));
        return isKnown
            && old.Blocks(peers.Those(old, epoch.Number, synced: false))
            && @new.BlocksPhase1(peers.Those(@new, epoch.Number, synced: true));
    }

    /// <summary>Explains why a change to these voters has not begun, in one line.</summary>
    public string ExplainDelay(ImmutableArray<ReplicaId> voters)
    {
        if (inSync.LacksIntactCopy(voters))
        {
            return $"the journal of {string.Join(", ", voters.Where(inSync.IsComplete))} is being repaired, "
                + "and no other replica that would stay has a complete copy";
        }

        var late = voters.Where(IsCatchingUp).ToArray();
        return late.Length == 0
            ? "no majority of the members answers"
            : $"{string.Join(", ", late)} {(late.Length == 1 ? "has" : "have")} not caught up";
    }
}

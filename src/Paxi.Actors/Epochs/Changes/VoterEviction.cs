using System.Collections.Immutable;
using Akka.Event;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>Removes a voter that stays unreachable, if <see cref="EpochOptions.RemovesUnreachable"/> is set.</summary>
/// <remarks>
/// Each voter reports the voters that have been silent for <see cref="EpochOptions.UnreachableAfter"/>. When most
/// voters report the same one, the first reachable voter requests a membership change as an operator would. That change
/// needs a majority like any other, so a minority removes nobody.
/// </remarks>
internal sealed class VoterEviction(
    IEpochHost host, IEpochState state, EpochOptions options, MemberJournals journals, VoterLiveness liveness,
    MembershipRules rules, IReplicaObserver observer)
{
    /// <summary>Two voters need each other, so one more failure would stop them.</summary>
    private const int MinVoters = 3;

    private TimeSpan _nextAttempt;
    private ReplicaId _evicted;

    /// <summary>Requests the removal of at most one voter. Call it only while no change is under way.</summary>
    public void Check()
    {
        if (!options.RemovesUnreachable || !state.IsVoter)
        {
            return;
        }

        // A joint epoch belongs to a change that another voter may be driving.
        if (state.Current.IsJoint)
        {
            return;
        }

        if (host.Now < _nextAttempt)
        {
            return;
        }

        var recent = liveness.RecentVoters();
        if (recent[0] != state.Self)
        {
            return;
        }

        foreach (var voter in liveness.Unreachable())
        {
            if (liveness.IsSilentFor(voter, options.UnreachableAfter) && IsMissedByMajority(voter, recent)
                && CanRemove(voter, recent))
            {
                host.Log.Warning(
                    "{0} is removing the voter {1}, which most voters have been unable to reach for {2} s.",
                    state.Self, voter, options.UnreachableAfter.TotalSeconds);

                // A removal that fails is not retried at once.
                (_nextAttempt, _evicted) = (host.Now + options.UnreachableAfter, voter);
                host.TellSelf(new ChangeMembers([], [voter]));
                return;
            }
        }
    }

    public void OnChangeEnded(ChangeEnded outcome)
    {
        if (outcome.Error is { } error)
        {
            host.Log.Warning("{0} could not remove the unreachable voter: {1}", state.Self, error);
        }
        else
        {
            observer.Removed(state.Self, _evicted);
        }
    }

    private bool IsMissedByMajority(ReplicaId voter, ImmutableArray<ReplicaId> recent) =>
        2 * recent.Count(other => liveness.CannotReach(other, voter)) > state.Current.Voters.Length;

    private bool CanRemove(ReplicaId voter, ImmutableArray<ReplicaId> recent)
    {
        var voters = state.Current.Voters.Remove(voter);
        if (voters.Length < MinVoters)
        {
            return false;
        }

        var joint = state.Current.ToJoint(voters);
        if (rules.Validate(joint) is not null)
        {
            return false;
        }

        // A voter that has lost its journal answers, but cannot vote for the change.
        return rules.CheckQuorums(joint, [.. recent.Where(other => !journals.HasLost(other))]) is null;
    }
}

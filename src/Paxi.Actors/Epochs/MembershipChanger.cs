using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Drives one membership change at a time: into the joint epoch, and from there to the new voters or back to the old.
/// </summary>
internal sealed class MembershipChanger(
    IEpochHost host, IEpochState state, EpochOptions options, MemberJournals journals, InSyncSet inSync,
    MembershipRules rules, QuorumProbe probe, EpochProposer proposer, PendingRemoval removal)
{
    private const string Timer = "change-timeout";

    private Change? _change;

    /// <summary>Whether this replica drives a change.</summary>
    public bool IsActive => _change is not null;

    /// <summary>Whether the joint epoch can end now, in one direction or the other.</summary>
    public bool CanEndJointEpoch => rules.CanLeaveJointEpoch() || _change?.HasTimedOut == true;

    /// <param name="reply">Is called once, with the outcome.</param>
    /// <returns>False if the request was refused at once.</returns>
    public bool TryBegin(ChangeMembers request, Action<ChangeEnded> reply)
    {
        var epoch = state.Current;
        ImmutableArray<ReplicaId> voters = [.. epoch.Voters.Union(request.Add).Except(request.Remove).Order()];
        var error = IsActive || epoch.IsJoint ? $"the members are being changed already ({epoch}); one change at a time"
            : !state.IsVoter ? $"replica {state.Self} is no voter; ask one of {string.Join(", ", epoch.Voters)}"
            : rules.Validate(voters);
        if (error is not null)
        {
            reply(new ChangeEnded(EpochView.Of(epoch), error));
            return false;
        }

        _change = new Change(reply, epoch.Voters, voters) { Since = host.Now };
        host.StartTimer(Timer, ChangeTimedOut.Instance, options.ChangeTimeout);
        return true;
    }

    /// <returns>Whether the notice may answer a probe for which the change waits.</returns>
    public bool OnNotice(EpochNotice notice)
    {
        probe.OnNotice(notice);
        return IsActive && notice.Epoch.Number == state.Current.Number && !state.Current.IsJoint;
    }

    /// <summary>Call this before a proposal is replaced, to record whether it may have decided the change.</summary>
    public void BeforeProposal()
    {
        // With an in-sync set, the proposal may be about that set and predate the change.
        if (_change is { } change && proposer.InPhase2 is { } proposed
            && (!options.HasInSyncSet || (change.IsReady && proposed.IsJoint)))
        {
            change.IsProposed = true;
        }
    }

    /// <summary>The epoch to propose during a change or in a joint epoch; null if there is none yet.</summary>
    public Epoch? NextEpoch()
    {
        var epoch = state.Current;
        if (epoch.IsJoint)
        {
            // The in-sync set cannot change in a joint epoch, so a change that waits for a repair is rolled back.
            return _change?.HasTimedOut == true ? epoch.ToAborted()
                : !rules.CanLeaveJointEpoch() ? null
                : inSync.LacksIntactCopy(epoch.Voters) ? epoch.ToAborted()
                : epoch.ToFinal();
        }

        if (_change is not { } change)
        {
            return null;
        }

        // The new voters may need a long time to catch up, and other voters may fail in the meantime.
        if (!change.IsProposed && inSync.NextEpoch() is { } inSyncChange)
        {
            return inSyncChange;
        }

        // A change that was proposed may be decided already, whoever is reachable now.
        if (!(change.IsProposed || MayPropose(change)) || inSync.Validate(change.Voters) is not null)
        {
            return null;
        }

        return epoch.ToJoint(change.Voters) with
        {
            Identity = change.Identity,
            Lineup = options.HasInSyncSet ? inSync.Updated : null,
        };
    }

    /// <returns>Whether a rollback must be proposed. The reply then follows with the next epoch.</returns>
    public bool OnTimeout()
    {
        if (_change is not { } change)
        {
            return false;
        }

        if (state.Current.IsJoint)
        {
            change.HasTimedOut = true;
            proposer.Abandon();
            return true;
        }

        var seconds = options.ChangeTimeout.TotalSeconds.ToString(CultureInfo.InvariantCulture);
        End(change, $"not within {seconds} s: {rules.ExplainDelay(change.Voters)}; the members are as before");
        return false;
    }

    /// <summary>Ends the change if the epoch that has just become durable settles it.</summary>
    public void OnEpochDurable()
    {
        if (_change is not { } change)
        {
            return;
        }

        var epoch = state.Current;
        if (options.HasInSyncSet && !epoch.IsJoint && !change.HasTimedOut && epoch.Voters.SequenceEqual(change.Before))
        {
            // Only the in-sync set has changed, so the change starts over.
            (change.IsProposed, change.IsReady) = (false, false);
        }
        else if (!epoch.Voters.SequenceEqual(change.Voters))
        {
            End(change, change.HasTimedOut && !epoch.IsJoint
                ? "the new voters were not synced in time; the members are as before"
                : $"another change came first: {epoch}");
        }
        else if (!epoch.IsJoint)
        {
            End(change, error: null);
        }
    }

    private bool MayPropose(Change change)
    {
        if (change.Voters.Any(rules.IsCatchingUp))
        {
            // A new voter that was ready may have restarted, perhaps with another journal.
            change.IsReady = false;
        }
        else if (!change.IsReady)
        {
            (change.IsReady, change.Since) = (true, host.Now);
            change.Identity =
                state.Current.Identity is { } cluster ? journals.WithJournals(cluster, change.Voters) : null;
        }

        if (probe.Check(change.Voters, change.Since, out var error))
        {
            return change.IsReady && !inSync.LacksIntactCopy(change.Voters);
        }

        if (error is not null)
        {
            End(change, $"{error}; the members are as before");
        }

        return false;
    }

    private void End(Change change, string? error)
    {
        var outcome = new ChangeEnded(EpochView.Of(state.Current), error);
        if (error is null)
        {
            removal.WhenConfirmed(() => change.Reply(outcome));
        }
        else
        {
            change.Reply(outcome);
        }

        _change = null;
        host.CancelTimer(Timer);
        proposer.Abandon();
        probe.Stop();
    }

    public sealed record ChangeTimedOut : INoSerializationVerificationNeeded
    {
        public static readonly ChangeTimedOut Instance = new();
    }

    private sealed class Change(
        Action<ChangeEnded> reply, ImmutableArray<ReplicaId> before, ImmutableArray<ReplicaId> voters)
    {
        public Action<ChangeEnded> Reply => reply;

        public ImmutableArray<ReplicaId> Before => before;

        public ImmutableArray<ReplicaId> Voters => voters;

        /// <summary>When the change was requested, and later when the new voters had caught up.</summary>
        public TimeSpan Since { get; set; }

        /// <summary>Whether the new voters have caught up.</summary>
        public bool IsReady { get; set; }

        /// <summary>Includes the journals that the new voters had reported when they had caught up.</summary>
        public DeploymentIdentity? Identity { get; set; }

        /// <summary>Whether any replica was asked to vote for the change.</summary>
        public bool IsProposed { get; set; }

        public bool HasTimedOut { get; set; }
    }
}

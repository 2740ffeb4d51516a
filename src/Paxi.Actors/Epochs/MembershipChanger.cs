using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using static Paxi.Actors.Epochs.ChangePhase;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Drives one change of the voters or of the placement at a time: into the joint epoch, and from there to the new
/// configuration or back to the old.
/// </summary>
internal sealed class MembershipChanger(
    IEpochHost host, IEpochState state, EpochOptions options, MemberJournals journals, InSyncSet inSync,
    MembershipRules rules, QuorumProbe probe, VoterSupport support, LossPlanner losses, EpochProposer proposer,
    PendingRemoval removal)
{
    private const string Timer = "change-timeout";

    /// <summary>The heartbeat intervals within which every voter must confirm that it supports a placement.</summary>
    private const int SupportIntervals = 8;

    private RunningChange? _change;

    /// <summary>Whether this replica drives a change.</summary>
    public bool IsActive => _change is not null;

    /// <summary>Whether the joint epoch can end now, in one direction or the other.</summary>
    public bool CanEndJointEpoch => rules.CanLeaveJointEpoch() || _change?.Phase is RollingBack;

    /// <param name="reply">Is called once, with the outcome.</param>
    /// <returns>False if the request was refused at once.</returns>
    public bool TryBegin(ChangeMembers request, Action<ChangeEnded> reply)
    {
        var voters = state.Current.Voters.Union(request.Add).Except(request.Remove).Order();
        return TryBegin([.. voters], state.Current.Placement, reply);
    }

    /// <summary>
    /// The request can be repeated at any voter. It then waits for the running change, and rolls it back after a
    /// timeout. A request for the current placement succeeds when a majority has confirmed the epoch.
    /// </summary>
    /// <returns>False if no change has begun.</returns>
    public bool TryBegin(ChangePlacement request, Action<ChangeEnded> reply)
    {
        var (epoch, placement) = (state.Current, request.Placement);
        if (_change is { KeepsVoters: true } running && running.Placement == placement)
        {
            running.AddWaiter(reply);
            return false;
        }

        if (IsActive || !state.IsVoter || placement != epoch.Placement || placement == epoch.PlacementBefore
            || epoch.Generation.PendingLoss is not null)
        {
            return TryBegin(epoch.Voters, placement, reply);
        }

        Begin(new RunningChange(reply, epoch, epoch.Voters, placement));
        return true;
    }

    /// <summary>
    /// The request can be repeated at any survivor. It then waits for the removal, and rolls it back after a timeout.
    /// </summary>
    /// <returns>False if no change has begun.</returns>
    public bool TryBegin(RemoveLostZone request, Action<ChangeEnded> reply)
    {
        var epoch = state.Current;
        var pending = epoch.Generation.PendingLoss ?? _change?.Loss;
        if (pending is { RestoresAny: true } && pending.Zone == request.Zone
            && pending.ClosedFor < request.LockTimeToLive)
        {
            var seconds = Seconds(pending.ClosedFor);
            return Refuse(reply, $"the removal has begun with a lock TTL of {seconds} s, which cannot be raised");
        }

        if (_change is ZoneRemoval running && running.Request.Zone == request.Zone)
        {
            running.AddWaiter(reply);
            return false;
        }

        var isMember = epoch.Members.Any(member => member.Zone == request.Zone);
        if (isMember && epoch.IsJoint && pending is null && (IsActive || epoch.Before.Contains(state.Self)))
        {
            // That change may wait for the lost zone until its timeout.
            RollBack(Await(_ => TryBegin(request, reply)));
            return true;
        }

        if (IsActive)
        {
            return Refuse(reply, "the members are being changed already; one change at a time");
        }

        if (!isMember)
        {
            reply(new ChangeEnded(EpochView.Of(epoch), null));
            return false;
        }

        try
        {
            Begin(new ZoneRemoval(reply, epoch, request, losses.JointEpoch(request)));
            return true;
        }
        catch (ArgumentException obstacle)
        {
            return Refuse(reply, obstacle.Message);
        }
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
        if (_change is { Phase: CatchingUp or Probing } change && proposer.InPhase2 is { } proposed
            && (!options.HasInSyncSet || (change.Phase is Probing && proposed.IsJoint)))
        {
            change.Phase = new Proposed((change.Phase as Probing)?.Identity);
        }
    }

    /// <summary>The epoch to propose during a change or in a joint epoch; null if there is none yet.</summary>
    public Epoch? NextEpoch()
    {
        var epoch = state.Current;
        if (epoch.IsJoint)
        {
            // The in-sync set cannot change in a joint epoch, so a change that waits for a repair is rolled back.
            return _change?.Phase is RollingBack ? epoch.ToAborted()
                : !rules.CanLeaveJointEpoch() ? null
                : inSync.LacksIntactCopy(epoch.Voters) ? epoch.ToAborted()
                : epoch.ToFinal();
        }

        // Another change may have come first. It ends this one as soon as its epoch is on disk.
        if (_change is not { } change || (!options.HasInSyncSet && epoch.Number != change.Before.Number))
        {
            return null;
        }

        return change.Phase switch
        {
            // The new voters may need a long time to catch up, and other voters may fail in the meantime.
            CatchingUp or Probing => inSync.NextEpoch() ?? Prepare(change),
            Proposed proposed => Proposal(change, proposed.Identity),
            _ => null,
        };
    }

    public void OnSyncAdvanced(ReplicaId replica)
    {
        if (_change is { } change && change.Voters.Contains(replica))
        {
            change.AdvancedAt = host.Now;
        }
    }

    /// <summary>
    /// A rollback would make the next attempt read all keys again, so a joint epoch waits while a copy advances. Before
    /// that epoch, a timeout loses nothing, and lets other changes take their turn.
    /// </summary>
    /// <returns>Whether a rollback must be proposed. The reply then follows with the next epoch.</returns>
    public bool OnTimer()
    {
        if (state.Current.IsJoint && _change?.AdvancedAt + options.ChangeTimeout - host.Now is { Ticks: > 0 } rest
            && rules.AreNewVotersHeardSince(host.Now - (options.ChangeTimeout / 2)))
        {
            host.StartTimer(Timer, ChangeTimedOut.Instance, rest);
            return false;
        }

        if (_change is not { } change)
        {
            return false;
        }

        if (state.Current.IsJoint)
        {
            RollBack(change);
            return true;
        }

        var seconds = Seconds(options.ChangeTimeout);
        BeforeProposal();
        var outcome = change.Phase is Proposed ? ChangeEnded.MayComplete : change.Unchanged;
        End(change, $"not within {seconds} s: {rules.ExplainDelay(change.Voters)}; {outcome}");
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
        if (options.HasInSyncSet && !epoch.IsJoint && change.Phase is not RollingBack
            && epoch.Voters.SequenceEqual(change.Before.Voters))
        {
            // Only the in-sync set has changed, so the change starts over.
            change.Phase = new CatchingUp();
        }
        else if (change is ZoneRemoval { Request: var request } && epoch.Number > change.Before.Number
            && epoch.Generation.SweptEpoch == epoch.Number)
        {
            // A sweep came first, so the removal is planned again for this epoch.
            Stop();
            TryBegin(request, change.Reply);
        }
        else if (epoch.Number == change.Before.Number + 1 && epoch.Generation.SweptEpoch == epoch.Number)
        {
            // A sweep came first, so the change starts over. The first sweep also gives the cluster a placement.
            _change = new RunningChange(change.Reply, epoch, change.Voters, change.Placement ?? epoch.Placement)
            {
                Since = host.Now,
            };
        }
        else if (!change.LeadsTo(epoch))
        {
            End(change, change.Phase is RollingBack && !epoch.IsJoint
                ? $"the new voters were not synced in time; {change.Unchanged}"
                : $"another change came first: {epoch}");
        }
        else if (!epoch.IsJoint)
        {
            End(change, error: null);
        }
    }

    private static string Seconds(TimeSpan time) => time.TotalSeconds.ToString(CultureInfo.InvariantCulture);

    private bool Refuse(Action<ChangeEnded> reply, string reason)
    {
        reply(new ChangeEnded(EpochView.Of(state.Current), reason));
        return false;
    }

    private bool TryBegin(ImmutableArray<ReplicaId> voters, Placement? placement, Action<ChangeEnded> reply)
    {
        var epoch = state.Current;
        var change = new RunningChange(reply, epoch, voters, placement);
        var error = IsActive || epoch.IsJoint ? $"the members are being changed already ({epoch}); one change at a time"
            : !state.IsVoter ? $"replica {state.Self} is no voter; ask one of {string.Join(", ", epoch.Voters)}"
            : voters.IsEmpty ? "an epoch needs at least one voter"
            : rules.Validate(JointEpoch(change));
        if (error is not null)
        {
            return Refuse(reply, error);
        }

        Begin(change);
        return true;
    }

    private void Begin(RunningChange change)
    {
        (_change, change.Since) = (change, host.Now);
        host.StartTimer(Timer, ChangeTimedOut.Instance, options.ChangeTimeout + (change.Loss?.ClosedFor ?? default));
    }

    /// <summary>Waits for the running change. Without one, it drives the change of the current joint epoch.</summary>
    private RunningChange Await(Action<ChangeEnded> waiter)
    {
        if (_change is { } running)
        {
            running.AddWaiter(waiter);
            return running;
        }

        var change = new RunningChange(waiter, state.Current, state.Current.Voters, state.Current.Placement);
        Begin(change);
        return change;
    }

    private void RollBack(RunningChange change)
    {
        change.Phase = new RollingBack();
        proposer.Abandon();
    }

    private Epoch JointEpoch(RunningChange change) => state.Current.ToJoint(change.Voters) with
    {
        Placement = change.Placement,
        Generation = state.Current.Generation with { PendingLoss = change.Loss },
    };

    /// <summary>Ends the change if a voter does not confirm in time that it can enter its epochs.</summary>
    private bool IsSupported(RunningChange change)
    {
        var unconfirmed = change.Placement is null ? [] : support.AskUnconfirmed(change.Since);
        unconfirmed = Array.FindAll(unconfirmed, voter => voter.Zone != change.Loss?.Zone);
        if (unconfirmed.Length > 0 && host.Now - change.Since > SupportIntervals * options.BeatInterval)
        {
            var needs = change.Loss is null
                ? "the first placement needs the agreement of every voter"
                : "the removal needs the agreement of every survivor";
            End(change, $"{needs}, and there is none from "
                + $"{string.Join(", ", unconfirmed)} (down, unreachable, or of release 0.3.0 or earlier); "
                + "start or upgrade those replicas, and try again");
        }

        return unconfirmed.Length == 0;
    }

    /// <returns>The joint epoch if it may be proposed now.</returns>
    private Epoch? Prepare(RunningChange change)
    {
        if (change.Voters.Any(rules.IsCatchingUp))
        {
            // A new voter that was ready may have restarted, perhaps with another journal.
            change.Phase = new CatchingUp();
        }
        else if (change.Phase is CatchingUp)
        {
            var identity = state.Current.Identity is { } cluster ? journals.WithJournals(cluster, change.Voters) : null;
            (change.Phase, change.Since) = (new Probing(identity), host.Now);
        }

        if (!IsSupported(change))
        {
            return null;
        }

        if (probe.Check(JointEpoch(change), change.Since, out var error))
        {
            return change.Phase is Probing probing && !inSync.LacksIntactCopy(change.Voters)
                ? Proposal(change, probing.Identity)
                : null;
        }

        if (error is not null)
        {
            End(change, $"{error}; {change.Unchanged}");
        }

        return null;
    }

    /// <summary>A request for the current placement needs no epoch, and ends here.</summary>
    private Epoch? Proposal(RunningChange change, DeploymentIdentity? identity)
    {
        if (inSync.Validate(change.Voters) is not null)
        {
            return null;
        }

        if (change.KeepsVoters && change.Placement == state.Current.Placement)
        {
            End(change, error: null);
            return null;
        }

        return JointEpoch(change) with { Identity = identity, Lineup = options.HasInSyncSet ? inSync.Updated : null };
    }

    private void End(RunningChange change, string? error)
    {
        Stop();
        var outcome = new ChangeEnded(EpochView.Of(state.Current), error);
        if (error is null)
        {
            removal.WhenConfirmed(() => change.Reply(outcome));
        }
        else
        {
            change.Reply(outcome);
        }
    }

    private void Stop()
    {
        _change = null;
        host.CancelTimer(Timer);
        proposer.Abandon();
        probe.Stop();
    }

    public sealed record ChangeTimedOut : INoSerializationVerificationNeeded
    {
        public static readonly ChangeTimedOut Instance = new();
    }
}

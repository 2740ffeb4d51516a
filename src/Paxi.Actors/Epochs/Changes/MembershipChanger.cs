using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using static Paxi.Actors.Epochs.ChangePhase;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Drives one change of the voters or of the placement (the quorums of each key prefix) at a time: into the joint
/// epoch, which needs quorums of both configurations (EpochMessages.cs), and from there to the new configuration or
/// back to the old.
/// </summary>
/// <remarks>
/// <code>
/// phase                   event                                        next phase, or outcome
/// none                    a valid request                              CatchingUp; in its joint epoch, Joint
/// CatchingUp              the new voters have caught up                Probing
/// Probing                 a new voter has restarted                    CatchingUp
/// Probing                 a request for votes is not answered in time  Proposed
/// CatchingUp, Probing     the probe fails, or the timeout              refused
/// any before Joint        an epoch with the same voters is stored      the same; Probing after Proposed
/// any before Joint        the joint epoch is stored                    Joint
/// Joint                   the timeout, or a request to roll back       RollingBack
/// Proposed, RollingBack   the timeout                                  unknown
/// any                     the final epoch is stored                    done
/// any                     a rollback or another change is stored       refused
/// any                     the replica stops                            unknown
/// </code>
/// A member that drives no change also ends a joint epoch, when it is complete or <see cref="JointTimeout"/> says so.
/// </remarks>
internal sealed class MembershipChanger(
    IEpochHost host, IEpochState state, EpochOptions options, InSyncSet inSync, MembershipRules rules,
    ChangeReadiness readiness, LossPlanner losses, EpochProposer proposer, PendingRemoval removal, JointTimeout timeout)
{
    private const string Timer = "change-timeout";

    /// <summary>How long a request waits for a rollback to be decided.</summary>
    private static readonly TimeSpan s_rollbackTimeout = TimeSpan.FromSeconds(10);

    private RunningChange? _change;

    /// <summary>Whether this replica drives a change.</summary>
    public bool IsActive => _change is not null;

    /// <summary>Whether the joint epoch can end now, in one direction or the other.</summary>
    public bool CanEndJointEpoch => rules.CanLeaveJointEpoch() || MustRollBack || timeout.HasExpired;

    /// <summary>Whether the joint epoch must be rolled back at once, even if it is complete.</summary>
    public bool MustRollBack => _change?.Phase is RollingBack || timeout.HasZoneReturned;

    /// <param name="reply">Is called once, with the outcome.</param>
    /// <returns>False if the request was refused at once.</returns>
    public bool TryBegin(ChangeMembers request, Action<ChangeEnded> reply)
    {
        var voters = state.Current.Voters.Union(request.Add).Except(request.Remove).Order();
        return TryBegin([.. voters], state.Current.Placement, reply);
    }

    /// <summary>
    /// The request can be repeated at any voter, and then waits for the running change. A request for the placement
    /// before that change rolls it back. One for the current placement succeeds when a majority confirms the epoch.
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

        if (state.IsVoter && placement == epoch.PlacementBefore && epoch.Voters.SequenceEqual(epoch.Before))
        {
            RollBack(
                AwaitChange(other => reply(OutcomeOfRollback(other, placement))), "the earlier rules were requested");
            return true;
        }

        if (IsActive || !state.IsVoter || !IsAppliedBy(epoch, placement))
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
        var isInOtherChange = epoch.IsJoint && pending is null;
        if (isMember && isInOtherChange && CanRollBack(epoch))
        {
            // That change may wait for the lost zone until its timeout.
            var other = AwaitChange(ended => _ = ended.Outcome == ChangeOutcome.Unknown
                ? Refuse(reply, $"another change must end first: {ended.Reason}")
                : TryBegin(request, reply));
            RollBack(other, $"zone {request.Zone} is being removed as lost");
            return true;
        }

        if (IsActive)
        {
            return Refuse(reply, $"{ChangeEnded.Busy}; one change at a time");
        }

        if (!isMember)
        {
            reply(ChangeEnded.Done(epoch));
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
        readiness.OnNotice(notice);
        return IsActive && notice.Epoch.Number == state.Current.Number && !state.Current.IsJoint;
    }

    /// <summary>Call this before a proposal is replaced, to record whether it may have decided the change.</summary>
    public void BeforeProposal()
    {
        // A proposal of another kind of epoch may predate the change.
        if (_change is { Phase: Probing probing } change && proposer.InPhase2 is { IsJoint: true })
        {
            change.Phase = new Proposed(probing.Identity);
        }
    }

    /// <summary>The epoch to propose during a change or in a joint epoch; null if there is none yet.</summary>
    public Epoch? NextEpoch()
    {
        var epoch = state.Current;
        if (epoch.IsJoint)
        {
            return EpochAfterJoint(epoch);
        }

        // Another change may have come first. It ends this one as soon as its epoch is on disk.
        if (_change is not { } change || (!options.HasInSyncSet && epoch.Number != change.Before.Number))
        {
            return null;
        }

        return change.Phase switch
        {
            // The new voters may need a long time to catch up, and other voters may fail in the meantime.
            CatchingUp or Probing => inSync.NextEpoch() ?? ProposalIfReady(change),
            Proposed proposed => Proposal(change, proposed.Identity),
            _ => null,
        };
    }

    /// <summary>
    /// Handles the timeout of the change. Only a joint epoch is extended while a voter makes progress in copying the
    /// state. Before it, a timeout loses nothing, and lets other changes take their turn.
    /// </summary>
    /// <returns>Whether a rollback must be proposed. The reply then follows with the next epoch.</returns>
    public bool OnTimer()
    {
        if (_change is not { } change)
        {
            return false;
        }

        BeforeProposal();
        var (epoch, late) = (state.Current, $"not within {Seconds(options.ChangeTimeout)} s");
        switch (change.Phase)
        {
            case RollingBack rollback:
                GiveUp($"{rollback.Reason}, and no majority of the old and the new voters has confirmed the rollback");
                break;
            case var _ when epoch.IsJoint && timeout.Extension is { } rest:
                host.StartTimer(Timer, ChangeTimedOut.Instance, rest);
                break;
            case var _ when epoch.IsJoint:
                RollBack(change, "the new voters were not synced in time, or too few of them are running");
                return true;
            case var _ when epoch != state.Durable:
                GiveUp($"{late}: {state.Self} is still storing epoch {epoch.Number}");
                break;
            case CatchingUp or Probing:
                Fail(change, $"{late}: {rules.ExplainDelay(change.Voters)}; {change.Unchanged}");
                break;
            default:
                GiveUp($"{late}: {rules.ExplainDelay(change.Voters)}");
                break;
        }

        return false;
    }

    /// <summary>Stops driving the change, and reports its outcome as unknown.</summary>
    public void GiveUp(string reason)
    {
        if (_change is { } change)
        {
            EndChange();
            change.Reply(ChangeEnded.Unknown(state.Current, reason));
        }
    }

    /// <summary>Ends the change if the epoch that has just become durable settles it.</summary>
    public void OnEpochDurable()
    {
        timeout.OnEpochDurable();

        // A request may have arrived while its own starting epoch was being stored.
        if (_change is not { } change || state.Number == change.Before.Number)
        {
            return;
        }

        var epoch = state.Current;
        if (options.HasInSyncSet && change.Phase is not RollingBack && change.IsUndoneIn(epoch))
        {
            // Only the in-sync set has changed.
            change.Phase = new CatchingUp();
        }
        else if (HasKeptVoters(change.Before, epoch))
        {
            StartOver(change);
        }
        else if (!change.LeadsTo(epoch))
        {
            Fail(change, (change.Phase, change.IsUndoneIn(epoch)) switch
            {
                (RollingBack rollback, true) => $"{rollback.Reason}; {change.Unchanged}",
                (Joint, true) when change is ZoneRemoval { Request.Zone: var zone } =>
                    $"the removal was rolled back, because a survivor has heard zone {zone}, or was down for too long; "
                    + $"stop all replicas of that zone, start all others, and try again; {change.Unchanged}",
                (Joint, true) => $"the voters have rolled the change back; {change.Unchanged}",
                _ => $"another change came first: {epoch}",
            });
        }
        else if (!epoch.IsJoint)
        {
            Complete(change);
        }
        else if (change is ZoneRemoval { Request.LockTimeToLive: var wanted }
            && epoch.Generation.PendingLoss is { RestoresAny: true, ClosedFor: var decided } && decided < wanted)
        {
            RollBack(change, $"an earlier request with a lock TTL of {Seconds(decided)} s came first; try again");
        }
        else if (change.Phase is not RollingBack)
        {
            change.Phase = new Joint();
        }
    }

    private static string Seconds(TimeSpan time) => time.TotalSeconds.ToString(CultureInfo.InvariantCulture);

    /// <summary>Whether the epoch has that placement already, or is the joint epoch of a request for it.</summary>
    private static bool IsAppliedBy(Epoch epoch, Placement placement)
    {
        if (placement != epoch.Placement)
        {
            return false;
        }

        // A joint epoch that keeps the placement belongs to a change of the voters.
        if (placement == epoch.PlacementBefore)
        {
            return false;
        }

        // The removal of a lost zone may change the placement too, but it is another request.
        return epoch.Generation.PendingLoss is null;
    }

    private bool CanRollBack(Epoch joint) => IsActive || joint.Before.Contains(state.Self);

    private Epoch? EpochAfterJoint(Epoch joint)
    {
        if (MustRollBack)
        {
            return joint.ToAborted();
        }

        if (!rules.CanLeaveJointEpoch())
        {
            return timeout.HasExpired ? joint.ToAborted() : null;
        }

        // The in-sync set cannot change in a joint epoch, so a change that waits for a repair is rolled back.
        return inSync.LacksIntactCopy(joint.Voters) ? joint.ToAborted() : joint.ToFinal();
    }

    private bool Refuse(Action<ChangeEnded> reply, string reason)
    {
        reply(ChangeEnded.Refused(state.Current, reason));
        return false;
    }

    private bool TryBegin(ImmutableArray<ReplicaId> voters, Placement? placement, Action<ChangeEnded> reply)
    {
        var epoch = state.Current;
        var change = new RunningChange(reply, epoch, voters, placement);
        if (IsActive || epoch.IsJoint)
        {
            return Refuse(reply, $"{ChangeEnded.Busy} ({epoch}); one change at a time");
        }

        if (!state.IsVoter)
        {
            return Refuse(reply, $"replica {state.Self} is no voter; ask one of {string.Join(", ", epoch.Voters)}");
        }

        if (voters.IsEmpty)
        {
            return Refuse(reply, "an epoch needs at least one voter");
        }

        if (rules.Validate(change.JointAfter(epoch)) is { } error)
        {
            return Refuse(reply, error);
        }

        Begin(change);
        return true;
    }

    private void Begin(RunningChange change)
    {
        (_change, change.Since) = (change, host.Now);
        change.Phase = state.Current.IsJoint ? new Joint() : new CatchingUp();
        host.StartTimer(Timer, ChangeTimedOut.Instance, timeout.For(change.Loss));
    }

    private static bool HasKeptVoters(Epoch before, Epoch epoch)
    {
        if (epoch.IsJoint || before.IsJoint)
        {
            return false;
        }

        // Voters change only through a joint epoch, and there is none between two consecutive epochs.
        var isNext = epoch.Number == before.Number + 1;
        return isNext || epoch.QuorumsNumber == before.QuorumsNumber;
    }

    /// <summary>
    /// Plans the change again after an epoch that kept the voters, such as the end of a sweep (the erasure of deleted
    /// keys). The probe continues, because sweeps may follow each other faster than it can establish that a zone is
    /// silent.
    /// </summary>
    private void StartOver(RunningChange change)
    {
        var epoch = state.Current;
        try
        {
            // The first sweep also gives the cluster a placement.
            _change = change is ZoneRemoval { Request: var request }
                ? new ZoneRemoval(change.Reply, epoch, request, losses.JointEpoch(request))
                : new RunningChange(change.Reply, epoch, change.Voters, change.Placement ?? epoch.Placement);
        }
        catch (ArgumentException obstacle)
        {
            Fail(change, obstacle.Message);
            return;
        }

        _change.Since = change.Since;
        _change.Phase = change.Phase switch
        {
            _ when epoch.Identity != change.Before.Identity => new CatchingUp(),
            Proposed proposed => new Probing(proposed.Identity),
            var phase => phase,
        };
    }

    /// <summary>Waits for the running change. Without one, it drives the change of the current joint epoch.</summary>
    private RunningChange AwaitChange(Action<ChangeEnded> waiter)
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

    private void RollBack(RunningChange change, string reason)
    {
        if (change.Phase is not RollingBack)
        {
            change.Phase = new RollingBack(reason);
            proposer.Abandon();
            host.StartTimer(Timer, ChangeTimedOut.Instance, s_rollbackTimeout);
        }
    }

    /// <param name="other">The outcome of the change that was to be rolled back.</param>
    private ChangeEnded OutcomeOfRollback(ChangeEnded other, Placement wanted)
    {
        if (other.Outcome == ChangeOutcome.Unknown)
        {
            return other;
        }

        return !state.Current.IsJoint && state.Current.Placement == wanted
            ? ChangeEnded.Done(state.Current)
            : ChangeEnded.Refused(state.Current, "the change in progress was completed first; apply the rules again");
    }

    /// <returns>The joint epoch if it may be proposed now.</returns>
    private Epoch? ProposalIfReady(RunningChange change)
    {
        if (readiness.Check(change, out var error))
        {
            return change.Phase is Probing probing && !inSync.LacksIntactCopy(change.Voters)
                ? Proposal(change, probing.Identity)
                : null;
        }

        if (error is not null)
        {
            Fail(change, error);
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
            Complete(change);
            return null;
        }

        return change.JointAfter(state.Current) with
        {
            Identity = identity,
            Lineup = options.HasInSyncSet ? inSync.Updated : null,
        };
    }

    private void Complete(RunningChange change)
    {
        EndChange();
        var outcome = ChangeEnded.Done(state.Current);
        removal.WhenConfirmed(() => change.Reply(outcome));
    }

    private void Fail(RunningChange change, string reason)
    {
        EndChange();
        Refuse(change.Reply, reason);
    }

    private void EndChange()
    {
        _change = null;
        host.CancelTimer(Timer);
        proposer.Abandon();
        readiness.Stop();
    }

    public sealed record ChangeTimedOut : INoSerializationVerificationNeeded
    {
        public static readonly ChangeTimedOut Instance = new();
    }
}

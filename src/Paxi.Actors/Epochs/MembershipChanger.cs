using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;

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

    private Change? _change;

    /// <summary>Whether this replica drives a change.</summary>
    public bool IsActive => _change is not null;

    /// <summary>Whether the joint epoch can end now, in one direction or the other.</summary>
    public bool CanEndJointEpoch => rules.CanLeaveJointEpoch() || _change?.HasTimedOut == true;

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

        Begin(new Change(reply, epoch, epoch.Voters, placement));
        return true;
    }

    /// <summary>
    /// The request can be repeated at any survivor. It then waits for the removal, and rolls it back after a timeout.
    /// </summary>
    /// <returns>False if no change has begun.</returns>
    public bool TryBegin(RemoveLostZone request, Action<ChangeEnded> reply)
    {
        var (epoch, error) = (state.Current, default(string));
        var pending = epoch.Generation.PendingLoss ?? _change?.Loss;
        if (pending is { RestoresAny: true } && pending.Zone == request.Zone
            && pending.ClosedFor < request.LockTimeToLive)
        {
            error = FormattableString.Invariant(
                $"the removal has begun with a lock TTL of {pending.ClosedFor.TotalSeconds} s, which cannot be raised");
        }
        else if (_change is { } running && running.Removal?.Zone == request.Zone)
        {
            running.AddWaiter(reply);
            return false;
        }
        else if (_change is { Removal: null } other && epoch.IsJoint
            && epoch.Members.Any(member => member.Zone == request.Zone))
        {
            // That change may wait for the zone until its timeout, so it is rolled back now.
            other.AddWaiter(_ => TryBegin(request, reply));
            return OnTimeout();
        }
        else if (IsActive)
        {
            error = "the members are being changed already; one change at a time";
        }
        else if (epoch.Members.Any(member => member.Zone == request.Zone))
        {
            if (epoch.IsJoint && pending is null && epoch.Before.Contains(state.Self))
            {
                // That change may wait for the zone forever, and its driver may be lost too, so it is rolled back.
                Begin(new Change(reply, epoch, epoch.Voters, epoch.Placement) { Removal = request });
                return OnTimeout();
            }

            try
            {
                var joint = losses.JointEpoch(request);
                Begin(new Change(reply, epoch, joint.Voters, joint.Placement)
                {
                    Removal = request,
                    Loss = joint.Generation.PendingLoss,
                });
                return true;
            }
            catch (ArgumentException obstacle)
            {
                error = obstacle.Message;
            }
        }

        reply(new ChangeEnded(EpochView.Of(epoch), error));
        return false;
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

        // Another change may have come first. It ends this one as soon as its epoch is on disk.
        if (_change is not { } change || (!options.HasInSyncSet && epoch.Number != change.Before.Number))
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

        if (change.KeepsVoters && change.Placement == epoch.Placement)
        {
            End(change, error: null);
            return null;
        }

        return JointEpoch(change) with
        {
            Identity = change.Identity,
            Lineup = options.HasInSyncSet ? inSync.Updated : null,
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

        return OnTimeout();
    }

    private bool OnTimeout()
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
        BeforeProposal();
        var outcome = change.IsProposed ? ChangeEnded.MayComplete : change.Unchanged;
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
        if (options.HasInSyncSet && !epoch.IsJoint && !change.HasTimedOut
            && epoch.Voters.SequenceEqual(change.Before.Voters))
        {
            // Only the in-sync set has changed, so the change starts over.
            (change.IsProposed, change.IsReady) = (false, false);
        }
        else if (change.Removal is { } request && epoch.Number > change.Before.Number
            && (change.Loss is null || epoch.Generation.SweptEpoch == epoch.Number))
        {
            // A rollback or a sweep came first, so the removal is planned again for this epoch.
            Stop();
            TryBegin(request, change.Reply);
        }
        else if (epoch.Number == change.Before.Number + 1 && epoch.Generation.SweptEpoch == epoch.Number)
        {
            // A sweep came first, so the change starts over. The first sweep also gives the cluster a placement.
            _change = new Change(change.Reply, epoch, change.Voters, change.Placement ?? epoch.Placement)
            {
                Since = host.Now,
            };
        }
        else if (!epoch.Voters.SequenceEqual(change.Voters) || epoch.Placement != change.Placement)
        {
            End(change, change.HasTimedOut && !epoch.IsJoint
                ? $"the new voters were not synced in time; {change.Unchanged}"
                : $"another change came first: {epoch}");
        }
        else if (!epoch.IsJoint)
        {
            End(change, error: null);
        }
    }

    private bool TryBegin(ImmutableArray<ReplicaId> voters, Placement? placement, Action<ChangeEnded> reply)
    {
        var epoch = state.Current;
        var change = new Change(reply, epoch, voters, placement);
        var error = IsActive || epoch.IsJoint ? $"the members are being changed already ({epoch}); one change at a time"
            : !state.IsVoter ? $"replica {state.Self} is no voter; ask one of {string.Join(", ", epoch.Voters)}"
            : voters.IsEmpty ? "an epoch needs at least one voter"
            : rules.Validate(JointEpoch(change));
        if (error is not null)
        {
            reply(new ChangeEnded(EpochView.Of(epoch), error));
            return false;
        }

        Begin(change);
        return true;
    }

    private void Begin(Change change)
    {
        (_change, change.Since) = (change, host.Now);
        host.StartTimer(Timer, ChangeTimedOut.Instance, options.ChangeTimeout + (change.Loss?.ClosedFor ?? default));
    }

    private Epoch JointEpoch(Change change) => state.Current.ToJoint(change.Voters) with
    {
        Placement = change.Placement,
        Generation = state.Current.Generation with { PendingLoss = change.Loss },
    };

    /// <summary>Ends the change if a voter does not confirm in time that it can enter its epochs.</summary>
    private bool IsSupported(Change change)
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

        if (!IsSupported(change))
        {
            return false;
        }

        if (probe.Check(JointEpoch(change), change.Since, out var error))
        {
            return change.IsReady && !inSync.LacksIntactCopy(change.Voters);
        }

        if (error is not null)
        {
            End(change, $"{error}; {change.Unchanged}");
        }

        return false;
    }

    private void End(Change change, string? error)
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

    private sealed class Change(
        Action<ChangeEnded> reply, Epoch before, ImmutableArray<ReplicaId> voters, Placement? placement)
    {
        private const int MaxWaiters = 16;

        private readonly Queue<Action<ChangeEnded>> _waiters = new([reply]);

        public Epoch Before => before;

        public ImmutableArray<ReplicaId> Voters => voters;

        public Placement? Placement => placement;

        /// <summary>Null unless the change removes a lost zone.</summary>
        public RemoveLostZone? Removal { get; init; }

        /// <summary>The plan for that removal; null while another change is rolled back first.</summary>
        public ZoneLoss? Loss { get; init; }

        /// <summary>The end of an error message.</summary>
        public string Unchanged => KeepsVoters ? "the placement is as before" : "the members are as before";

        public bool KeepsVoters => Removal is null && voters.SequenceEqual(before.Voters);

        /// <summary>When the change was requested, and later when the new voters had caught up.</summary>
        public TimeSpan Since { get; set; }

        /// <summary>When one of the voters last reported progress with its copy.</summary>
        public TimeSpan? AdvancedAt { get; set; }

        /// <summary>Whether the new voters have caught up.</summary>
        public bool IsReady { get; set; }

        /// <summary>Includes the journals that the new voters had reported when they had caught up.</summary>
        public DeploymentIdentity? Identity { get; set; }

        /// <summary>Whether any replica was asked to vote for the change.</summary>
        public bool IsProposed { get; set; }

        public bool HasTimedOut { get; set; }

        /// <summary>Adds a repeated request. Beyond a limit, the oldest one gets no answer.</summary>
        public void AddWaiter(Action<ChangeEnded> waiter)
        {
            _waiters.Enqueue(waiter);
            if (_waiters.Count > MaxWaiters)
            {
                _waiters.Dequeue();
            }
        }

        public void Reply(ChangeEnded outcome)
        {
            foreach (var waiter in _waiters)
            {
                waiter(outcome);
            }
        }
    }
}

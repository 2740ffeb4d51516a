using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;
using Paxi.Protocols.PaxosGroups;

namespace Paxi.Protocols.Zones;

/// <summary>
/// Tells its parent once that a group's learner has caught up after a start: it has executed what the leader had
/// decided or was recovering when it was first heard. The leader's heartbeats carry both numbers.
/// </summary>
/// <param name="timeout">
/// If the group offers nothing to catch up with for this long, the wait ends too. A zone therefore serves watches
/// while the broker has no quorum.
/// </param>
internal sealed class CatchUpActor(GroupStarted group, TimeSpan timeout) : UntypedActor, IWithTimers
{
    private Ballot _ballot;
    private long _target;
    private long _decided;
    private bool _isAsking;
    private bool _isDone;

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(GroupStarted group, TimeSpan timeout) =>
        Akka.Actor.Props.Create(() => new CatchUpActor(group, timeout));

    protected override void PreStart()
    {
        group.Links.CommitListener = Self;
        RestartTimer();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case var _ when _isDone:
                break;
            case Commit commit:
                OnCommit(commit);
                break;
            case LearnedTo learned:
                OnLearned(learned.Slot);
                break;
            case TimedOut:
                Finish();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnCommit(Commit commit)
    {
        // The target is fixed for a ballot, because under traffic a follower may never reach the newest slot.
        if (commit.Ballot > _ballot)
        {
            (_ballot, _target) = (commit.Ballot, Math.Max(commit.Slot, commit.Fresh - 1));
            RestartTimer();
        }

        _decided = Math.Max(_decided, commit.Slot);
        if (!_isAsking)
        {
            _isAsking = true;
            group.Context.Role(PaxosRoles.Learner).Tell(LearnerQuery.Instance, Self);
        }
    }

    private void OnLearned(long executed)
    {
        _isAsking = false;
        if (executed >= _target)
        {
            Finish();
        }
        else if (executed < _decided)
        {
            RestartTimer();
        }
    }

    private void RestartTimer() => Timers.StartSingleTimer(TimedOut.Instance, TimedOut.Instance, timeout);

    private void Finish()
    {
        _isDone = true;
        group.Links.CommitListener = null;
        Timers.CancelAll();
        Context.Parent.Tell(GroupCaughtUp.Instance, Self);
    }

    private sealed record TimedOut : INoSerializationVerificationNeeded
    {
        public static readonly TimedOut Instance = new();
    }
}

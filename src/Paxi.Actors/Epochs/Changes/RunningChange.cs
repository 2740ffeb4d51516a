using System.Collections.Immutable;

namespace Paxi.Actors.Epochs;

/// <summary>A membership or placement change that this replica drives: its goal, phase and waiting requests.</summary>
/// <param name="before">The epoch for which the change was planned.</param>
internal class RunningChange(
    Action<ChangeEnded> reply, Epoch before, ImmutableArray<ReplicaId> voters, Placement? placement)
{
    private const int MaxWaiters = 16;

    private readonly Queue<Action<ChangeEnded>> _waiters = new([reply]);

    public Epoch Before => before;

    public ImmutableArray<ReplicaId> Voters => voters;

    public Placement? Placement => placement;

    /// <summary>Null unless the change removes a lost zone.</summary>
    public virtual ZoneLoss? Loss => null;

    public ChangePhase Phase { get; set; } = new ChangePhase.CatchingUp();

    /// <summary>When the change was requested, and later when the new voters had caught up.</summary>
    public TimeSpan Since { get; set; }

    public bool KeepsVoters => voters.SequenceEqual(OldVoters);

    /// <summary>The end of an error message.</summary>
    public string Unchanged => KeepsVoters ? "the placement is as before" : "the members are as before";

    private ImmutableArray<ReplicaId> OldVoters => before.IsJoint ? before.Before : before.Voters;

    /// <summary>The joint epoch with which the change would follow that epoch.</summary>
    public Epoch JointAfter(Epoch epoch) => epoch.ToJoint(voters) with
    {
        Placement = placement,
        Generation = epoch.Generation with { PendingLoss = Loss },
    };

    /// <summary>Whether this is the joint or the final epoch of the change.</summary>
    public bool LeadsTo(Epoch epoch) => epoch.Voters.SequenceEqual(voters) && epoch.Placement == placement;

    /// <summary>Whether the epoch has the voters and the placement from before the change.</summary>
    public bool IsUndoneIn(Epoch epoch) => !epoch.IsJoint && epoch.Voters.SequenceEqual(OldVoters)
        && epoch.Placement == (before.IsJoint ? before.PlacementBefore : before.Placement);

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

/// <summary>A change that removes a lost zone.</summary>
/// <param name="joint">The epoch that <see cref="LossPlanner"/> has planned for the request.</param>
internal sealed class ZoneRemoval(Action<ChangeEnded> reply, Epoch before, RemoveLostZone request, Epoch joint)
    : RunningChange(reply, before, joint.Voters, joint.Placement)
{
    public RemoveLostZone Request => request;

    public override ZoneLoss? Loss => joint.Generation.PendingLoss;
}

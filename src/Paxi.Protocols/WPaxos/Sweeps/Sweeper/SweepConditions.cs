using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

// A sweep needs a majority of the voters, and the quorums of each key, so it omits the prefixes of an absent zone.
//
// While a voter is absent, the others keep the erased names on disk for it. At store.reclaim-history, by default about
// 100 million names, reclaiming stops until the voter returns or is removed, or the setting is raised.

/// <summary>Decides whether this voter may begin or join a sweep, and explains what reclaiming waits for.</summary>
internal sealed class SweepConditions(
    ReplicaContext context, WPaxosOptions options, CopyWait copies, SweepHistory history)
{
    /// <summary>The learner's last answer, without its keys.</summary>
    public DeadKeysKnown Dead { get; set; } = new(0, []);

    public VoteSet Suspected { get; set; }

    /// <summary>Until then, this voter counts as catching up because it copies a table.</summary>
    public TimeSpan CopiesUntil { get; set; }

    /// <summary>The voters that caused the last sweep to fail.</summary>
    public VoteSet Blocking { get; set; }

    public SweepTrigger Trigger =>
        new(Dead.Bytes, context.QuotaUsage.Used, context.QuotaUsage.Quota, options.ReclaimBytes);

    /// <summary>
    /// The missing precondition for any sweep in this epoch, as text for the user; null if there is none.
    /// </summary>
    public string? Obstacle
    {
        get
        {
            if (!options.Reclaims)
            {
                return "store.reclaim = on";
            }

            if (options is { HasRows: true, HasOwnQuorums: false } && !context.Epoch.HasPlacement)
            {
                return "a restore into a cluster with grid.rows = off";
            }

            if (context.Epoch.IsJoint)
            {
                return $"the end of the membership change to {string.Join(", ", context.Epoch.Voters)}";
            }

            return context.Quorums.IndexOf(context.Self) < 0 ? $"a vote for {context.Self}" : null;
        }
    }

    public VoteSet Reached => VoteSet.All(context.Members.Length).Except(Suspected);

    /// <summary>Null if the voter may join a sweep.</summary>
    public SweepObjection? ObjectionAt(TimeSpan now)
    {
        if (Obstacle is not null || AwaitedCopies(now).Any() || IsHistoryFull)
        {
            return SweepObjection.Veto;
        }

        return Dead.IsCatchingUp || now < CopiesUntil || IsDiskFull ? SweepObjection.CatchingUp : null;
    }

    public bool MayDrive(TimeSpan now) => ObjectionAt(now) is null && SweepQuorums.MaySweep(context, Reached);

    public bool IsBlocked(TimeSpan now)
    {
        if (Trigger.Wanted == DeadKeyAge.None)
        {
            return false;
        }

        // A sweep cannot begin, or the last one has failed.
        if (!MayDrive(now) || !Blocking.IsEmpty)
        {
            return true;
        }

        // A sweep omits the keys whose quorums need a suspected voter, which matters once room is short.
        return Trigger.IsUrgent && !Suspected.IsEmpty;
    }

    /// <summary>Describes for the user what reclaiming waits for; null if it waits for nothing.</summary>
    public string? WaitsFor(TimeSpan now)
    {
        if (Obstacle is { } obstacle)
        {
            return obstacle;
        }

        if (Dead.Bytes == 0)
        {
            return null;
        }

        if (Trigger.Wanted == DeadKeyAge.None)
        {
            return FormattableString.Invariant(
                $"more of them: they take {Dead.Bytes} bytes, and a sweep begins at {Trigger.Threshold}");
        }

        return DescribeObjection(now) ?? DescribeWaitForVoters(now);
    }

    private string? DescribeObjection(TimeSpan now)
    {
        if (IsHistoryFull)
        {
            return $"the return or removal of {Show(history.Awaited)}, or a larger store.reclaim-history";
        }

        if (JoinNames(AwaitedCopies(now)) is { } joining)
        {
            return $"{joining} to copy the keys and get a vote";
        }

        if (IsDiskFull)
        {
            return $"space on the disk of {context.Self}";
        }

        return ObjectionAt(now) is not null ? $"{context.Self} to catch up" : null;
    }

    private string DescribeWaitForVoters(TimeSpan now)
    {
        if (!MayDrive(now))
        {
            return $"{Show(Suspected)} (down or unreachable)";
        }

        if (!Blocking.IsEmpty)
        {
            return $"{Show(Blocking)} (down, unreachable, catching up, "
                + $"waiting for the copy of {JoinNames(copies.Copying(now)) ?? "a new replica"}, "
                + "out of disk space, at its store.reclaim-history, or with store.reclaim = off)";
        }

        return Suspected.IsEmpty
            ? "the next sweep, which is due"
            : $"the next sweep, which omits the keys whose quorums need {Show(Suspected)}";
    }

    private bool IsHistoryFull => history.Bytes >= options.ReclaimHistoryBytes;

    /// <summary>A sweep ends the epoch, and the learner then writes all changed states at once.</summary>
    private bool IsDiskFull => !context.DiskBudget.Fits(context.DiskBudget.ReservedBytes);

    private static string? JoinNames(IEnumerable<ReplicaId> replicas) =>
        string.Join(", ", replicas) is { Length: > 0 } names ? names : null;

    private IEnumerable<ReplicaId> AwaitedCopies(TimeSpan now) => copies.Awaited(now, Trigger.IsUrgent);

    private string Show(VoteSet voters) => context.Quorums.Show(voters);
}

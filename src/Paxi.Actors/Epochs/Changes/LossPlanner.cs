using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Quorums;
using Paxi.Actors.Store;

namespace Paxi.Actors.Epochs;

// Removing a zone that is lost for good.
//
// An ordinary change needs quorums of the old voters. If the operator accepts the loss, the change needs all surviving
// voters instead, and they must be a majority. Its joint epoch names the zone (KeyGeneration.PendingLoss):
//
//   1. No replica of that zone enters the epoch. So keys whose old quorums need the zone are closed: nothing is
//      decided for them, and their states and votes can only be copied. All other keys undergo an ordinary change.
//   2. Each survivor writes a complete checkpoint before it enters, because it holds the zone's decisions in memory.
//   3. Each survivor copies the states and votes of all others, and waits until lost locks have ended. When all have
//      done that, they hold the same newest state and the same highest votes of each closed key. From level 8 on,
//      their receipts of transactions may differ, so they also exchange what those prove (CommitJournal.cs).
//   4. The final epoch lists the zone's journals, which must never run again. Before its roles start, each replica
//      rewrites the keys whose writes may be lost. All start from equal input, so they reach equal states.
//
// If the survivors are a phase-1 quorum of a key, they know all its decisions, and its log continues unchanged. Nothing
// is rewritten before the final epoch is decided, so the joint epoch can be rolled back like any other. A survivor
// that hears the zone in that epoch does so at once (JointTimeout.cs).
//
// A rule that names the lost zone keeps its other zones, and its fz falls if they are too few. A rule with no zone left
// gets all zones and the default fz.

/// <summary>Begins or resumes the removal of a lost zone. The answer is a <see cref="ChangeEnded"/>.</summary>
/// <param name="LockTimeToLive">The longest time to live of any lock or lease.</param>
internal sealed record RemoveLostZone(ushort Zone, TimeSpan LockTimeToLive) : INoSerializationVerificationNeeded
{
    /// <summary>The largest <see cref="LockTimeToLive"/>, which is one day.</summary>
    public const int MaxSeconds = 86_400;
}

/// <summary>Asks what the loss of a zone means. The answer is a <see cref="LossReport"/>, or a refusal.</summary>
internal sealed record LossQuery(ushort Zone) : INoSerializationVerificationNeeded;

/// <param name="Text">Several lines for the operator.</param>
internal sealed record LossReport(string Text) : INoSerializationVerificationNeeded;

/// <summary>Creates the joint epoch that removes a lost zone, and describes its effect on each prefix.</summary>
/// <param name="quorumsOf">The protocol's quorums for a set of voters.</param>
internal sealed class LossPlanner(
    IEpochHost host, IEpochState state, Config settings, Func<ImmutableArray<ReplicaId>, QuorumSystem> quorumsOf,
    EpochPeers peers)
{
    /// <summary>The epoch in which a removal begins. Any other change is rolled back first.</summary>
    private Epoch Base =>
        state.Current is { IsJoint: true, Generation.PendingLoss: null } ? state.Current.ToAborted() : state.Current;

    /// <summary>The current epoch if it removes that zone already.</summary>
    /// <exception cref="ArgumentException">The zone cannot be removed. The message is one line.</exception>
    public Epoch JointEpoch(RemoveLostZone request)
    {
        var (epoch, zone) = (Base, request.Zone);
        if (epoch.Generation.PendingLoss?.Zone == zone)
        {
            return epoch;
        }

        ImmutableArray<ReplicaId> survivors = [.. epoch.Voters.Where(voter => voter.Zone != zone)];
        if (FindObstacle(zone, survivors) is { } obstacle)
        {
            throw new ArgumentException(obstacle);
        }

        var groups = epoch.KeyQuorums(quorumsOf).Groups.Select(group => (group.Prefix, MayLose(group, survivors)));
        var loss = new ZoneLoss(zone, epoch.Number + 1, groups);
        var (revision, fence, now) = (epoch.Generation.RevisionFloor, epoch.Generation.FenceFloor, host.WallClock);
        var configured = settings.GetLong(StoreBodies.RevisionFloorSetting);
        loss = !loss.RestoresAny ? loss : loss with
        {
            ClosedFor = request.LockTimeToLive,
            KeepsHeldLocks = true,
            RevisionFloor = revision == 0 && settings.GetString("store.revisions") == "off"
                ? 0
                : Math.Max(revision, ClockFloor.Above(Math.Max(revision, configured), now)),
            FenceFloor = Math.Max(fence, ClockFloor.Above(fence, now)),
        };
        return epoch.ToJoint(survivors) with
        {
            Placement = Without(zone, epoch.Placement ?? PlacementSettings.Grid(settings), survivors),
            Generation = epoch.Generation with { PendingLoss = loss },
        };
    }

    /// <returns>A <see cref="LossReport"/>, or a <see cref="ChangeEnded"/> if the zone cannot be removed.</returns>
    public object Answer(LossQuery query)
    {
        if (state.Current.Voters.Any(voter => voter.Zone == query.Zone)
            && Base.Members.All(voter => voter.Zone != query.Zone))
        {
            return new LossReport($"Zone {query.Zone} has not finished joining, so nothing is lost.");
        }

        if (Base.Members.All(voter => voter.Zone != query.Zone) && Base.Generation.LostJournals.MayInclude(query.Zone))
        {
            return new LossReport($"Zone {query.Zone} is not a member, so nothing more is lost.");
        }

        try
        {
            var joint = JointEpoch(new RemoveLostZone(query.Zone, TimeSpan.Zero));
            var lines = joint.KeyQuorums(quorumsOf).Groups.Select(group => Describe(group, joint));
            lines = joint.Generation.PendingLoss is { RestoresAny: true } loss
                && Math.Max(loss.RevisionFloor, loss.FenceFloor) is var floor && floor > ClockFloor.At(host.WallClock)
                ? lines.Append($"Revisions or fencing tokens are more than a day ahead of the clock of {state.Self}, "
                    + $"so they continue at {floor}. Check that clock, and take a new backup afterwards.")
                : lines;
            return new LossReport(string.Join('\n', lines.Prepend(DescribeSilence(query.Zone, joint))));
        }
        catch (ArgumentException obstacle)
        {
            return new ChangeEnded(EpochView.Of(state.Current), obstacle.Message);
        }
    }

    private static bool MayLose(KeyGroup group, ImmutableArray<ReplicaId> survivors) =>
        !group.Old.IsPhase1Quorum(group.Old.SetOf(survivors));

    private static Placement Without(ushort lost, Placement placement, ImmutableArray<ReplicaId> survivors)
    {
        ushort[] zones = [.. survivors.Select(static voter => voter.Zone).Distinct()];
        var zoneFaults = Lowered(placement.Default, zones.Length);
        return Placement.Of(zoneFaults, placement.NodeFaults, placement.Rules.Select(Reduce));

        static int? Lowered(PlacementRule rule, int left) =>
            rule.IsAutomatic ? null : Math.Min(rule.ZoneFaults, left - 1);

        PlacementRule Reduce(PlacementRule rule)
        {
            if (!rule.Includes(lost))
            {
                return rule;
            }

            var left = zones.Count(rule.Includes);
            return left > 0
                ? PlacementRule.Of(rule.Prefix, rule.Zones.Remove(lost), Lowered(rule, left))
                : PlacementRule.Of(rule.Prefix, [], zoneFaults);
        }
    }

    private string? FindObstacle(ushort zone, ImmutableArray<ReplicaId> survivors)
    {
        if (Base.IsJoint)
        {
            return $"another change is in progress in epoch {Base.Number}; one change at a time";
        }

        if (survivors.Length == Base.Voters.Length)
        {
            return $"zone {zone} has no voter";
        }

        if (!survivors.Contains(state.Self))
        {
            return $"{state.Self} is no voter outside zone {zone}; ask another replica";
        }

        if (2 * survivors.Length <= Base.Voters.Length)
        {
            return $"the voters outside zone {zone} are no majority; if the cluster still serves, stop its clients "
                + "and take a new backup, and then restore a backup into a new cluster";
        }

        // The final epoch bans the zone's journals, which only an epoch with a cluster ID records.
        // The removal also sets a placement, which cannot describe the quorums of grid.rows.
        if (Base.Identity is null || settings.GetBoolean("grid.rows"))
        {
            return "removing a lost zone needs a cluster ID and grid.rows = off; restore a backup into a new cluster";
        }

        return null;
    }

    private string DescribeSilence(ushort zone, Epoch joint) =>
        host.Now - joint.Before.Except(joint.Voters).Max(peers.HeardAt) is { } silence
            ? string.Create(CultureInfo.InvariantCulture,
                $"Zone {zone} was last heard by {state.Self} at {host.WallClock - silence:u}, "
                + $"{silence.TotalSeconds:0} s ago.")
            : $"Zone {zone} has not been heard since {state.Self} started.";

    private string Describe(KeyGroup group, Epoch joint)
    {
        var before = (joint.PlacementBefore ?? PlacementSettings.Grid(settings)).RuleOf(group.Prefix);
        var keys = DescribeKeys(group, joint);
        var effect = DescribeEffect(group, joint);
        return $"  {keys}: {effect}{(group.Rule == before ? "" : $" New rule: {group.Rule!.Terms}.")}";
    }

    private static string DescribeKeys(KeyGroup group, Epoch joint)
    {
        if (group.Prefix.Length > 0)
        {
            return $"\"{group.Prefix}\"";
        }

        return joint.Placement!.Rules.IsEmpty ? "All keys" : "Keys without a rule";
    }

    private static string DescribeEffect(KeyGroup group, Epoch joint)
    {
        if (MayLose(group, joint.Voters))
        {
            return "MAY LOSE the writes that only this zone has; unavailable during the removal.";
        }

        return group.Old.HasBothQuorums(joint.Voters)
            ? "no loss; available."
            : "no loss; unavailable until the removal is complete.";
    }
}

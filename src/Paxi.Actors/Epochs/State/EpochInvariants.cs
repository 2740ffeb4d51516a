using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The invariants between a cluster's epochs. A replica checks each epoch before it proposes it, so that a wrong one is
/// never decided, and again before it stores it.
/// </summary>
internal static class EpochInvariants
{
    /// <param name="later">It need not be the next epoch, because a replica that was down skips some.</param>
    /// <exception cref="InvariantException">The later epoch cannot follow the earlier one.</exception>
    public static void Check(Epoch earlier, Epoch later)
    {
        var (old, @new) = (earlier.Generation, later.Generation);
        NeverFalls("the level of the formats", earlier.Level, later.Level);
        NeverFalls("the generation of the keys", old.Number, @new.Number);
        NeverFalls("the epoch of the last sweep", old.SweptEpoch, @new.SweptEpoch);
        NeverFalls("the revision floor", old.RevisionFloor, @new.RevisionFloor);
        NeverFalls("the floor of fencing tokens", old.FenceFloor, @new.FenceFloor);
        NeverFalls("the epoch of the last loss", old.LastLoss?.JointEpoch ?? 0, @new.LastLoss?.JointEpoch ?? 0);
        Require("a cluster keeps having a placement", !earlier.HasPlacement || later.HasPlacement);
        Require(
            "a journal of a lost zone never votes again",
            later.Identity?.Journals.Any(voter => @new.LostJournals.Ids.Contains(voter.Value)) != true);
        if (@new.PendingLoss is { } loss)
        {
            Require(
                "a lost zone leaves in a joint epoch that keeps all other voters",
                later.Voters.SequenceEqual(later.Before.Where(voter => voter.Zone != loss.Zone)));
            Require(
                "the removal of a lost zone lowers no floor",
                !loss.RestoresAny || (loss.RevisionFloor >= @new.RevisionFloor && loss.FenceFloor >= @new.FenceFloor));
        }

        if (later.Number == earlier.Number + 1 && earlier.Placement is not null)
        {
            Require("rules and their voters change only through a joint epoch", IsOneStep(earlier, later));
        }

        void NeverFalls(string name, long from, long to)
        {
            if (to < from)
            {
                throw new InvariantException(
                    $"{name} never falls", $"it is {from} in epoch {earlier.Number} and {to} in epoch {later.Number}");
            }
        }

        void Require(string rule, bool holds)
        {
            if (!holds)
            {
                throw new InvariantException(rule, $"({later}) follows ({earlier})");
            }
        }
    }

    private static bool IsOneStep(Epoch earlier, Epoch next) => (earlier.IsJoint, next.IsJoint) switch
    {
        (false, false) => HaveSameQuorums(earlier, next),
        (false, true) => HaveSameQuorums(earlier, next.ToAborted()),
        (true, false) => HaveSameQuorums(earlier.ToFinal(), next) || HaveSameQuorums(earlier.ToAborted(), next),
        (true, true) => false,
    };

    private static bool HaveSameQuorums(Epoch one, Epoch other) =>
        one.Voters.SequenceEqual(other.Voters) && one.Placement == other.Placement;
}

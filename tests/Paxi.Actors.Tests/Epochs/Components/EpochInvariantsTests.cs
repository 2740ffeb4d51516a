using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class EpochInvariantsTests : EpochComponentSpec
{
    private static readonly ReplicaId s_far = new(2, 1);
    private static readonly Placement s_otherRules = new(1, null, []);
    private static readonly ZoneLoss s_loss = new(2, 3, [("", true)]) { RevisionFloor = 8, FenceFloor = 8 };

    private static readonly KeyGeneration s_keys =
        new() { Number = 2, SweptEpoch = 5, RevisionFloor = 9, FenceFloor = 9, LastLoss = s_loss };

    private static readonly Epoch s_epoch =
        EpochOf(5, [A, B, s_far]) with { Placement = new(0, null, []), Generation = s_keys };

    private static readonly Dictionary<string, Epoch> s_wrong = new()
    {
        ["generation of the keys"] = Next(s_keys with { Number = 1 }),
        ["last sweep"] = Next(s_keys with { SweptEpoch = 0 }),
        ["revision floor"] = Next(s_keys with { RevisionFloor = 8 }),
        ["fencing tokens"] = Next(s_keys with { FenceFloor = 8 }),
        ["last loss"] = Next(s_keys with { LastLoss = null }),
        ["never votes"] = Next(s_keys with { LostJournals = LostJournals.None.With(2, [JournalOf(s_far)]) }),
        ["keeps all other voters"] = s_epoch.ToJoint([A]) with { Generation = s_keys with { PendingLoss = s_loss } },
        ["lowers no floor"] = s_epoch.ToJoint([A, B]) with { Generation = s_keys with { PendingLoss = s_loss } },
        ["having a placement"] = Next(s_keys) with { Placement = null },
        ["rules and"] = Next(s_keys) with { Placement = s_otherRules },
        ["their voters"] = s_epoch.Next([A, B]),
        ["through a joint epoch"] = s_epoch.ToJoint([A, B]) with { PlacementBefore = s_otherRules },
    };

    public static TheoryData<string> Rules => [.. s_wrong.Keys];

    [Theory]
    [MemberData(nameof(Rules))]
    public void A_wrong_epoch_is_neither_proposed_nor_adopted(string rule)
    {
        Start(epoch: s_epoch);
        Assert.Contains(rule, Record.Exception(() => Parts.Proposer.Propose(s_wrong[rule]))?.Message);
        Assert.Contains(rule, Record.Exception(() => Parts.Learner.Learn(B, s_wrong[rule]))?.Message);
        Assert.Empty(Host.RecipientsOf<EpochPrepare>());
        Assert.Equal(s_epoch, Current);
    }

    [Fact]
    public void The_first_placement_may_be_rolled_back_and_a_joint_epoch_may_be_missed()
    {
        Start(epoch: EpochOf(1, s_epoch.Voters));
        Enter(Current.ToJoint(Current.Voters) with { Placement = s_otherRules });
        Enter(Current.ToAborted());
        Enter(s_epoch);
        Enter((Current.ToJoint(Current.Voters) with { Placement = s_otherRules }).ToFinal());
        Assert.Equal(s_otherRules, Current.Placement);
    }

    private static Epoch Next(KeyGeneration keys) => s_epoch.Next(s_epoch.Voters) with { Generation = keys };
}

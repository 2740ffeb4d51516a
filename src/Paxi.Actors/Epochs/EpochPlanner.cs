namespace Paxi.Actors.Epochs;

/// <summary>Decides which epoch this replica proposes next, and when. EpochMessages.cs describes epochs.</summary>
/// <remarks>
/// For each kind of epoch, one replica proposes at once. The others propose after a delay, in case that one has failed.
/// </remarks>
internal sealed class EpochPlanner(
    IEpochState state, EpochProposer proposer, MembershipChanger changer, VoterReplacement replacement,
    ClusterBootstrap bootstrap, SweepEnding sweep, UpgradeFinisher upgrade, FloorRaising floors,
    EpochMaintenance maintenance, ClusterLift lift, ClusterIdConflicts conflicts)
{
    /// <summary>Starts or schedules a proposal if one is needed. Call it after anything has changed.</summary>
    public void Advance()
    {
        if (proposer.IsBusy)
        {
            return;
        }

        var epoch = state.Current;
        if (state.IsNew)
        {
            replacement.RefreshReport();
            if (bootstrap.Check() is { } first)
            {
                ProposeOrSchedule(isFirst: first == state.Self);
            }
        }
        else if (lift.IsPending)
        {
            // The other voters may run the previous release, which never proposes it.
            Propose();
        }
        else if (epoch.IsJoint)
        {
            if (state.Majority.IndexOf(state.Self) >= 0 && changer.CanEndJointEpoch)
            {
                ProposeOrSchedule(isFirst: changer.IsActive || changer.MustRollBack);
            }
        }
        else if (changer.IsActive || (sweep.NextEpoch() ?? floors.NextEpoch() ?? upgrade.NextEpoch()) is not null)
        {
            Propose();
        }
        else if (maintenance.IsDue(out var firstProposer))
        {
            ProposeOrSchedule(isFirst: firstProposer == state.Self);
        }
    }

    public void OnProposalDue()
    {
        proposer.CancelTimer();
        if (!proposer.TryContinue())
        {
            Propose();
        }
    }

    private void ProposeOrSchedule(bool isFirst)
    {
        if (isFirst)
        {
            Propose();
        }
        else
        {
            proposer.Schedule();
        }
    }

    private void Propose()
    {
        changer.BeforeProposal();

        // Keys that are being erased serve no requests, so ending their sweep precedes a membership change.
        if ((sweep.NextEpoch() ?? NextEpoch()) is { } wanted)
        {
            proposer.Propose(wanted);
        }
        else
        {
            proposer.Abandon();
        }
    }

    private Epoch? NextEpoch()
    {
        if (state.IsNew)
        {
            return bootstrap.FirstEpoch();
        }

        if (lift.IsPending)
        {
            // A new epoch could change which of two conflicting clusters has precedence.
            return conflicts.IsSuspended ? null : lift.NextEpoch();
        }

        if (state.Current.IsJoint || changer.IsActive)
        {
            return changer.NextEpoch();
        }

        return floors.NextEpoch() ?? upgrade.NextEpoch() ?? maintenance.NextEpoch();
    }
}

using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>
/// This replica's epoch (membership configuration). Only <see cref="EpochLearner"/>, <see cref="EpochAdopter"/> and
/// <see cref="EpochActivator"/> change it.
/// </summary>
internal sealed class EpochState : IEpochState
{
    private readonly RepairFlag _repair;
    private bool _holdsEpoch;
    private bool _isSynced;

    /// <param name="epoch">The epoch in the journal, or else the configured one.</param>
    /// <param name="isStored">Whether the journal holds that epoch.</param>
    public EpochState(
        ReplicaId self, Epoch epoch, bool isStored, FirstStart? firstStart, Epoch? past, RepairFlag repair)
    {
        (Self, Current, FirstStart, Past, _repair) = (self, epoch, firstStart, past, repair);
        Majority = epoch.Majority();
        Durable = IsNew ? null : epoch;
        _holdsEpoch = !IsNew || isStored;
        _isSynced = !IsNew && IsVoterOfFirstEpoch;
    }

    public ReplicaId Self { get; }

    public Epoch Current { get; private set; }

    public Epoch? Durable { get; private set; }

    public QuorumSystem Majority { get; private set; }

    public FirstStart? FirstStart { get; private set; }

    public Epoch? Past { get; private set; }

    public Epoch? Held
    {
        get
        {
            if (!_holdsEpoch)
            {
                return null;
            }

            return Current.Identity is null ? Past ?? Current : Current;
        }
    }

    public bool IsNew => FirstStart is not null;

    public long Number => IsNew ? 0 : Current.Number;

    public bool IsVoter => Current.Voters.Contains(Self);

    /// <summary>During a repair, the journal lacks state that the roles may have reported as durable.</summary>
    public bool IsSynced => _isSynced && !IsRepairing;

    public bool IsRepairing => _repair.Value;

    /// <summary>Nothing was decided before the first epoch, so its voters are synced from the start.</summary>
    private bool IsVoterOfFirstEpoch => Current.Number == 1 && IsVoter;

    public void Adopt(Epoch epoch)
    {
        if (!IsNew)
        {
            EpochInvariants.Check(Current, epoch);
        }

        (Current, Majority) = (epoch, epoch.Majority());
        _isSynced = IsNew && IsVoterOfFirstEpoch;
        (FirstStart, Past, _holdsEpoch) = (null, null, true);
    }

    /// <summary>Records that <see cref="Current"/> is on disk.</summary>
    public void MarkDurable() => Durable = Current;

    /// <returns>False if that is not the current epoch, or if the replica was synced already.</returns>
    public bool TryMarkSynced(long number)
    {
        if (number != Current.Number || _isSynced)
        {
            return false;
        }

        _isSynced = true;
        return true;
    }

    public void NotePast(Epoch epoch) => Past = epoch;

    /// <summary>Makes the replica new again, because another journal has taken over its vote.</summary>
    public void LoseVote(bool requestsVote) => FirstStart = new FirstStart(BootstrapRole.None, Asks: requestsVote);
}

using Paxi.Shared;

namespace Paxi.Actors.Epochs;

/// <summary>The acceptor of the Synod protocol, for the slot behind the newest epoch.</summary>
/// <param name="self">This replica.</param>
/// <param name="vote">As the journal has it.</param>
internal sealed class EpochAcceptor(ReplicaId self, EpochVote vote)
{
    /// <summary>Must be on the disk before a promise or a vote leaves.</summary>
    public EpochVote Vote { get; private set; } = vote;

    /// <summary>Null when it has promised no higher ballot.</summary>
    public EpochReject? Reject(Ballot ballot) => ballot < Vote.Promised ? new EpochReject(self, Vote.Number, ballot, Vote.Promised) : null;

    /// <param name="ballot">One that it does not <see cref="Reject"/>.</param>
    public EpochPromise Promise(Ballot ballot)
    {
        CheckNotRejected(ballot);
        Vote = Vote with { Promised = ballot };
        return new EpochPromise(self, Vote.Number, ballot, Vote.Ballot, Vote.Epoch);
    }

    /// <param name="accept">With a ballot that it does not <see cref="Reject"/>.</param>
    public EpochAccepted Accept(EpochAccept accept)
    {
        CheckNotRejected(accept.Ballot);
        Vote = new EpochVote(accept.Epoch.Number, accept.Ballot, accept.Ballot, accept.Epoch);
        return new EpochAccepted(self, Vote.Number, Vote.Ballot);
    }

    /// <summary>That epoch is decided, and the slot behind it is open.</summary>
    public void MoveBehind(Epoch epoch) => Vote = new EpochVote(epoch.Number + 1, Ballot.Zero, Ballot.Zero, null);

    private void CheckNotRejected(Ballot ballot)
    {
        if (ballot < Vote.Promised)
        {
            throw new InvariantException(
                "a promise never decreases", $"for epoch {Vote.Number} it would fall from {Vote.Promised} to {ballot}");
        }
    }
}

using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>The single-decree Paxos acceptor for the next epoch. EpochMessages.cs describes the protocol.</summary>
/// <param name="self">This replica.</param>
/// <param name="vote">The promise and vote that were read from the journal.</param>
internal sealed class EpochAcceptor(ReplicaId self, EpochVote vote)
{
    /// <summary>The acceptor's state. It must be on disk before a promise or a vote is sent.</summary>
    public EpochVote Vote { get; private set; } = vote;

    /// <summary>Returns a rejection if a higher ballot was promised, and null otherwise.</summary>
    public EpochReject? Reject(Ballot ballot) => ballot < Vote.Promised ? new EpochReject(self, Vote.Number, ballot, Vote.Promised) : null;

    /// <param name="ballot">A ballot for which <see cref="Reject"/> has returned null.</param>
    public EpochPromise Promise(Ballot ballot)
    {
        CheckNotRejected(ballot);
        Vote = Vote with { Promised = ballot };
        return new EpochPromise(self, Vote.Number, ballot, Vote.Ballot, Vote.Epoch);
    }

    /// <param name="accept">A request for whose ballot <see cref="Reject"/> has returned null.</param>
    public EpochAccepted Accept(EpochAccept accept)
    {
        CheckNotRejected(accept.Ballot);
        Vote = new EpochVote(accept.Epoch.Number, accept.Ballot, accept.Ballot, accept.Epoch);
        return new EpochAccepted(self, Vote.Number, Vote.Ballot);
    }

    /// <summary>Resets the acceptor for the slot after this decided epoch.</summary>
    public void ResetAfter(Epoch epoch) => Vote = new EpochVote(epoch.Number + 1, Ballot.Zero, Ballot.Zero, null);

    private void CheckNotRejected(Ballot ballot)
    {
        if (ballot < Vote.Promised)
        {
            throw new InvariantException(
                "a promise never decreases", $"for epoch {Vote.Number} it would fall from {Vote.Promised} to {ballot}");
        }
    }
}

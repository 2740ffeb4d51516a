using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>Finds from the promises whether the previous owner may hold a lease (rule 4 in LeaseMessages.cs).</summary>
internal sealed class PreviousLease(IOwnerHost host, Ballot ballot)
{
    private LeaseHolders _listedHolders;
    private VoteSet _promised;
    private Ballot _highestVote;

    /// <summary>When every lease of a lower ballot has expired. Null until phase 1 is won.</summary>
    private TimeSpan? _expiresAt;

    /// <summary>The longest time for which such a lease can still be in use.</summary>
    public TimeSpan Remaining => (_expiresAt - host.Now) ?? host.Start.Options.LeaseDuration;

    private QuorumSystem Quorums => host.Start.Context.Quorums;

    /// <param name="promise">A member's promise, which may arrive after phase 1 is won.</param>
    public void OnPromise(Promise promise)
    {
        if (promise.Ballot != ballot)
        {
            return;
        }

        _promised = _promised.With(Quorums.IndexOf(promise.From));
        if (_expiresAt is null)
        {
            _listedHolders = _listedHolders.Union(promise.Holders);
            for (var index = 0; index < promise.Votes.Count; index++)
            {
                _highestVote = Ballot.Max(_highestVote, promise.Votes[index].Place.Ballot);
            }
        }
    }

    public void OnWon() => _expiresAt = host.Now + host.Start.Options.LeaseDuration;

    /// <summary>The previous owner if it may still read under its lease; otherwise null.</summary>
    /// <param name="executed">The ballot of the last executed slot, whose votes may not have been reported.</param>
    public ReplicaId? FindHolder(Ballot executed)
    {
        if (_expiresAt is null)
        {
            throw new InvariantException("only a phase-1 quorum shows who may hold a lease",
                $"ballot {ballot} of {host.Start.Object} has not won phase 1");
        }

        var previous = Ballot.Max(_highestVote, executed);
        if (previous.IsZero)
        {
            return null;
        }

        // If it had a lease, some acceptor of the phase-1 quorum would have listed it.
        var member = Quorums.IndexOf(previous.Owner);
        if (!_listedHolders.Contains(member))
        {
            return null;
        }

        // An owner stops reading under its lease when its own acceptor promises a higher ballot.
        if (_promised.Contains(member))
        {
            return null;
        }

        return Remaining > TimeSpan.Zero ? previous.Owner : null;
    }
}

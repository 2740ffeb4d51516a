using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// A new owner's wait for the lease of the previous one (rule 4 in LeaseMessages.cs). The promises show whether there
/// may be such a lease, and who holds it.
/// </summary>
internal sealed class PreviousLease(IOwnerHost host, Ballot ballot)
{
    private LeaseHolders _listedHolders;
    private VoteSet _promised;
    private Ballot _highestVote;

    /// <summary>When every lease of a lower ballot has expired. Null until phase 1 is won.</summary>
    private TimeSpan? _expiresAt;

    /// <summary>The longest time for which such a lease can still be in use.</summary>
    private TimeSpan Remaining => (_expiresAt - host.Now) ?? host.Start.Options.LeaseDuration;

    private QuorumSystem Quorums => host.Start.Context.Quorums;

    /// <summary>For a ballot whose owner has already waited, in an earlier epoch. It lists no holder.</summary>
    public static PreviousLease Ended(IOwnerHost host, Ballot ballot)
    {
        var lease = new PreviousLease(host, ballot);
        lease.OnWon();
        return lease;
    }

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

    /// <param name="learned">The last slot that the local learner has executed.</param>
    public bool HasEnded(ExecutionKnown learned) => FindHolder(learned.Ballot) is null;

    /// <summary>
    /// Asks the previous owner for a promise without votes, and schedules the next check. Phase 1 has not asked that
    /// replica if it does not vote for the object.
    /// </summary>
    /// <param name="firstSlot">The slot after all votes that phase 1 found.</param>
    public void AskHolder(ExecutionKnown learned, long firstSlot)
    {
        var start = host.Start;
        var member = FindHolder(learned.Ballot) is { } holder ? Quorums.IndexOf(holder) : -1;
        if (member >= 0)
        {
            var prepare = new Prepare(start.Context.Self, start.Object, ballot, firstSlot);
            host.TellRouter(new Solicit(prepare, VoteSet.Empty.With(member), IsFirst: false));
        }

        var pause = Math.Clamp(Remaining.Ticks, TimeSpan.TicksPerMillisecond, start.Options.RetransmitInterval.Ticks);
        host.Timers.StartSingleTimer(CheckDue.Instance, CheckDue.Instance, TimeSpan.FromTicks(pause));
    }

    /// <summary>The previous owner if it may still read under its lease; otherwise null.</summary>
    /// <param name="executed">The ballot of the last executed slot, whose votes may not have been reported.</param>
    private ReplicaId? FindHolder(Ballot executed)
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

    public sealed record CheckDue : INoSerializationVerificationNeeded
    {
        public static readonly CheckDue Instance = new();
    }
}

using Paxi.Actors.Journal;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Decides which Paxos requests for the next epoch reach the <see cref="EpochAcceptor"/>, and stores its state before
/// an answer is sent. EpochMessages.cs describes the protocol.
/// </summary>
internal sealed class EpochVoter(
    IEpochHost host, IEpochState state, EpochAcceptor acceptor, EpochProposer proposer, EpochPeers peers,
    EpochHeartbeats heartbeats, ClusterBootstrap bootstrap, InitialStateFetch fetch, ReadLeases leases)
{
    /// <summary>How many requests were invalid, or arrived while this replica was not allowed to vote.</summary>
    public long Refused { get; private set; }

    /// <summary>When this replica first voted for the epoch of its vote; zero if that was before its start.</summary>
    public TimeSpan VotedAt { get; private set; }

    public void OnPrepare(EpochPrepare prepare)
    {
        // A founder that has lost its disk repeats its ballots, with another epoch. Each ballot must have one epoch.
        // The first epoch needs every promise, so giving each only once forces the founder to a higher ballot.
        if (bootstrap.MayVote && prepare.Ballot == acceptor.Vote.Promised)
        {
            return;
        }

        if (MayVote(prepare.From, prepare.Number, prepare.Ballot))
        {
            ReplyWhenDurable(prepare.From, acceptor.Promise(prepare.Ballot));
        }
    }

    public void OnAccept(EpochAccept accept)
    {
        if (MayVote(accept.From, accept.Epoch.Number, accept.Ballot) && !fetch.TryDefer(accept)
            && !leases.TryDefer(accept))
        {
            if (accept.Epoch != acceptor.Vote.Epoch)
            {
                VotedAt = host.Now;
            }

            ReplyWhenDurable(accept.From, acceptor.Accept(accept));
        }
    }

    public void OnLeaseQuery(LeaseQuery query) => leases.OnQuery(query, votedFor: acceptor.Vote.Epoch);

    public void OnLeaseExpired()
    {
        if (leases.Deferred is { } accept)
        {
            OnAccept(accept);
        }
    }

    private bool MayVote(ReplicaId from, long number, Ballot ballot)
    {
        if (ballot.Owner != from || state.Majority.IndexOf(from) < 0 || ballot.Counter >= EpochOptions.MaxCounter)
        {
            Refused++;
            return false;
        }

        if (state.IsNew && !bootstrap.MayVote)
        {
            if (state.Past is { } past && peers.NumberOf(from) == 0)
            {
                // The sender is about to bootstrap a second cluster.
                host.Send(from, new EpochNotice(state.Self, past));
            }

            Refused++;
            return false;
        }

        if (number != acceptor.Vote.Number)
        {
            heartbeats.Reconcile(from, number - 1);
            return false;
        }

        proposer.Observe(ballot);
        if (acceptor.Reject(ballot) is { } reject)
        {
            host.Send(from, reject);
            return false;
        }

        return true;
    }

    /// <summary>The token is the answer with its recipient. The actor sends it when the journal confirms.</summary>
    private void ReplyWhenDurable(ReplicaId to, IWireMessage answer) =>
        host.Persist([EpochJournal.Voted(acceptor.Vote)], (to, answer));
}

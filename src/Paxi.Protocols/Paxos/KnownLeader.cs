using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// Tracks which replica leads, and tells the gateway and the reader, which send requests there. It runs inside the
/// <see cref="LeaderActor"/>.
/// </summary>
internal sealed class KnownLeader(ReplicaContext context, Election election)
{
    /// <summary>
    /// A leader that was heard while this replica was a candidate with a higher ballot, or zero. The detector reports
    /// it only once, so it is kept here and becomes the known leader if the campaign fails.
    /// </summary>
    private Ballot _fallback;

    /// <summary>The leader's ballot; zero if no leader is known.</summary>
    public Ballot Ballot { get; private set; }

    public ReplicaId? Id => Ballot.IsZero ? null : Ballot.Owner;

    /// <summary>Whether the gateway is told to give requests to this replica, whoever leads.</summary>
    public bool KeepsRequests { get; set; }

    private IActorRef Reader => context.Role(PaxosRoles.Reader);

    /// <param name="ballot">The leader's ballot; zero for none.</param>
    public void Announce(Ballot ballot)
    {
        Ballot = ballot;
        context.Role(KernelRoles.Gateway).Tell(new LeaderChanged(KeepsRequests ? context.Self : Id, ballot));
        if (election.State != ElectionState.Leader)
        {
            Reader.Tell(new LeadershipLost(Id));
        }
    }

    /// <summary>This replica has won an election.</summary>
    public void OnElected(Phase2 slots)
    {
        Announce(slots.Ballot);
        Reader.Tell(new LeadershipWon(slots.Ballot, slots.LastRecoveredSlot));
    }

    /// <summary>The detector has heard a leader whose ballot is below this replica's own.</summary>
    public void OnLowerLeaderHeard(Ballot ballot)
    {
        if (election.State != ElectionState.Leader)
        {
            _fallback = ballot;
        }
    }

    /// <summary>The heartbeats of this ballot have stopped.</summary>
    public void OnSuspected(Ballot ballot)
    {
        if (ballot == Ballot)
        {
            Announce(Ballot.Zero);
        }

        if (ballot == _fallback)
        {
            _fallback = Ballot.Zero;
        }
    }

    /// <summary>The local acceptor has promised another replica's ballot.</summary>
    public void OnPromised(Ballot ballot)
    {
        if (ballot > Ballot)
        {
            // The former leader has lost this acceptor, and the next one will announce itself.
            Announce(Ballot.Zero);
            if (ballot > _fallback)
            {
                _fallback = Ballot.Zero;
            }
        }
    }

    /// <param name="wasLeader">False if this replica was only a candidate.</param>
    public void OnSteppedDown(bool wasLeader)
    {
        if (_fallback > Ballot)
        {
            // The other replicas kept following it, so it still leads.
            Announce(_fallback);
        }

        _fallback = Ballot.Zero;
        if (wasLeader)
        {
            if (Ballot.Owner == context.Self)
            {
                Announce(Ballot.Zero);
            }

            Reader.Tell(new LeadershipLost(Id));
        }
    }
}

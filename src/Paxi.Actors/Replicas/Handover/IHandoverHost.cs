using Akka.Actor;

namespace Paxi.Actors.Replicas;

/// <summary>The operations that leadership transfer (<see cref="LeaderHandover"/>) needs from the proposer.</summary>
public interface IHandoverHost : IWithTimers
{
    /// <summary>The ballot of the leader that this replica knows, which may be itself; zero if it knows none.</summary>
    Ballot Leader { get; }

    /// <summary>The highest ballot that this replica has promised.</summary>
    Ballot Promised { get; }

    /// <summary>Whether this replica is a follower and a voter, and could serve clients as the leader.</summary>
    bool CanTakeOver { get; }

    /// <summary>At the leader, the last slot that is decided.</summary>
    long Decided { get; }

    /// <summary>At the leader, whether no request would be lost and the successor could win an election now.</summary>
    bool IsDrained(ReplicaId successor);

    /// <summary>The transfer was abandoned, so the leader proposes the requests that have waited.</summary>
    void OnResumed();

    /// <summary>The leader becomes a follower. It must never use its ballot or its lease again.</summary>
    void Resign();

    /// <summary>
    /// The leader of this ballot has resigned; it may be this replica. The host releases the lease that it granted for
    /// that ballot, and stops sending requests to that leader.
    /// </summary>
    void OnResigned(Ballot ballot);

    /// <summary>Starts an election at once, without a pre-vote.</summary>
    void TakeOver();
}

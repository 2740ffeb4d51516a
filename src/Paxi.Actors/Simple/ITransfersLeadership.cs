namespace Paxi.Actors.Simple;

/// <summary>
/// A <see cref="LogReplica{TState}"/> that implements this interface gets leadership transfer: on request, before an
/// orderly stop, and to preferred zones. Paxi's runtime selects the successor, waits until the log is committed, and
/// calls <see cref="LogReplica{TState}.OnStepDown"/> at the leader.
/// </summary>
public interface ITransfersLeadership
{
    /// <summary>At the leader, whether the follower has enough of the log to win an election.</summary>
    bool CanWin(ReplicaId follower);

    /// <summary>Starts an election in a new term at once, without a pre-vote.</summary>
    void StartElection();
}

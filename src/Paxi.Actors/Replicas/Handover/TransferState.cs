using Akka.Actor;

namespace Paxi.Actors.Replicas;

/// <summary>The phases of a leadership transfer. HandoverNote.cs describes the protocol.</summary>
internal enum TransferPhase
{
    /// <summary>The leader serves requests, and waits for a candidate to answer its probes.</summary>
    Probing,

    /// <summary>The leader proposes nothing new, and waits for the slots in flight.</summary>
    Draining,

    /// <summary>The former leader waits for the successor's election to begin.</summary>
    Resigned,

    /// <summary>The former leader waits for the result of an election.</summary>
    Electing,
}

/// <summary>The state of one leadership transfer, at the leader that began it.</summary>
/// <param name="candidates">The voters that may take over, with the best first.</param>
internal sealed class TransferState(List<ReplicaId> candidates, TimeSpan beganAt)
{
    public List<ReplicaId> Candidates => candidates;

    public TimeSpan BeganAt => beganAt;

    /// <summary>Receives the <see cref="TransferResult"/>; null if the replica began the transfer itself.</summary>
    public IActorRef? Requester { get; init; }

    /// <summary>The requested leader; null if any other voter will do.</summary>
    public ReplicaId? Target { get; init; }

    public TransferPhase Phase { get; set; }

    /// <summary>When the present phase times out.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>When the last probe or resignation is sent again.</summary>
    public TimeSpan ResendAt { get; set; }

    /// <summary>The best candidate that is ready.</summary>
    public ReplicaId? Successor { get; private set; }

    /// <summary>How long the successor took to answer a probe.</summary>
    public TimeSpan RoundTrip { get; private set; }

    /// <summary>The ballot that the leader has left; zero before that.</summary>
    public Ballot Left { get; set; }

    public void OnReady(ReplicaId voter, TimeSpan roundTrip)
    {
        if (candidates.IndexOf(voter) is >= 0 and var rank
            && (Successor is not { } best || rank < candidates.IndexOf(best)))
        {
            (Successor, RoundTrip) = (voter, roundTrip);
        }
    }

    public void OnDeclined(ReplicaId voter, TimeSpan now)
    {
        candidates.Remove(voter);
        if (Successor == voter && Phase == TransferPhase.Probing)
        {
            Successor = null;
        }
        else if (Successor == voter)
        {
            Deadline = now;
        }
    }
}

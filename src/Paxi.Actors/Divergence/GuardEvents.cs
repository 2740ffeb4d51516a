using Akka.Actor;

namespace Paxi.Actors.Divergence;

/// <summary>An event that the <see cref="DivergenceGuard"/> reports to its replica. Its file has the terms.</summary>
internal abstract record GuardEvent : INoSerializationVerificationNeeded
{
    /// <summary>The replica and a peer have different histories, and ignore each other.</summary>
    public sealed record Disputed(ReplicaId Peer, string Reason) : GuardEvent;

    /// <summary>The replica must never run on its journal again.</summary>
    public sealed record Diverged(string Reason) : GuardEvent;

    /// <summary>A peer waits until its position is on this disk, so a commit is needed.</summary>
    public sealed record CommitWanted : GuardEvent;

    /// <summary>The moved replica begins to announce its run, which invalidates the original journal.</summary>
    public sealed record MoveAnnounced : GuardEvent;

    /// <summary>All other voters have stored the run of the moved replica, so its roles may start.</summary>
    public sealed record MoveRecorded : GuardEvent;
}

namespace Paxi.Actors.Replicas;

/// <summary>
/// All releases exchange <see cref="ReplicaStatus.Reason"/> as text, so these markers in it are part of the wire
/// format. A reason starts with its marker, and any details follow after a colon. The details may be reworded.
/// </summary>
internal static class ReasonMarkers
{
    public const string DiskStalled = "disk stalled";
    public const string NoVote = "no vote (still joining, or removed from the voters)";
    public const string NoQuorum = "no quorum";
    public const string CatchingUp = "catching up";

    /// <summary>Only the live page reads this marker.</summary>
    public const string Crashed = "crashed by a fault injection";

    /// <summary>This marker follows the replica's ID.</summary>
    public const string AwaitsCluster = "has no data, and waits for a cluster";

    /// <summary>This marker is in the middle of the reason, which is also stored in the journal.</summary>
    public const string LostZone = "was removed with --accept-loss";
}

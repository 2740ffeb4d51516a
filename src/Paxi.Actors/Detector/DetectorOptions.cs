namespace Paxi.Actors.Detector;

/// <summary>The timeouts of a failure detector, and the names of the roles that it works with.</summary>
internal sealed record DetectorOptions
{
    /// <summary>The role that runs elections. It is told who leads, and requests heartbeats as the leader.</summary>
    public required string Listener { get; init; }

    /// <summary>The role that acknowledges heartbeats.</summary>
    public required string Responder { get; init; }

    /// <summary>The role that receives <see cref="LeaseExtended"/>; null if leases are off.</summary>
    public string? LeaseHolder { get; init; }

    /// <summary>The time between two heartbeats of a leader.</summary>
    public required TimeSpan HeartbeatInterval { get; init; }

    /// <summary>This replica's rank in a new cluster's first election, from 0; null for the order of IDs.</summary>
    public int? Place { get; init; }

    /// <summary>An extra election delay, for a replica that should lead only if no other does.</summary>
    public TimeSpan ExtraElectionDelay { get; init; }

    /// <summary>The election timeout. A pre-vote starts after a random silence of one to two times this.</summary>
    public required TimeSpan ElectionTimeout { get; init; }

    /// <summary>The leader's lease duration from the sending of a heartbeat, already reduced for clock drift.</summary>
    public TimeSpan LeaseTerm { get; init; }

    /// <summary>The check-quorum timeout: how long a leader may go without a phase-2 quorum's answers.</summary>
    public TimeSpan ContactTimeout => 2 * ElectionTimeout;

    /// <summary>The maximum round trip. Later answers to a poll are ignored as stale.</summary>
    public TimeSpan LongestRoundTrip => 2 * ElectionTimeout;
}

namespace Paxi.Actors.Replicas;

/// <summary>
/// The typed form of a <see cref="ReplicaStatus"/>, on which all decisions are based. A value is null, empty or false
/// if the replica does not report it: its role may not have answered in time, or its protocol or release may lack it.
/// </summary>
/// <param name="Reason">The problem that the replica reports, from <c>HealthRules</c> or from its lifecycle.</param>
/// <param name="IsInLostZone">Whether the replica must not run because its zone was removed as lost.</param>
/// <param name="SyncAge">How long the current sync of the journal has been running.</param>
/// <param name="Access">Null unless this replica or a connected one has access control.</param>
internal sealed record ParsedStatus(
    ReplicaId Id, ReplicaState State, HealthProblem? Reason, bool IsInLostZone, TimeSpan? SyncAge, LinksStatus Links,
    EpochStatus Epoch, GatewayStatus Gateway, QuotaStatus Quota, MachineStatus Machine, ProtocolStatus Protocol,
    AccessStatus? Access)
{
    /// <summary>
    /// Whether the replica is a voter. Null if its roles do not run, and during a membership change, because the status
    /// then lists only the new voters.
    /// </summary>
    public bool? HasVote => State == ReplicaState.Running && Epoch is { IsJoint: false, Voters.IsEmpty: false }
        ? Epoch.Voters.Contains(Id)
        : null;

    /// <summary>Whether the replica runs and knows where to send requests, which an unhealthy one may too.</summary>
    public bool AcceptsRequests(bool needsLeader) =>
        State == ReplicaState.Running && (!needsLeader || Gateway.Leader is not null);

    /// <summary>
    /// Returns null if the replica is ready. Every health check, the command line and the live page use this rule.
    /// </summary>
    public HealthProblem? FindProblem(bool needsLeader)
    {
        if (!AcceptsRequests(needsLeader))
        {
            var state = $"{State.ToString().ToLowerInvariant()}, leader {Gateway.Leader?.ToString() ?? "none"}";
            return new(
                State == ReplicaState.Running ? Reason?.Kind ?? ProblemKind.NoLeader : ProblemKind.NotRunning,
                Reason is null ? state : $"{state}; {Reason.Message}");
        }

        // Fetching a few slots is normal under load, so only a copy of the state counts.
        return Reason is null or { Kind: ProblemKind.CatchingUp } && Protocol.CatchUp is { CopiesState: true } copy
            ? new(ProblemKind.CatchingUp, $"{ReasonMarkers.CatchingUp}: {copy.Description}")
            : Reason;
    }
}

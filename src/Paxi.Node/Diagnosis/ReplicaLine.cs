using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Diagnosis;

/// <summary>A replica as <c>status</c> shows it.</summary>
/// <param name="Status">The document that it has sent; null if it does not answer.</param>
/// <param name="Problem">Why it does not answer; null when it does.</param>
internal sealed record ReplicaLine(ReplicaAddress Replica, NodeStatus? Status, string? Problem)
{
    public ReplicaId Id => Replica.Id;

    /// <summary>A replica that does not answer counts as stopped, and has no values.</summary>
    public ParsedStatus Parsed { get; } =
        Status?.Parse() ?? new ReplicaStatus(Replica.Id, ReplicaState.Stopped, "", []).Parse();

    /// <summary>The number of slots by which it is behind the most advanced replica.</summary>
    public long? Lag { get; init; }

    /// <summary>Its state in Akka.Cluster as one of the members sees it, or <c>?</c> if no replica answers.</summary>
    public string Cluster { get; init; } = "";

    /// <summary>Its release for display; null if it does not answer, or another replica does at its address.</summary>
    public string? Release =>
        Status?.Id == Id.ToString() ? ValueText.Escape(Status.Release ?? Releases.Unreported) : null;

    public EpochStatus Epoch => Parsed.Epoch;

    public long? Executed => Parsed.Protocol.Executed;

    /// <summary>Null if it does not answer, or if objects do not have their own owners.</summary>
    public OwnershipStatus? Ownership => Status?.Ownership;

    /// <summary>Whether it leads all keys. The head of a chain is shown by its position instead.</summary>
    public bool IsLeader => HasVote && Parsed.Protocol.ChainPosition is null && Parsed.Gateway.Leader == Parsed.Id;

    /// <summary>Its role for display; null while it knows no leader or does not answer.</summary>
    public string? Role => Status is null ? null : Parsed switch
    {
        _ when !HasVote => Epoch.IsSynced ? "caught up" : "joining",
        { Protocol.ChainPosition: { } position } => ValueText.Escape(position),
        { Gateway.Leader: not null } => IsLeader ? "leader" : "follower",
        { Protocol.LedGroups: { } groups } => groups.IsEmpty ? "follower" : $"leads {string.Join(' ', groups)}",
        _ => null,
    };

    /// <summary>The voters that it has heard from recently, including itself; null if it reports none.</summary>
    public ImmutableArray<ReplicaId>? Heard => Parsed.Links.Hears;

    /// <summary>Why its own health check fails; null if it is ready.</summary>
    public HealthProblem? Health =>
        Status is null ? new(ProblemKind.NotRunning, Problem ?? "it does not answer")
        : Status.Id != Id.ToString() ? new(ProblemKind.Faulty, $"replica {Status.Id} answers at its address")
        : Parsed is { State: ReplicaState.Running, Links.HasDiverged: true }
            ? new(ProblemKind.Faulty, "it may have diverged")
        : Parsed.FindProblem(KnownProtocols.Named(Status.Algorithm) is { NeedsLeader: true });

    /// <summary>Whether it runs and reports no problem of its own, such as a stalled disk or a divergence.</summary>
    public bool IsIntact => Health is not { IsFault: true };

    /// <summary>Whether it is an empty initial voter that has found no cluster.</summary>
    public bool AwaitsCluster =>
        Status?.Reason?.Contains(ReasonMarkers.AwaitsCluster, StringComparison.Ordinal) == true;

    private bool HasVote => Epoch.Voters.IsEmpty || Epoch.Voters.Contains(Id);
}

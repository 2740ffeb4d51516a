using Akka.Actor;

namespace Paxi.Actors.Epochs;

/// <summary>Asks a replica to create its cluster now, if it can. ClusterBootstrap.cs has the rules.</summary>
internal sealed record BootstrapRequest : INoSerializationVerificationNeeded
{
    public static readonly BootstrapRequest Instance = new();

    /// <summary>Whether the operator states that the only initial voter has never been in a cluster.</summary>
    public bool ConfirmsSingleVoter { get; init; }

    /// <summary>Whether the caller is a restore, which must not create an empty cluster.</summary>
    public bool Restores { get; init; }

    /// <summary>The keys of that restore; null if the caller only asks whether a cluster exists.</summary>
    public InitialState? State { get; init; }

    /// <summary>Whether the caller only asks for <see cref="BootstrapAnswer.HistoryBytes"/>.</summary>
    public bool AsksForHistory { get; init; }
}

/// <summary>The numbers go on the wire.</summary>
internal enum BootstrapState
{
    /// <summary>The request has had no effect, and can be repeated.</summary>
    Waiting = 0,

    /// <summary>The replica is proposing the first epoch. A repeated request reports the outcome.</summary>
    Proposed = 1,

    Exists = 2,

    /// <summary>No replica sends this. The caller got no answer, so the request may have had an effect.</summary>
    Unanswered = 3,

    /// <summary>The request has had no effect, and needs <see cref="BootstrapRequest.ConfirmsSingleVoter"/>.</summary>
    Unconfirmed = 4,

    /// <summary>The request has had no effect, and needs an <see cref="UploadPart"/>.</summary>
    NeedsPart = 5,

    /// <summary>The replica cannot begin with the state of the restore.</summary>
    Refused = 6,

    /// <summary>This request has had no effect, but an earlier one may have created the cluster.</summary>
    Pending = 7,

    /// <summary>The answer to <see cref="BootstrapRequest.AsksForHistory"/>.</summary>
    Described = 8,
}

/// <param name="Text">Describes the cluster if it exists, and otherwise what is missing.</param>
internal sealed record BootstrapAnswer(BootstrapState State, string Text) : INoSerializationVerificationNeeded
{
    /// <summary>0 unless the cluster exists and has an ID.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>Whether the cluster exists, but the replica has no place in it yet, as after a lost disk.</summary>
    public bool IsOutside { get; init; }

    /// <summary>The number of the part that <see cref="BootstrapState.NeedsPart"/> asks for.</summary>
    public long NextPart { get; init; }

    /// <summary>The <see cref="InitialState.Source"/> of a cluster that a restore has created; else null.</summary>
    public string? Source { get; init; }

    /// <summary>The size of the history in a cluster that this replica begins, which may depend on its disk.</summary>
    public long? HistoryBytes { get; init; }

    public static BootstrapAnswer Exists(ulong cluster, Epoch epoch) => new(
        BootstrapState.Exists,
        $"cluster {DeploymentIdentity.Show(cluster)} with the voters {string.Join(", ", epoch.Voters)}")
    {
        ClusterId = cluster,
    };
}

namespace Paxi.Actors.Clients;

/// <summary>
/// Why a command did not succeed. Only its <see cref="Outcome"/> says whether it may have taken effect. Later releases
/// may add kinds.
/// </summary>
public enum FailureKind : byte
{
    /// <summary>The command succeeded.</summary>
    None,

    /// <summary>No other kind applies.</summary>
    Other,

    /// <summary>The command is malformed or exceeds a limit, or a custom state machine has rejected it.</summary>
    Invalid,

    /// <summary>The protocol does not offer this command or read mode.</summary>
    Unsupported,

    /// <summary>The current state does not allow the command, for example because its lease has expired.</summary>
    FailedPrecondition,

    /// <summary>The caller lacks a permission.</summary>
    PermissionDenied,

    /// <summary>The store or state machine has reached its quota or maximum size.</summary>
    StoreFull,

    /// <summary>A queue of the client or of a replica is full.</summary>
    Overloaded,

    /// <summary>A replica has reported that it has no leader, or cannot reach the quorum for the command.</summary>
    NoQuorum,

    /// <summary>The replicas cannot serve the command yet, for example because a voter must be upgraded.</summary>
    Unavailable,

    /// <summary>No answer arrived before the deadline, and no replica has reported a reason.</summary>
    TimedOut,

    /// <summary>The caller has cancelled the command.</summary>
    Cancelled,

    /// <summary>The client has stopped, or was disposed of.</summary>
    ClientStopped,

    /// <summary>The client's addresses now lead to another cluster.</summary>
    ClusterReplaced,

    /// <summary>The command may have been executed, but its result is no longer stored or cannot be read.</summary>
    ResultLost,
}

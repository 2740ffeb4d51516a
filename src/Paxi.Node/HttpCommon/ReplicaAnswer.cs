using Paxi.Actors;

namespace Paxi.Node.HttpCommon;

/// <summary>How a request to one replica ended, over either transport.</summary>
internal enum AnswerKind
{
    Done,

    /// <summary>The replica has begun the work, and has responded before its end.</summary>
    InProgress,

    /// <summary>The request is invalid, or the connection has failed. Nothing was done.</summary>
    Failed,

    /// <summary>The replica does not accept this request from this machine. Nothing was done.</summary>
    Forbidden,

    /// <summary>The caller lacks a permission. Nothing was done.</summary>
    Denied,

    /// <summary>The replica refuses the request in the cluster's current state. Nothing was done.</summary>
    Conflict,

    /// <summary>The replica has no port for this request, so it may well be running.</summary>
    Unsupported,

    /// <summary>No name server answered, so the request was not sent.</summary>
    LookupTimedOut,

    /// <summary>The connection timed out, so the request was not sent.</summary>
    ConnectTimedOut,

    /// <summary>The request timed out, and may have arrived.</summary>
    TimedOut,

    /// <summary>The request may have arrived, and its outcome is unknown.</summary>
    Unknown,
}

/// <summary>A replica's result, or the reason why there is none.</summary>
/// <param name="Problem">A short reason for the failure; null if the replica has responded.</param>
/// <param name="Value">Null after a failure, and if the response cannot be read.</param>
internal sealed record ReplicaAnswer<T>(ReplicaId Id, AnswerKind Kind, string? Problem, T? Value = null)
    where T : class
{
    public bool HasResponded => Problem is null;

    public bool IsLate => Kind is AnswerKind.ConnectTimedOut or AnswerKind.TimedOut;

    public bool IsUndecided => Kind is AnswerKind.TimedOut or AnswerKind.Unknown;

    /// <summary>Returns this answer, for a subcommand that stops at the first denial.</summary>
    /// <exception cref="DeniedException">The request was denied.</exception>
    public ReplicaAnswer<T> UnlessDenied() => Kind == AnswerKind.Denied ? throw new DeniedException(Problem!) : this;
}

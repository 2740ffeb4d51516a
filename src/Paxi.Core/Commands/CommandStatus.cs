namespace Paxi.Actors.Commands;

/// <summary>How one command of a batch ended when it was executed.</summary>
public enum CommandStatus : byte
{
    /// <summary>The command took effect exactly once. Its result follows.</summary>
    Done = 0,

    /// <summary>
    /// The session has expired. This attempt had no effect, but it is unknown whether an earlier one did. The result is
    /// the smallest session ID that may be opened now (u64).
    /// </summary>
    SessionExpired = 1,

    /// <summary>
    /// The sequence number is below the session's lowest outstanding one. This is a late duplicate of an answered
    /// command, and it was not executed again.
    /// </summary>
    AlreadyAnswered = 2,

    /// <summary>
    /// The command is malformed or exceeds a limit, and had no effect. The result is the reason in UTF-8.
    /// </summary>
    Invalid = 3,

    /// <summary>
    /// An earlier attempt took effect exactly once, but its result is no longer stored: the stored results are limited
    /// in size, and those in per-object sessions expire. The result is empty. The client reports
    /// <see cref="Clients.Outcome.Unknown"/>, because it cannot tell, for example, whether a compare-and-set wrote.
    /// </summary>
    ResultDropped = 4,

    /// <summary>
    /// Follows <see cref="SessionExpired"/> for the same command. It says that the replicas made no other copy of it,
    /// so a write that the client sent only once had no effect. The result is empty.
    /// </summary>
    NotRepeated = 5,

    /// <summary>
    /// The command has had no effect yet. The client resends it with the same sequence number, prefixed with this
    /// result (<see cref="Continuation"/>). The prefix stays the same for all further retries.
    /// </summary>
    Continue = 6,

    /// <summary>
    /// This attempt was kept out of the log and has no effect. The result is the reason in UTF-8. The session does not
    /// record the refusal, so another attempt may still take effect. Only a write that was sent once has certainly
    /// failed.
    /// </summary>
    Refused = 7,

    /// <summary>
    /// The state machine of the answering replica rejected the command, but another replica may have executed it, so
    /// the outcome is unknown. The result is the reason in UTF-8.
    /// </summary>
    Disputed = 8,
}

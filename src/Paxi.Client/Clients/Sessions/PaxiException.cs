namespace Paxi.Actors.Clients;

/// <summary>A command failed or has an unknown outcome.</summary>
public abstract class PaxiException : Exception
{
    private protected PaxiException(string message, Reply reply)
        : base(message)
    {
        Reply = reply;
    }

    /// <summary>The reply, with the outcome and the error message.</summary>
    public Reply Reply { get; }

    /// <summary>Why the command did not succeed.</summary>
    public FailureKind FailureKind => Reply.FailureKind;
}

/// <summary>The command had no effect and never will. It is safe to send it again.</summary>
public class PaxiFailedException : PaxiException
{
    /// <summary>Creates the exception from a failed reply, for example in a fake <see cref="IPaxiClient"/>.</summary>
    public PaxiFailedException(Reply reply)
        : base($"the command failed and had no effect: {reply.Error}", reply)
    {
    }
}

/// <summary>
/// The command may or may not have taken effect, or may take effect later. Sending it again may execute it twice.
/// </summary>
public sealed class PaxiUnknownOutcomeException : PaxiException
{
    /// <summary>
    /// Creates the exception from a reply with an unknown outcome, for example in a fake <see cref="IPaxiClient"/>.
    /// </summary>
    public PaxiUnknownOutcomeException(Reply reply)
        : base($"the command may have taken effect, or may still do so: {reply.Error}", reply)
    {
    }

    private PaxiUnknownOutcomeException(string message, Reply reply)
        : base(message, reply)
    {
    }

    /// <summary>The exception for an unanswered read, whose message does not mention effects.</summary>
    internal static PaxiUnknownOutcomeException OfRead(Reply reply) => new(
        $"the read was not answered: {reply.Error}", reply);
}

namespace Paxi.Actors.Clients;

/// <summary>A reason why a command does not succeed: its kind for programs, and its text for people.</summary>
internal sealed record Cause(FailureKind Kind, string Text)
{
    public static readonly Cause TimedOut = new(FailureKind.TimedOut, "timed out");
    public static readonly Cause Cancelled = new(FailureKind.Cancelled, "cancelled");
    public static readonly Cause WrongAddress = new(FailureKind.Unavailable, "abandoned");
    public static readonly Cause Stopped = new(FailureKind.ClientStopped, Replies.Stopped);
}

using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.World;

/// <summary>
/// An error that an actor system logged, usually an unhandled exception, or that the simulator itself detected.
/// </summary>
/// <param name="At">The true virtual time.</param>
/// <param name="System">The name of the system.</param>
/// <param name="Source">The log source, an actor's path mostly.</param>
/// <param name="Message">The text of the log event.</param>
/// <param name="Cause">The exception, when there is one.</param>
public sealed record WorldFailure(TimeSpan At, string System, string Source, string Message, Exception? Cause)
{
    private const int MaxFrames = 8;

    internal bool ViolatesInvariant => InvariantViolationException.FindIn(Cause) is not null;

    private static readonly string[] s_frameworkFrames = ["at System.", "at Akka.", "at InvokeStub_"];

    /// <summary>The name of the violated property; null for an ordinary failure of an actor.</summary>
    public string? Check { get; init; }

    public override string ToString()
    {
        if (Cause is null)
        {
            return $"{At} {System} {Source}: {Message}";
        }

        // Use the root cause, because Akka's exception for a failed actor creation does not give the reason.
        var root = Cause.GetBaseException();
        return $"{At} {System} {Source}: {Message}: {root.GetType().Name}: {root.Message}{Where(root)}";
    }

    /// <summary>
    /// The innermost stack frames outside the frameworks. The first one may not be the author's, because a protocol can
    /// make one of Paxi's methods throw.
    /// </summary>
    internal static string Where(Exception thrown)
    {
        var frames = (thrown.StackTrace ?? "").Split('\n', StringSplitOptions.TrimEntries)
            .Where(static line => line.StartsWith("at ", StringComparison.Ordinal)
                && !s_frameworkFrames.Any(prefix => line.StartsWith(prefix, StringComparison.Ordinal)))
            .Take(MaxFrames)
            .ToList();
        return frames.Count == 0 ? "" : $" ({string.Join("; ", frames)})";
    }
}

/// <summary>Errors were logged while the world ran.</summary>
public sealed class WorldFailedException : Exception
{
    internal WorldFailedException(IReadOnlyList<WorldFailure> failures)
        : base($"{failures.Count} errors in the world, the first: {failures[0]}", failures[0].Cause) =>
        Failures = failures;

    internal WorldFailedException(string message, Exception innerException)
        : base(message, innerException)
    {
    }

    public IReadOnlyList<WorldFailure> Failures { get; } = [];
}

/// <summary>
/// Listens to a system's event stream for errors and hands them to the world at once, without a mailbox.
/// </summary>
internal sealed class FailureListener(SimulatedSystem host) : MinimalActorRef
{
    public override ActorPath Path { get; } =
        new RootActorPath(new Address("akka", host.Name)) / "simulation" / "failures";

    public override IActorRefProvider Provider =>
        ((ExtendedActorSystem)host.ActorSystem).Provider;

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is not Error error)
        {
            return;
        }

        var failure = new WorldFailure(
            host.World.Now, host.Name, error.LogSource, error.Message?.ToString() ?? string.Empty, error.Cause);
        if (failure.ViolatesInvariant || host.IsFiltered?.Invoke(error) != true)
        {
            host.World.AddFailure(failure);
        }
    }
}

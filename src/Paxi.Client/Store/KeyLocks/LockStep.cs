using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// One step of a lock operation: a pause, or commands that are sent together. The logic is written as iterators of
/// steps and does no input or output itself, so the client and the simulator run the same code.
/// </summary>
internal sealed class LockStep
{
    private static readonly TimeSpan MinPoll = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MaxPoll = TimeSpan.FromMilliseconds(80);

    private LockStep(Conditional[] commands, TimeSpan pause) =>
        (Commands, Pause, Replies) = (commands, pause, new Reply[commands.Length]);

    public IReadOnlyList<Conditional> Commands { get; }

    public TimeSpan Pause { get; }

    /// <summary>If set, the caller that runs the steps may end the pause when this lock is released.</summary>
    public KeyLock? Awaited { get; private init; }

    /// <summary>
    /// Whether the first command is required. If it is refused permanently, the caller that runs the steps throws. All
    /// other commands are optional.
    /// </summary>
    public bool IsRequired { get; private init; }

    /// <summary>
    /// If set, the step's only command is sent in the background, and this is called when it succeeds.
    /// </summary>
    public Action? Posted { get; private init; }

    /// <summary>One reply for each command, filled in by the caller that runs the steps.</summary>
    public Reply[] Replies { get; }

    /// <summary>The result of the first command; null unless it succeeded.</summary>
    public ConditionalResult? Result => ResultOf(0);

    public static LockStep Send(Conditional required, params Conditional[] optional) =>
        new([required, .. optional.Select(WithShortTimeout)], default) { IsRequired = true };

    public static LockStep TrySend(Conditional optional) => new([WithShortTimeout(optional)], default);

    public static LockStep Post(Conditional optional, Action done) =>
        new([WithShortTimeout(optional)], default) { Posted = done };

    /// <summary>The pause before the next poll, which grows with the time that has been waited, in ticks.</summary>
    public static LockStep Poll(long waited, KeyLock? awaited = null) =>
        new([], TimeSpan.FromTicks(Math.Clamp(waited / 4, MinPoll.Ticks, MaxPoll.Ticks))) { Awaited = awaited };

    /// <summary>The pause before a command is retried.</summary>
    public static LockStep Retry() => new([], MaxPoll);

    public ConditionalResult? ResultOf(int index) =>
        Replies[index] is { Outcome: Outcome.Done, Store: ConditionalResult result } ? result : null;

    /// <summary>Sets a short timeout, because the claim's key may be down while the lock's is up.</summary>
    private static Conditional WithShortTimeout(Conditional command) =>
        command with { Timeout = TimeSpan.FromSeconds(1) };
}

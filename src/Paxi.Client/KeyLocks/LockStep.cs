using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// What the logic of a lock needs next: a pause, or commands that are sent together. The logic is written as iterators
/// of steps and does no input or output itself, so the client and the simulator run the same code.
/// </summary>
internal sealed class LockStep
{
    private static readonly TimeSpan ShortestPoll = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan LongestPoll = TimeSpan.FromMilliseconds(80);

    private LockStep(Conditional[] commands, TimeSpan pause) =>
        (Commands, Pause, Replies) = (commands, pause, new Reply[commands.Length]);

    public IReadOnlyList<Conditional> Commands { get; }

    public TimeSpan Pause { get; }

    /// <summary>
    /// Whether the logic needs the first command. If that is refused for good, whoever runs the steps throws instead of
    /// going on. The logic can do without any other command.
    /// </summary>
    public bool IsRequired { get; private init; }

    /// <summary>
    /// If it is set, whoever runs the steps does not wait for the one command, and calls this when that is done.
    /// </summary>
    public Action? Posted { get; private init; }

    /// <summary>Whoever runs the steps fills in one for each command.</summary>
    public Reply[] Replies { get; }

    /// <summary>The result of the first command; null unless it is done.</summary>
    public ConditionalResult? Result => ResultOf(0);

    public static LockStep Send(Conditional required, params Conditional[] optional) =>
        new([required, .. optional.Select(Brief)], default) { IsRequired = true };

    public static LockStep TrySend(Conditional optional) => new([Brief(optional)], default);

    public static LockStep Post(Conditional optional, Action done) => new([Brief(optional)], default) { Posted = done };

    /// <summary>The pause before the next poll, which grows with the time that has been waited, in ticks.</summary>
    public static LockStep Poll(long waited) =>
        new([], TimeSpan.FromTicks(Math.Clamp(waited / 4, ShortestPoll.Ticks, LongestPoll.Ticks)));

    /// <summary>The pause after a command that was not done.</summary>
    public static LockStep Retry() => new([], LongestPoll);

    public ConditionalResult? ResultOf(int index) =>
        Replies[index] is { Outcome: Outcome.Done, Store: ConditionalResult result } ? result : null;

    /// <summary>The key of a claim may be unavailable while that of the lock is not.</summary>
    private static Conditional Brief(Conditional command) => command with { Timeout = TimeSpan.FromSeconds(1) };
}

using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <summary>
/// Decides whether queued commands wait to be batched with more. A message costs both sides as much as dozens of
/// commands, so under load about two messages are in flight, each with half of the commands, and the reply to one
/// releases the next. If nothing is in flight, a command waits only if its caller has announced that another follows.
/// </summary>
internal sealed class BatchingDelay
{
    /// <summary>
    /// With this few commands in flight, each is sent at once. Batching would cost more latency than it saves work.
    /// </summary>
    private const int FewCommands = 8;

    /// <summary>This many commands are sent at once, regardless of how many are in flight.</summary>
    private const int EnoughCommands = 256;

    /// <summary>The longest time that a command waits. The reply that would release it may be lost.</summary>
    private static readonly long MaxDelay = TimeSpan.FromMilliseconds(10).Ticks;

    /// <summary>How many commands were recently queued or in flight.</summary>
    private int _load;

    /// <summary>Whether the last queued command waits for the one that follows it.</summary>
    private bool _expectsNext;

    /// <summary>When the current delay ends, in ticks of the monotonic clock; the maximum if there is none.</summary>
    public long Until { get; private set; } = long.MaxValue;

    public void OnQueued(PendingCommand command) =>
        _expectsNext = command.Command is StoreCommand { IsFollowed: true };

    /// <summary>Notes how many commands are queued or in flight.</summary>
    public void RecordLoad(int commands) => _load = Math.Max(_load, commands);

    /// <summary>Decays the load, so that callers that have gone stop counting after a few dozen replies.</summary>
    public void OnReplies() => _load -= Math.Max(1, _load / 32);

    /// <summary>Whether more commands are likely to join those in a queue that is not empty.</summary>
    public bool ExpectsMore(CommandQueue queue, int outstanding) => _expectsNext
        || (outstanding > 0 && queue.FirstLane != ClientLane.Held
            && queue.Count < Math.Min(EnoughCommands, (_load - FewCommands) / 2));

    /// <summary>Starts a delay, unless one has started already.</summary>
    public void Start(long now) => Until = Math.Min(Until, now + MaxDelay);

    public void Stop() => Until = long.MaxValue;
}

using Akka.Actor;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Queues requests until it is known which replica serves them: at most 16,384 commands and 64 MiB, for up to 2 s.
/// </summary>
/// <typeparam name="T">A batch, with the data that the role needs to handle it later.</typeparam>
/// <param name="role">The owning actor. It must call <see cref="TakeExpired"/> on <see cref="HeldDue"/>.</param>
/// <param name="clock">The clock of that actor.</param>
internal sealed class HeldRequests<T>(IWithTimers role, ITimeProvider clock)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(2);

    private readonly BoundedQueue<T> _queue = new(maxBytes: 64 << 20, maxCommands: 16_384, s_timeout);

    /// <summary>The number of commands that wait.</summary>
    public int Commands => _queue.Commands;

    /// <summary>Returns false if the queue is full. An empty queue accepts a batch of any size.</summary>
    public bool TryHold(T request, Batch batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        if (Commands > 0 && !_queue.Fits(batch.Payload.Length, batch.Count))
        {
            return false;
        }

        _queue.Add(request, batch.Payload.Length, batch.Count, clock.MonotonicClock);
        if (!role.Timers.IsTimerActive(HeldDue.Instance))
        {
            role.Timers.StartSingleTimer(HeldDue.Instance, HeldDue.Instance, s_timeout);
        }

        return true;
    }

    /// <summary>Removes all requests, and returns them in the order of arrival.</summary>
    public IReadOnlyList<T> TakeAll() => Take(TimeSpan.MaxValue);

    /// <summary>Removes and returns the requests that have waited for 2 s.</summary>
    public IReadOnlyList<T> TakeExpired()
    {
        var now = clock.MonotonicClock;
        var expired = Take(now);
        if (_queue.Count > 0)
        {
            role.Timers.StartSingleTimer(HeldDue.Instance, HeldDue.Instance, _queue.TimeLeft(now));
        }

        return expired;
    }

    private List<T> Take(TimeSpan now)
    {
        var taken = new List<T>();
        while (_queue.HasExpired(now))
        {
            taken.Add(_queue.Take());
        }

        return taken;
    }
}

/// <summary>The timer message that tells a role to call <see cref="HeldRequests{T}.TakeExpired"/>.</summary>
internal sealed record HeldDue : INoSerializationVerificationNeeded, IRequestRouterMessage
{
    public static readonly HeldDue Instance = new();
}

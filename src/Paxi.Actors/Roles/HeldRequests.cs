using Akka.Actor;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <summary>Requests that wait until somebody is known to serve them, first in, first out; bounded in commands, bytes and time.</summary>
/// <typeparam name="T">A batch, with what must be known of it later.</typeparam>
/// <param name="role">Holds them, and hands <see cref="HeldDue"/> to <see cref="TakeExpired"/>.</param>
/// <param name="clock">The role's.</param>
public sealed class HeldRequests<T>(IWithTimers role, ITimeProvider clock)
{
    private const int MaxCommands = 16_384;
    private const long MaxBytes = 64 << 20;
    private static readonly TimeSpan s_longest = TimeSpan.FromSeconds(2);

    private readonly Queue<(T Request, Batch Batch, TimeSpan Until)> _queue = new();
    private long _bytes;

    /// <summary>Commands that wait.</summary>
    public int Commands { get; private set; }

    /// <summary>False when too much waits. A batch is taken into an empty queue whatever its size.</summary>
    public bool TryHold(T request, Batch batch)
    {
        ArgumentNullException.ThrowIfNull(batch);
        if (Commands > 0 && (Commands + batch.Count > MaxCommands || _bytes + batch.Payload.Length > MaxBytes))
        {
            return false;
        }

        Commands += batch.Count;
        _bytes += batch.Payload.Length;
        _queue.Enqueue((request, batch, clock.MonotonicClock + s_longest));
        if (!role.Timers.IsTimerActive(HeldDue.Instance))
        {
            role.Timers.StartSingleTimer(HeldDue.Instance, HeldDue.Instance, s_longest);
        }

        return true;
    }

    /// <summary>Somebody serves them now.</summary>
    public IReadOnlyList<T> TakeAll() => Take(TimeSpan.MaxValue);

    /// <summary>Those that have waited for too long: nobody serves them in time.</summary>
    public IReadOnlyList<T> TakeExpired()
    {
        var now = clock.MonotonicClock;
        var expired = Take(now);
        if (_queue.TryPeek(out var next))
        {
            role.Timers.StartSingleTimer(HeldDue.Instance, HeldDue.Instance, next.Until - now);
        }

        return expired;
    }

    private List<T> Take(TimeSpan until)
    {
        var taken = new List<T>();
        while (_queue.TryPeek(out var held) && held.Until <= until)
        {
            _queue.Dequeue();
            Commands -= held.Batch.Count;
            _bytes -= held.Batch.Payload.Length;
            taken.Add(held.Request);
        }

        return taken;
    }
}

/// <summary>To the role itself: it is time for <see cref="HeldRequests{T}.TakeExpired"/>.</summary>
public sealed record HeldDue : INoSerializationVerificationNeeded
{
    public static readonly HeldDue Instance = new();
}

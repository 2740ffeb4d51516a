using Akka.Actor;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Defers the learner's messages, so that no key changes while a backup confirms that its snapshot (its cut) is
/// consistent. The messages keep their order, and are lost if the epoch ends, like those in a mailbox. So the other
/// roles see only a slow learner.
/// </summary>
/// <param name="limit">The longest pause, whatever the backups ask for.</param>
/// <param name="handle">Handles a deferred message from a sender.</param>
internal sealed class LearnerPause(
    TimeSpan limit, IWithTimers role, ITimeProvider clock, Action<object, IActorRef> handle)
{
    private const int MaxMessages = 1 << 16;

    /// <summary>Null while the learner runs.</summary>
    private Paused? _paused;

    /// <summary>The learner runs for as long as it has paused, so repeated backups cannot stop it.</summary>
    private TimeSpan _earliestStart = TimeSpan.MinValue;

    public bool IsActive => _paused is not null;

    /// <param name="until">The time until which the backups want a pause now; null for none.</param>
    public void Update(TimeSpan? until)
    {
        var now = clock.MonotonicClock;
        if (until is not { } end || end <= now)
        {
            End();
        }
        else if (_paused is null && now >= _earliestStart)
        {
            _paused = new Paused(now, []);
            role.Timers.StartSingleTimer(Expired.Instance, Expired.Instance, end - now < limit ? end - now : limit);
        }
    }

    public void Defer(object message, IActorRef sender)
    {
        _paused!.Messages.Add((message, sender));
        if (_paused.Messages.Count == MaxMessages)
        {
            End();
        }
    }

    public void End()
    {
        if (_paused is not var (since, messages))
        {
            return;
        }

        var now = clock.MonotonicClock;
        _paused = null;
        _earliestStart = now + (now - since);
        role.Timers.Cancel(Expired.Instance);
        foreach (var (message, sender) in messages)
        {
            handle(message, sender);
        }
    }

    /// <summary>The timer message for <see cref="End"/>.</summary>
    public sealed record Expired : INoSerializationVerificationNeeded, ILearnerTimer
    {
        public static readonly Expired Instance = new();
    }

    private sealed record Paused(TimeSpan Since, List<(object Message, IActorRef Sender)> Messages);
}

using Akka.Actor;

namespace Paxi.Actors.OwnMachines;

/// <summary>
/// How often a replica has taken over the state of a log, and when it may again. It lasts through epochs; the log's learner
/// writes it, and the <see cref="MachineActor"/> reads it.
/// </summary>
internal sealed class Repairs
{
    private const double BytesPerSecond = 16 << 20;

    private static readonly TimeSpan ShortestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(1);

    private TimeSpan _pause;
    private TimeSpan _notBefore;
    private bool _wasRead = true;

    public IActorRef Learner { get; set; } = ActorRefs.Nobody;

    /// <summary>For the status: why the replica gives no answers from its state; null when it does.</summary>
    public string? Trouble { get; set; }

    /// <summary>Whether the error log has it.</summary>
    public bool IsLogged { get; set; }

    public int Count { get; set; }

    /// <param name="isUrgent">The log needs a snapshot. After an unreadable one the pause holds, or peers would get no rest.</param>
    public bool IsDue(TimeSpan now, bool isUrgent) => now >= _notBefore || (isUrgent && _wasRead);

    /// <summary>A state of so many bytes has come, readable or not. While that goes on, each pause is twice the one before.</summary>
    public void Pause(long bytes, bool wasRead, TimeSpan now)
    {
        _wasRead = wasRead;
        var isAgain = _pause > TimeSpan.Zero && now - _notBefore < LongestPause;
        _pause = isAgain ? TimeSpan.FromTicks(Math.Min(2 * _pause.Ticks, LongestPause.Ticks)) : ShortestPause;
        _notBefore = now + _pause + TimeSpan.FromSeconds(bytes / BytesPerSecond);
    }
}

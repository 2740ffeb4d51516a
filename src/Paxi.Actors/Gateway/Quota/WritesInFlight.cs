using System.Runtime.InteropServices;
using Akka.Actor;
using Paxi.Actors.Clients;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Estimates the bytes of admitted but unanswered writes, which the quota must count before the store does. To avoid
/// tracking each command, an answer releases the average size of its session's commands.
/// </summary>
internal sealed class WritesInFlight(ITimeProvider time)
{
    private const int MaxSessions = 65_536;

    /// <summary>Answers get lost, so the count starts again after this time.</summary>
    private static readonly TimeSpan ResetInterval = TimeSpan.FromSeconds(10);

    private readonly Dictionary<ulong, (long Bytes, long Commands)> _sessions = [];
    private TimeSpan _resetAt;

    public long Bytes { get; private set; }

    /// <summary>Resets the whole count when that is due. Call it before reading <see cref="Bytes"/>.</summary>
    public void Expire()
    {
        if (_sessions.Count == 0 || _sessions.Count >= MaxSessions || time.MonotonicClock >= _resetAt)
        {
            _sessions.Clear();
            (Bytes, _resetAt) = (0, time.MonotonicClock + ResetInterval);
        }
    }

    public void Add(ulong session, long bytes, int commands)
    {
        ref var open = ref CollectionsMarshal.GetValueRefOrAddDefault(_sessions, session, out _);
        open = (open.Bytes + bytes, open.Commands + commands);
        Bytes += bytes;
    }

    public void Release(IClientReply reply)
    {
        if (!_sessions.Remove(reply.Session, out var open))
        {
            return;
        }

        Bytes -= open.Bytes;
        if (reply is ClientReplies { Count: var answered } && open.Commands - answered is > 0 and var left)
        {
            Add(reply.Session, open.Bytes / open.Commands * left, (int)left);
        }
    }
}

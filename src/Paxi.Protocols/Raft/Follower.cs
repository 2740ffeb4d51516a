using Paxi.Actors.Commands;
using Paxi.Actors.Logs;

namespace Paxi.Protocols.Raft;

/// <summary>The leader's replication progress and flow control for one follower.</summary>
/// <param name="last">The leader's last slot.</param>
/// <param name="probe">How many entries may be sent before it is known where the logs match.</param>
/// <param name="heardAt">The initial <see cref="HeardAt"/>.</param>
/// <param name="timeout">The election timeout.</param>
internal sealed class Follower(long last, int probe, TimeSpan heardAt, TimeSpan timeout)
{
    /// <summary>Added to the size of each entry, so that the window also bounds the number of messages.</summary>
    private const int EntryOverhead = 1 << 10;

    private readonly Queue<(long LastSlot, long Bytes, long BytesInFlight, TimeSpan SentAt)> _inFlight = [];
    private readonly CongestionWindow _window = new(timeout);
    private long _bytesInFlight;

    /// <summary>The logs are known to match up to this slot.</summary>
    public long Match { get; private set; }

    /// <summary>The next message continues after this slot.</summary>
    public long Sent { get; private set; } = last;

    /// <summary>The last slot that may be sent. The limit ends when all that was sent is acknowledged.</summary>
    public long Limit { get; private set; } = last + probe;

    /// <summary>When the oldest entry in flight was sent; null if there is none.</summary>
    public TimeSpan? AwaitedSince => _inFlight.TryPeek(out var message) ? message.SentAt : null;

    /// <summary>The highest sequence number that it has answered.</summary>
    public long Answered { get; set; }

    /// <summary>The leader's sequence number when <see cref="Sent"/> was last moved back.</summary>
    public long RewoundAt { get; set; }

    public TimeSpan HeardAt { get; set; } = heardAt;

    /// <summary>The window is in bytes, so that a distant follower keeps up with a quorum of near ones.</summary>
    public bool HasRoom(TimeSpan now) => _bytesInFlight < _window.LimitAt(now.Ticks);

    public void OnSent(IReadOnlyList<LogEntry> entries, TimeSpan now)
    {
        var bytes = entries.Sum(static entry => (long)entry.Batch.Payload.Length + EntryOverhead);
        Sent = entries[^1].Slot;
        _bytesInFlight += bytes;
        _inFlight.Enqueue((Sent, bytes, _bytesInFlight, now));
    }

    /// <param name="saturatedAt">When the link was last saturated. Time at a slow disk delays no heartbeat.</param>
    public void OnAcknowledged(long slot, TimeSpan saturatedAt, TimeSpan now)
    {
        Match = Math.Max(Match, slot);
        if (slot >= Sent)
        {
            (Sent, Limit) = (slot, long.MaxValue);
        }

        while (_inFlight.TryPeek(out var message) && message.LastSlot <= slot)
        {
            _bytesInFlight -= _inFlight.Dequeue().Bytes;
            _window.OnAnswered(message.Bytes, message.BytesInFlight, (saturatedAt - message.SentAt).Ticks, now.Ticks);
        }
    }

    public void Rewind(long slot)
    {
        (Sent, Limit, _bytesInFlight) = (slot, slot + probe, 0);
        _inFlight.Clear();
    }
}

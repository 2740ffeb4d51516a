using Paxi.Actors.Wire;
using Paxi.Remoting.Messages;

namespace Paxi.Actors.Links;

/// <summary>
/// The large messages that may still be on their way to one peer. Protocols retransmit after a fixed time, and on a
/// saturated link each copy would delay the replies further and cause more copies.
/// </summary>
internal sealed class MessagesInTransit(ReplicaId peer)
{
    /// <summary>After this many further bytes, a message has left the link's queue and the socket buffers.</summary>
    private const long MaxBytes = 2 * PeerLink.MaxBytes;

    /// <summary>A message of this size may saturate a long link before the peer's first report is back.</summary>
    private const int SaturatingBytes = 64 << 10;

    private readonly Queue<(IWireMessage Message, int Bytes, TimeSpan SentAt)> _order = [];
    private readonly Dictionary<IWireMessage, TimeSpan> _sentAt = [];
    private long _bytes;

    /// <summary>Whether an equal message was sent and has probably not arrived yet.</summary>
    public bool Contains(IWireMessage message, int bytes, LinkSaturation saturation, TimeSpan now) =>
        _sentAt.TryGetValue(message, out var sentAt)
        && (saturation.MayBeQueued(sentAt, now, peer)
            || (bytes >= SaturatingBytes && now - sentAt < LinkSaturation.DrainTime));

    /// <summary>Records the large messages of an envelope that leaves, and forgets those that have arrived.</summary>
    public void Add(OutgoingMessages messages, LinkSaturation saturation, TimeSpan now)
    {
        while (_order.TryPeek(out var oldest)
            && (_bytes > MaxBytes || now - saturation.TimeoutStart(oldest.SentAt, peer) >= LinkSaturation.DrainTime))
        {
            _bytes -= _order.Dequeue().Bytes;
            _sentAt.Remove(oldest.Message);
        }

        if (_sentAt.Count > _order.Count)
        {
            // A protocol has modified a message after sending it, so its entry could never be removed.
            Clear();
        }

        for (var index = 0; messages.Bytes >= LinkSaturation.LargeBytes && index < messages.Count; index++)
        {
            if (messages[index] is { SizeHint: >= LinkSaturation.LargeBytes and var bytes } message
                && _sentAt.TryAdd(message, now))
            {
                _order.Enqueue((message, bytes, now));
                _bytes += bytes;
            }
        }
    }

    public void Clear()
    {
        _order.Clear();
        _sentAt.Clear();
        _bytes = 0;
    }
}

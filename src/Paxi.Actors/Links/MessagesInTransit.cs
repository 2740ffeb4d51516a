using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>
/// The large messages that may still be on their way to one peer. Protocols retransmit after a fixed time, and on a
/// saturated link each copy would delay the replies further and cause more copies.
/// </summary>
/// <param name="unsentBytes">How much still waits for the peer in this process.</param>
internal sealed class MessagesInTransit(ReplicaId peer, Func<long> unsentBytes)
{
    /// <summary>After this many further bytes, a message has left the link's queue and the socket buffers.</summary>
    private const long MaxBytes = 2 * PeerLink.MaxBytes;

    /// <summary>A message of this size may saturate a long link before the peer's first report is back.</summary>
    private const int SaturatingBytes = 64 << 10;

    private readonly LinkedList<Entry> _order = [];
    private readonly Dictionary<IWireMessage, LinkedListNode<Entry>> _entries = [];
    private long _bytes;

    /// <summary>Whether an equal message was sent and has probably not arrived yet.</summary>
    public bool Contains(IWireMessage message, int bytes, LinkSaturation saturation, TimeSpan now) =>
        _entries.GetValueOrDefault(message) is { Value.SentAt: var sentAt }
        && (saturation.MayBeQueued(sentAt, now, peer) || MayBeUnsent(sentAt, now)
            || (bytes >= SaturatingBytes && now - sentAt < LinkSaturation.DrainTime));

    /// <summary>Records the large messages of an envelope that leaves, and forgets those that have arrived.</summary>
    public void Add(OutgoingMessages messages, LinkSaturation saturation, TimeSpan now)
    {
        while (_order.First is { } oldest && (_bytes > MaxBytes || HasArrived(oldest.Value.SentAt, saturation, now)))
        {
            Remove(oldest);
        }

        if (_entries.Count > _order.Count)
        {
            // A protocol has modified a message after sending it, so its entry could never be removed.
            Clear();
        }

        for (var index = 0; messages.Bytes >= LinkSaturation.LargeBytes && index < messages.Count; index++)
        {
            if (messages[index] is { SizeHint: >= LinkSaturation.LargeBytes and var bytes } message
                && !_entries.ContainsKey(message))
            {
                _entries.Add(message, _order.AddLast(new Entry(message, bytes, now)));
                _bytes += bytes;
            }
        }
    }

    /// <summary>Forgets a message that the link has dropped, so that its retransmission passes.</summary>
    public void Remove(IWireMessage message)
    {
        if (_entries.TryGetValue(message, out var entry))
        {
            Remove(entry);
        }
    }

    public void Clear()
    {
        _order.Clear();
        _entries.Clear();
        _bytes = 0;
    }

    private void Remove(LinkedListNode<Entry> entry)
    {
        _order.Remove(entry);
        _entries.Remove(entry.Value.Message);
        _bytes -= entry.Value.Bytes;
    }

    private bool HasArrived(TimeSpan sentAt, LinkSaturation saturation, TimeSpan now) =>
        now - saturation.TimeoutStart(sentAt, peer) >= LinkSaturation.DrainTime && !MayBeUnsent(sentAt, now);

    /// <summary>
    /// The reports of a busy peer have gaps. A copy of the whole pipeline in each gap would delay the heartbeats until
    /// the leader steps down.
    /// </summary>
    private bool MayBeUnsent(TimeSpan sentAt, TimeSpan now) =>
        unsentBytes() >= SaturatingBytes && now - sentAt < LinkSaturation.MaxPostponement;

    private readonly record struct Entry(IWireMessage Message, int Bytes, TimeSpan SentAt);
}

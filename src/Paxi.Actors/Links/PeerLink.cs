using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>The outgoing queue for one peer, with its counters and its injected faults.</summary>
internal sealed class PeerLink
{
    /// <summary>
    /// While more bytes than this wait in the transport, large messages for the peer are dropped. It is twice the
    /// amount that a leader has in flight with the default settings.
    /// </summary>
    public const long MaxBytes = 16 << 20;

    /// <summary>The further room for small messages, such as heartbeats, prepares and votes.</summary>
    public const long ReserveBytes = 8 << 20;

    /// <summary>A message of up to this size, such as a promise with a value, may use half of the reserve.</summary>
    private const int MediumBytes = 64 << 10;

    private TimeSpan _dropUntil = TimeSpan.MinValue;
    private TimeSpan _slowUntil = TimeSpan.MinValue;
    private TimeSpan _flakyUntil = TimeSpan.MinValue;
    private TimeSpan _delay;
    private double _loss;
    private OutgoingMessages _queue;

    public PeerLink(ReplicaId peer)
    {
        Peer = peer;
        _queue = new OutgoingMessages(Bytes);
        InTransit = new MessagesInTransit(peer, () => UnsentBytes);
        Backlog = new LinkBacklog(Bytes);
    }

    public ReplicaId Peer { get; }

    public MessagesInTransit InTransit { get; }

    public LinkBacklog Backlog { get; }

    public PeerRelease Release { get; } = new();

    /// <summary>The last fingerprint of the peer that did not match; null if there was none.</summary>
    public SettingsMismatch? Mismatch { get; set; }

    /// <summary>How the message tags in its last stamp conflict with this replica's; null if they do not.</summary>
    public string? TagConflict { get; set; }

    /// <summary>The estimated size of the queued messages.</summary>
    public int QueuedBytes => _queue.Bytes;

    public bool IsEmpty => _queue.Count == 0;

    /// <summary>The number of messages that have left the queue, including dropped ones.</summary>
    public long Sent { get; private set; }

    /// <summary>The number of messages dropped by a fault, for a full link or for a refused peer.</summary>
    public long Dropped { get; set; }

    /// <summary>Counts the bytes of the envelopes that were sent or still wait in the transport.</summary>
    public LinkBytes Bytes { get; } = new();

    /// <summary>The bytes that wait in the backlog or the transport.</summary>
    public long UnsentBytes => Backlog.Bytes + Bytes.Queued;

    /// <summary>Whether the peer reads so slowly that <see cref="MaxBytes"/> is exceeded.</summary>
    public bool IsFull => Bytes.Queued > MaxBytes;

    /// <summary>Whether not even a small message fits, which means that the peer has stopped reading.</summary>
    public bool IsBlocked => Bytes.Queued > MaxBytes + ReserveBytes;

    public bool HasRoomFor(IWireMessage message) => message.SizeHint switch
    {
        < LinkSaturation.LargeBytes => !IsBlocked,
        <= MediumBytes => Bytes.Queued <= MaxBytes + (ReserveBytes / 2),
        _ => !IsFull,
    };

    public void Enqueue(IWireMessage message) => _queue.Enqueue(message);

    public OutgoingMessages TakeQueue()
    {
        var taken = _queue;
        _queue = new OutgoingMessages(Bytes);
        Sent += taken.Count;
        return taken;
    }

    public void Inject(Fault fault, TimeSpan now)
    {
        var until = fault.For <= TimeSpan.Zero ? TimeSpan.MaxValue : now + fault.For;
        switch (fault)
        {
            case DropFault:
                _dropUntil = until;
                break;
            case SlowFault slow:
                (_slowUntil, _delay) = (until, slow.Delay);
                break;
            case FlakyFault flaky:
                (_flakyUntil, _loss) = (until, flaky.Probability);
                break;
            default:
                throw new ArgumentException($"{fault.GetType().Name} is not a fault of a link", nameof(fault));
        }
    }

    /// <summary>
    /// Whether a fault drops an envelope that is sent now. It uses a random number only while the link is flaky.
    /// </summary>
    public bool Drops(TimeSpan now, Random random) =>
        now < _dropUntil || (now < _flakyUntil && random.NextDouble() < _loss);

    /// <summary>The probability that a fault drops an envelope that is sent now.</summary>
    public double LossAt(TimeSpan now)
    {
        if (now < _dropUntil)
        {
            return 1;
        }

        return now < _flakyUntil ? _loss : 0;
    }

    /// <summary>The delay that a fault adds to an envelope that is sent now.</summary>
    public TimeSpan DelayAt(TimeSpan now) => now < _slowUntil ? _delay : TimeSpan.Zero;
}

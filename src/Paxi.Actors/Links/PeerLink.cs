using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>What is queued for one peer, and the faults on the way to it.</summary>
internal sealed class PeerLink
{
    /// <summary>
    /// On their way out; past it, what the roles send to this peer is dropped until there is room. Twice what a leader
    /// has under way with the default settings.
    /// </summary>
    public const long MaxBytes = 16 << 20;

    private TimeSpan _dropUntil = TimeSpan.MinValue;
    private TimeSpan _slowUntil = TimeSpan.MinValue;
    private TimeSpan _flakyUntil = TimeSpan.MinValue;
    private TimeSpan _delay;
    private double _loss;
    private OutgoingMessages _queue;

    public PeerLink(ReplicaId peer) =>
        (Peer, _queue, InTransit) = (peer, new OutgoingMessages(Bytes), new MessagesInTransit(peer));

    public ReplicaId Peer { get; }

    public MessagesInTransit InTransit { get; }

    /// <summary>The last fingerprint of the peer that did not match; null if there was none.</summary>
    public SettingsMismatch? Mismatch { get; set; }

    /// <summary>How the message tags in its last stamp conflict with this replica's; null if they do not.</summary>
    public string? TagConflict { get; set; }

    /// <summary>Whether the peer has sent a stamp. Releases up to 0.2.0 never do.</summary>
    public bool HasStamps { get; set; }

    /// <summary>Bytes of what is queued, by the messages' own estimates.</summary>
    public int QueuedBytes => _queue.Bytes;

    public bool IsEmpty => _queue.Count == 0;

    /// <summary>Messages taken from the queue.</summary>
    public long Sent { get; private set; }

    /// <summary>Messages that a fault took, or that were too much for the peer.</summary>
    public long Dropped { get; set; }

    /// <summary>Of the envelopes that left or are about to.</summary>
    public LinkBytes Bytes { get; } = new();

    /// <summary>Whether the peer takes less than it is sent.</summary>
    public bool IsFull => Bytes.Queued > MaxBytes;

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

    /// <summary>Whether a fault takes what is sent now. Draws from <paramref name="random"/> only while the link is flaky.</summary>
    public bool Loses(TimeSpan now, Random random) =>
        now < _dropUntil || (now < _flakyUntil && random.NextDouble() < _loss);

    /// <summary>The share of what is sent now that faults take.</summary>
    public double LossAt(TimeSpan now) => now < _dropUntil ? 1 : now < _flakyUntil ? _loss : 0;

    /// <summary>By how much a fault delays what is sent now.</summary>
    public TimeSpan DelayAt(TimeSpan now) => now < _slowUntil ? _delay : TimeSpan.Zero;
}

namespace Paxi.TestKit.World;

/// <summary>
/// The processor time that a replica spends on messages. Without it, processing takes no time. This is the model of
/// Ailijiang, Charapko and Demirbas (SIGMOD 2019, section 3): a leader's round costs N messages read and two written,
/// because a message to several peers is written once, and each copy takes time at the network card.
/// </summary>
/// <param name="Read">The time to read and process a message (t_i in the paper).</param>
/// <param name="Write">The time to serialize a message once for all its receivers (t_o).</param>
/// <param name="Card">The time that each incoming or outgoing copy takes at the network card (s_m / b).</param>
internal sealed record MessageCosts(TimeSpan Read, TimeSpan Write, TimeSpan Card);

/// <summary>
/// Models a replica's CPU, which processes incoming messages one at a time. Outgoing messages have priority, and delay
/// the message that is being read.
/// </summary>
internal sealed class MessageProcessor(SimulatedNetwork network, MessageCosts costs) : Akka.Dispatch.IRunnable
{
    /// <summary>The most messages that may wait to be read. TCP would block a real sender much earlier.</summary>
    private const int MaxQueueLength = 1 << 20;

    private readonly Queue<NetworkDelivery> _waiting = new();
    private readonly HashSet<object> _written = new(ReferenceEqualityComparer.Instance);
    private long _writtenAt = -1;
    private long _writesUntil;

    /// <summary>When the current read and all pending writes end, in ticks.</summary>
    private long _busyUntil;
    private bool _isReading;
    private bool _isScheduled;

    /// <summary>Charges the cost of sending a message, and returns when it leaves, in ticks.</summary>
    public long Write(object message)
    {
        var now = network.World.NowTicks;
        if (now != _writtenAt)
        {
            _written.Clear();
            _writtenAt = now;
        }

        var cost = 0L;
        if (message is Actors.Links.Envelope envelope)
        {
            foreach (var inner in envelope.Messages)
            {
                cost += CostOfWriting(inner);
            }
        }
        else
        {
            cost = CostOfWriting(message);
        }

        _writesUntil = Math.Max(now, _writesUntil) + cost;
        _busyUntil = _isReading ? _busyUntil + cost : _writesUntil;
        return _writesUntil;
    }

    /// <summary>
    /// Takes a message that has arrived; <see cref="SimulatedNetwork.Take"/> gets it when it is read.
    /// </summary>
    public void Read(NetworkDelivery delivery)
    {
        if (_waiting.Count >= MaxQueueLength)
        {
            throw new InvalidOperationException(
                $"{_waiting.Count} messages wait for the processor of {delivery.Link.To.Name}, which is the limit");
        }

        _waiting.Enqueue(delivery);
        Continue(0);
    }

    public void Run()
    {
        _isScheduled = false;
        if (_busyUntil > network.World.NowTicks)
        {
            // Something was written meanwhile.
            Continue(_busyUntil - network.World.NowTicks);
            return;
        }

        if (_isReading)
        {
            _isReading = false;
            network.Take(_waiting.Dequeue());

            // Continue after all the work that this message causes at this instant.
            Continue(0);
        }
        else if (_waiting.TryPeek(out var next))
        {
            _isReading = true;
            _busyUntil = network.World.NowTicks + CostOfReading(next.Message);
            Continue(_busyUntil - network.World.NowTicks);
        }
    }

    public void Execute() => Run();

    private void Continue(long delay)
    {
        if (!_isScheduled && _waiting.Count > 0)
        {
            _isScheduled = true;
            network.World.ScheduleOnce(delay, this);
        }
    }

    private long CostOfWriting(object message) => costs.Card.Ticks + (_written.Add(message) ? costs.Write.Ticks : 0);

    private long CostOfReading(object message) =>
        (message is Actors.Links.Envelope envelope ? envelope.Messages.Count : 1) * (costs.Read + costs.Card).Ticks;
}

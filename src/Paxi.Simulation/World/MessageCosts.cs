using Paxi.Actors.Links;
using Paxi.Actors.Wire;

namespace Paxi.TestKit.World;

/// <summary>
/// The processor time that a replica spends on messages. Without it, processing takes no time.
/// </summary>
/// <param name="Read">The time to read and process a message (t_i).</param>
/// <param name="Write">
/// The time to serialize a message once for all its receivers: t_o in the model of Ailijiang, Charapko and Demirbas
/// (SIGMOD 2019, section 3). Messages that a replica sends at the same instant are one if they have the same bytes.
/// </param>
/// <param name="Send">The time for each receiver of a message. A real replica serializes every copy.</param>
internal sealed record MessageCosts(TimeSpan Read, TimeSpan Write, TimeSpan Send);

/// <summary>
/// Models a replica's CPU, which processes incoming messages one at a time. Outgoing messages have priority, and delay
/// the message that is being read.
/// </summary>
internal sealed class MessageProcessor(SimulatedNetwork network, MessageCosts costs) : Akka.Dispatch.IRunnable
{
    /// <summary>The most messages that may wait to be read. TCP would block a real sender much earlier.</summary>
    private const int MaxQueueLength = 1 << 20;

    private readonly Queue<NetworkDelivery> _waiting = new();
    private readonly HashSet<string> _written = new(StringComparer.Ordinal);
    private long _writtenAt = -1;
    private long _writesUntil;

    /// <summary>When the current read and all pending writes end, in ticks.</summary>
    private long _busyUntil;
    private bool _isReading;
    private bool _isScheduled;

    /// <summary>Charges the cost of sending a message, and returns when it leaves, in ticks.</summary>
    public long Write(NetworkDelivery delivery)
    {
        var now = network.World.NowTicks;
        if (now != _writtenAt)
        {
            _written.Clear();
            _writtenAt = now;
        }

        var cost = delivery.Message is Envelope envelope
            ? envelope.Messages.Sum(message => CostOfWriting(message, delivery.Link.From))
            : (costs.Write + costs.Send).Ticks;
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

    private long CostOfWriting(IWireMessage message, NetworkEndpoint sender)
    {
        if (costs.Write == TimeSpan.Zero)
        {
            return costs.Send.Ticks;
        }

        // Records compare their arrays by reference, so only the bytes show whether two messages are equal.
        var form = WireForm.Of(sender.System.ActorSystem, new Envelope(default, 0, [message]));
        return costs.Send.Ticks + (_written.Add(Convert.ToBase64String(form.Bytes)) ? costs.Write.Ticks : 0);
    }

    private long CostOfReading(object message) =>
        (message is Envelope envelope ? envelope.Messages.Count : 1) * costs.Read.Ticks;
}

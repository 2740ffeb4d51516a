using Paxi.Actors.Links;

namespace Paxi.TestKit.World;

/// <summary>
/// Limits what one process of a replica sends to its peers to <see cref="NetworkOptions.Bandwidth"/>. As with TCP, each
/// link transmits its envelopes in order, and the links that have something to send share the bandwidth equally.
/// </summary>
internal sealed class Uplink(SimulatedNetwork network, SimulatedSystem system)
{
    /// <summary>How long one link transmits before the next one has its turn.</summary>
    private const long TurnTicks = 2 * TimeSpan.TicksPerMillisecond;

    private const long PacketBytes = 1460;

    private readonly Dictionary<SimulatedLink, Connection> _connections = [];

    /// <summary>The connections that have something to send. The first one is transmitting.</summary>
    private readonly Queue<Connection> _turns = [];

    public bool IsIdle => _turns.Count == 0;

    public void Send(NetworkDelivery delivery)
    {
        if (!_connections.TryGetValue(delivery.Link, out var connection))
        {
            _connections.Add(delivery.Link, connection = new Connection());
        }

        // The links actor bounds this queue, as it bounds that of Akka.Remote.
        var envelope = delivery.Message as Envelope;
        (envelope?.Messages as OutgoingMessages)?.Hand();
        connection.Frames.Enqueue((delivery, envelope, delivery.Form?.Bytes.Length ?? envelope?.SizeHint ?? 0));
        if (connection.Frames.Count == 1)
        {
            _turns.Enqueue(connection);
            if (_turns.Count == 1)
            {
                BeginTurn();
            }
        }
    }

    private void BeginTurn()
    {
        var connection = _turns.Peek();
        var (bytes, ticks) = (connection.Frames.Peek().Bytes - connection.SentOfFrame, 0L);
        if (network.Options.Bandwidth is { } bandwidth)
        {
            var ticksPerByte = 8.0 * TimeSpan.TicksPerSecond / bandwidth;
            bytes = Math.Min(bytes, Math.Max(PacketBytes, (long)(TurnTicks / ticksPerByte)));
            ticks = (long)Math.Ceiling(bytes * ticksPerByte);
        }

        network.World.ScheduleOnce(TimeSpan.FromTicks(ticks), () => EndTurn(bytes));
    }

    private void EndTurn(long bytes)
    {
        if (system.IsDead)
        {
            _connections.Clear();
            _turns.Clear();
            return;
        }

        var connection = _turns.Dequeue();
        var (delivery, envelope, length) = connection.Frames.Peek();
        network.Counters.LimitedBytes += bytes;
        connection.SentOfFrame += bytes;
        if (connection.Meter.OnRead(connection.SentOfFrame < length, system.ActorSystem.Scheduler)
            && envelope is not null)
        {
            network.ReportSaturated(delivery.Link, envelope.From);
        }

        if (connection.SentOfFrame == length)
        {
            connection.SentOfFrame = 0;
            connection.Frames.Dequeue();
            (envelope?.Messages as OutgoingMessages)?.Discard();
            network.Propagate(delivery);
        }

        if (connection.Frames.Count > 0)
        {
            _turns.Enqueue(connection);
        }

        if (!IsIdle)
        {
            BeginTurn();
        }
    }

    private sealed class Connection
    {
        public Queue<(NetworkDelivery Delivery, Envelope? Envelope, long Bytes)> Frames { get; } = [];

        public ArrivalMeter Meter { get; } = new();

        public long SentOfFrame { get; set; }
    }
}

using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Batches journal writes, and holds each outgoing message until all earlier writes are durable. A write for which no
/// message waits, such as a peer's commit, shares the next sync instead of causing one.
/// </summary>
/// <param name="self">The actor that passes the journal's replies to <see cref="OnPersisted"/>.</param>
internal sealed class Outbox(ReplicaContext context, IActorRef self)
{
    private const long MaxUnwritten = 64 << 20;
    private const long MaxUnflushed = 1 << 20;

    /// <summary>The approximate memory overhead of a write or a held message, in bytes.</summary>
    private const int Overhead = 128;

    private Turn _unflushed = new();
    private long _bytesInFlight;

    /// <summary>Whether the disk is so far behind that the role must accept no more work.</summary>
    public bool IsFull => _bytesInFlight + _unflushed.Bytes > MaxUnwritten;

    /// <summary>Whether <see cref="Flush"/> is due.</summary>
    public bool IsDue => _unflushed.Afterwards.Count > 0 || _unflushed.Bytes > MaxUnflushed;

    public void Write(JournalWrite write)
    {
        _unflushed.Writes.Add(write);
        _unflushed.Bytes += Overhead + write.Value.Length;
    }

    public void Send(ReplicaId to, IWireMessage message) => Then(() => context.Links.Send(to, message));

    public void Broadcast(IWireMessage message) => Then(() => context.Links.Broadcast(message));

    public void Tell(string role, object message) => Then(() => context.Role(role).Tell(message, self));

    /// <summary>Runs the action when all earlier writes are durable, which may be immediately.</summary>
    public void Then(Action action)
    {
        if (_bytesInFlight + _unflushed.Bytes == 0)
        {
            action();
            return;
        }

        _unflushed.Afterwards.Add(action);
        _unflushed.Bytes += Overhead;
    }

    public void Flush()
    {
        if (_unflushed.Bytes > 0)
        {
            _bytesInFlight += _unflushed.Bytes;
            context.Journal.Tell(new Persist(_unflushed.Writes, _unflushed), self);
            _unflushed = new Turn();
        }
    }

    public void OnPersisted(Persisted persisted)
    {
        var turn = (Turn)persisted.Token;
        turn.Afterwards.ForEach(static action => action());
        _bytesInFlight -= turn.Bytes;
    }

    /// <summary>The writes of one flush, and the actions that run when they are durable.</summary>
    private sealed class Turn
    {
        public List<JournalWrite> Writes { get; } = [];

        public List<Action> Afterwards { get; } = [];

        public long Bytes { get; set; }
    }
}

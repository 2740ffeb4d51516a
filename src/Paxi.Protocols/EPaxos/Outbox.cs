using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Sync, then speak: what is said through it leaves when all that was written before is durable. What nobody is told
/// of, such as another replica's commit, costs no sync of its own and goes with the next.
/// </summary>
/// <param name="self">Hands the journal's answers to <see cref="OnPersisted"/>.</param>
internal sealed class Outbox(ReplicaContext context, IActorRef self)
{
    private const long MostUnwritten = 64 << 20;
    private const long MostUnflushed = 1 << 20;

    /// <summary>About what a write or a message costs beside its bytes.</summary>
    private const int Overhead = 128;

    private Turn _open = new();
    private long _unwritten;

    /// <summary>The disk is so far behind that nothing more must be taken on.</summary>
    public bool IsFull => _unwritten + _open.Bytes > MostUnwritten;

    /// <summary>Whether <see cref="Flush"/> is due.</summary>
    public bool IsDue => _open.Afterwards.Count > 0 || _open.Bytes > MostUnflushed;

    public void Write(JournalWrite write)
    {
        _open.Writes.Add(write);
        _open.Bytes += Overhead + write.Value.Length;
    }

    public void Send(ReplicaId to, IWireMessage message) => Then(() => context.Links.Send(to, message));

    public void Broadcast(IWireMessage message) => Then(() => context.Links.Broadcast(message));

    public void Tell(string role, object message) => Then(() => context.Role(role).Tell(message, self));

    /// <summary>Does it when everything is durable: at once where it is.</summary>
    public void Then(Action action)
    {
        if (_unwritten + _open.Bytes == 0)
        {
            action();
            return;
        }

        _open.Afterwards.Add(action);
        _open.Bytes += Overhead;
    }

    public void Flush()
    {
        if (_open.Bytes > 0)
        {
            _unwritten += _open.Bytes;
            context.Journal.Tell(new Persist(_open.Writes, _open), self);
            _open = new Turn();
        }
    }

    public void OnPersisted(Persisted persisted)
    {
        var turn = (Turn)persisted.Token;
        turn.Afterwards.ForEach(static action => action());
        _unwritten -= turn.Bytes;
    }

    private sealed class Turn
    {
        public List<JournalWrite> Writes { get; } = [];

        public List<Action> Afterwards { get; } = [];

        public long Bytes { get; set; }
    }
}

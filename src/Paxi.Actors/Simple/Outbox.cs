using Akka.Actor;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Simple;

/// <summary>
/// Ensures that a <see cref="SimpleReplica"/> sends nothing before its state is durable. It collects the writes and the
/// effects of a handler. The writes go to the journal as one atomic commit. The effects, such as messages, happen in
/// their order when that commit and all earlier ones are durable.
/// </summary>
internal sealed class Outbox(IActorRef journal, IActorRef self)
{
    private const int MaxItems = 16_384;
    private const long MaxBytes = 64 << 20;

    /// <summary>The writes and effects of the running handler.</summary>
    private Pending _current = new();

    /// <summary>The newest commit that is not durable yet. The journal answers in order.</summary>
    private Pending? _newest;
    private bool _needsCommit;
    private int _items;
    private long _bytes;

    /// <summary>Whether the backlog for the disk is so large that the replica must accept no more work.</summary>
    public bool IsFull => _items >= MaxItems || _bytes >= MaxBytes;

    public void Write(JournalWrite write)
    {
        _current.Writes.Add(write);
        _needsCommit = true;
        CountItem(write.Key.Length + write.Value.Length);
    }

    /// <summary>Makes later effects wait for writes that other code has already sent to the journal.</summary>
    public void AwaitJournal() => _needsCommit = true;

    /// <param name="bytes">The memory that the effect holds while it waits.</param>
    public void WhenDurable(Action effect, int bytes = 0)
    {
        _current.Effects.Add(effect);
        CountItem(bytes);
    }

    /// <summary>Submits the writes and effects of the handler that has just ended.</summary>
    public void Flush()
    {
        if (_current.Items == 0 && !_needsCommit)
        {
            return;
        }

        var ended = _current;
        _current = new Pending();
        if (_needsCommit)
        {
            (_newest, _needsCommit) = (ended, false);
            journal.Tell(new Persist(ended.Writes, ended), self);
        }
        else if (_newest is { } awaited)
        {
            awaited.Effects.AddRange(ended.Effects);
            (awaited.Items, awaited.Bytes) = (awaited.Items + ended.Items, awaited.Bytes + ended.Bytes);
        }
        else
        {
            Release(ended);
        }
    }

    /// <returns>False if the message is not the journal's answer to one of these commits.</returns>
    public bool Handle(object message)
    {
        if (message is not Persisted { Token: Pending durable })
        {
            return false;
        }

        _newest = durable == _newest ? null : _newest;
        Release(durable);
        return true;
    }

    private void CountItem(int bytes)
    {
        (_current.Items, _current.Bytes) = (_current.Items + 1, _current.Bytes + bytes);
        (_items, _bytes) = (_items + 1, _bytes + bytes);
    }

    private void Release(Pending durable)
    {
        (_items, _bytes) = (_items - durable.Items, _bytes - durable.Bytes);
        durable.Effects.ForEach(static effect => effect());
    }

    private sealed class Pending
    {
        public List<JournalWrite> Writes { get; } = [];

        public List<Action> Effects { get; } = [];

        public int Items { get; set; }

        public long Bytes { get; set; }
    }
}

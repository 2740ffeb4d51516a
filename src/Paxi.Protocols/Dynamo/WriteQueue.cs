using Akka.Actor;
using Paxi.Actors.Journal;

namespace Paxi.Protocols.Dynamo;

/// <summary>The changes of rows that wait for the disk. Other nodes see a change only when it is durable.</summary>
internal sealed class WriteQueue(IActorRef journal, RowTable table)
{
    /// <summary>Coordinators do not wait for the slowest node, so only this limit bounds its queue.</summary>
    public const long MaxBytes = 64 << 20;

    /// <summary>The bytes of the waiting changes, and of the answers that wait with them.</summary>
    private long _bytes;

    /// <summary>The ticks at which bytes have waited since a write last finished.</summary>
    private long _stalledTicks;

    public bool IsFull => _bytes >= MaxBytes;

    public bool IsStalled => _stalledTicks > Peers.TicksToGiveUp;

    /// <param name="answerBytes">The size of the answer that <paramref name="then"/> holds.</param>
    /// <param name="then">Runs when these changes and all earlier ones are durable.</param>
    public void Add(Changes changes, int answerBytes = 0, Action? then = null)
    {
        _bytes += changes.Bytes + answerBytes;
        journal.Tell(new Persist(changes.Writes, new Syncing(changes, changes.Bytes + answerBytes, then)));
    }

    public void OnDurable(Syncing synced)
    {
        (_bytes, _stalledTicks) = (_bytes - synced.Bytes, 0);
        table.Apply(synced.Changes);
        synced.Then?.Invoke();
    }

    public void OnTick() => _stalledTicks += _bytes > 0 ? 1 : 0;

    /// <summary>The journal token of one <see cref="Add"/>.</summary>
    public sealed record Syncing(Changes Changes, long Bytes, Action? Then);
}

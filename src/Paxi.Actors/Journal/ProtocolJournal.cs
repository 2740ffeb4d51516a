using System.Text;
using Akka.Actor;

namespace Paxi.Actors.Journal;

/// <summary>
/// The journal as a protocol's roles see it. It refuses writes to the records of the kernel (the code that all
/// protocols share) and of the log by throwing in the role that sends them, before anything is stored. A protocol that
/// uses neither the kernel's log nor its snapshots may use their tables.
/// </summary>
internal sealed class ProtocolJournal(IActorRef journal) : MinimalActorRef
{
    private const byte KernelTable = 0;

    private readonly Lock _lock = new();
    private volatile Reservation[] _reserved = [new("the kernel", KernelTable)];

    public override ActorPath Path => journal.Path;

    public override IActorRefProvider Provider => ((IInternalActorRef)journal).Provider;

    /// <summary>
    /// Allows only writes with <see cref="JournalWrite.IsOfLog"/> to a table, or to one of its keys. It does nothing if
    /// the protocol has replaced the journal, because that may move the writes to other tables or keys.
    /// </summary>
    public static void Reserve(IActorRef journal, string owner, byte table, byte[]? key = null)
    {
        if (journal is ProtocolJournal guard)
        {
            lock (guard._lock)
            {
                guard._reserved = [.. guard._reserved, new(owner, table, key)];
            }
        }
    }

    protected override void TellInternal(object message, IActorRef sender)
    {
        if (message is Persist { Writes: var writes })
        {
            for (var index = 0; index < writes.Count; index++)
            {
                Check(writes[index]);
            }
        }

        journal.Tell(message, sender);
    }

    private void Check(JournalWrite write)
    {
        foreach (var reserved in write.IsOfLog ? [] : _reserved)
        {
            if (reserved.Covers(write))
            {
                var key = reserved.Key is null ? "" : $"the key \"{Encoding.UTF8.GetString(reserved.Key)}\" of ";
                throw new InvalidOperationException(
                    $"the protocol writes to {key}journal table {write.Table}, which belongs to {reserved.Owner}; "
                    + "use a table from 4 on");
            }
        }
    }

    private sealed record Reservation(string Owner, byte Table, byte[]? Key = null)
    {
        public bool Covers(in JournalWrite write) => write.Table == Table && (Key is null
            || (write.Kind == JournalWriteKind.DeleteRange
                ? write.Key.Span.SequenceCompareTo(Key) <= 0 && write.Value.Span.SequenceCompareTo(Key) > 0
                : write.Key.Span.SequenceEqual(Key)));
    }
}

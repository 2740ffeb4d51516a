using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Scheduling;

namespace Paxi.Node.Backups;

/// <summary>
/// Reads all records of a running replica's journal as of one instant, a page for each <see cref="NextPage"/>. It runs
/// on the dispatcher of the roles, because a journal takes one caller at a time.
/// </summary>
internal sealed class JournalReaderActor(IJournalStore journal) : UntypedActor
{
    private const int PageBytes = 256 << 10;

    /// <summary>Each enumerator is at the next record of its table.</summary>
    private readonly Queue<(byte Table, IEnumerator<KeyValuePair<byte[], byte[]>> Records)> _tables = new();
    private bool _isOpen;

    public static Props Props(IJournalStore journal) =>
        Akka.Actor.Props.Create(() => new JournalReaderActor(journal)).WithDispatcher(Dispatchers.Roles);

    protected override void OnReceive(object message)
    {
        try
        {
            Open();
            Sender.Tell(new Page(ReadPage(), null));
        }
        catch (JournalException damage)
        {
            Sender.Tell(new Page([], damage.Message));
        }
    }

    protected override void PostStop()
    {
        while (_tables.TryDequeue(out var table))
        {
            table.Records.Dispose();
        }
    }

    /// <summary>Opens all tables at one instant: no role commits meanwhile, and later commits are not seen.</summary>
    private void Open()
    {
        for (var table = 0; !_isOpen && table <= byte.MaxValue; table++)
        {
            var records = journal.Read((byte)table).GetEnumerator();
            if (records.MoveNext())
            {
                _tables.Enqueue(((byte)table, records));
            }
        }

        _isOpen = true;
    }

    private List<JournalWrite> ReadPage()
    {
        var page = new List<JournalWrite>();
        for (var bytes = 0; bytes < PageBytes && _tables.TryPeek(out var next);)
        {
            var (key, value) = next.Records.Current;
            page.Add(JournalWrite.Put(next.Table, key, value));
            bytes += key.Length + value.Length;
            if (!next.Records.MoveNext())
            {
                _tables.Dequeue().Records.Dispose();
            }
        }

        return page;
    }

    internal sealed record NextPage : INoSerializationVerificationNeeded;

    /// <param name="Records">Empty after the last page.</param>
    /// <param name="Damage">Why the rest cannot be read; null if it can.</param>
    internal sealed record Page(List<JournalWrite> Records, string? Damage) : INoSerializationVerificationNeeded;
}

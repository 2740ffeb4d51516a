using Paxi.Actors.Journal;

namespace Paxi.Node.Tests.Hosting;

/// <summary>A journal whose commits wait for the test, so that messages can arrive during each of them.</summary>
internal sealed class SteppedJournal(IJournalStore store) : IJournalStore
{
    private readonly Queue<Action> _waiting = new();
    private bool _isReleased;

    public bool IsVolatile => store.IsVolatile;

    public IEnumerable<KeyValuePair<byte[], byte[]>> Read(byte table, ReadOnlyMemory<byte> from = default) =>
        store.Read(table, from);

    public void Commit(IReadOnlyList<JournalWrite> writes, Action<JournalException?> done)
    {
        lock (_waiting)
        {
            if (_isReleased)
            {
                store.Commit(writes, done);
            }
            else
            {
                _waiting.Enqueue(() => store.Commit(writes, done));
            }
        }
    }

    /// <summary>Performs the waiting commits. After the last step, commits do not wait.</summary>
    public void Step(bool isLast)
    {
        lock (_waiting)
        {
            while (_waiting.TryDequeue(out var commit))
            {
                commit();
            }

            _isReleased = isLast;
        }
    }

    public void Dispose() => store.Dispose();
}

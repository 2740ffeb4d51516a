using System.Collections.Concurrent;
using Akka.Persistence;

namespace Paxi.Persistence;

/// <summary>
/// Which snapshots the latest recovery of each persistence ID accepts. Akka tells only the snapshot store, but the
/// journal needs it to distinguish a snapshot that was declined from one that was saved after the load.
/// </summary>
internal sealed class RecoveryCriteria
{
    /// <summary>The table is cleared at this size. At worst, a recovery in progress then fails once.</summary>
    private const int Capacity = 10_000;

    private readonly ConcurrentDictionary<string, SnapshotSelectionCriteria> _custom = new();

    public SnapshotSelectionCriteria Of(string persistenceId) =>
        _custom.GetValueOrDefault(persistenceId, SnapshotSelectionCriteria.Latest);

    public void Record(LoadSnapshot load)
    {
        var asked = load.Criteria;
        if (load.ToSequenceNr == long.MaxValue && asked.Equals(SnapshotSelectionCriteria.Latest))
        {
            _custom.TryRemove(load.PersistenceId, out _);
            return;
        }

        if (_custom.Count >= Capacity)
        {
            _custom.Clear();
        }

        var to = Math.Min(asked.MaxSequenceNr, load.ToSequenceNr);
        _custom[load.PersistenceId] = new(to, asked.MaxTimeStamp, asked.MinSequenceNr, asked.MinTimestamp);
    }
}

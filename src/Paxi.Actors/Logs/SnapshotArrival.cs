using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Logs;

/// <summary>
/// Passes each chunk of a download to the journal and to the state that is being restored, so that the chunks need not
/// stay in memory.
/// </summary>
/// <param name="slot">The local number of the snapshot, if it differs from the sender's.</param>
internal sealed class SnapshotArrival(SnapshotDownload download, ISnapshotTarget target, long? slot = null)
    : IDisposable
{
    private readonly SnapshotRows _rows = new(slot ?? download.Slot, download.Ballot);

    public SnapshotDownload Download { get; } = download;

    /// <summary>Restores the next chunk, and returns the write that stores it.</summary>
    /// <exception cref="Wire.WireFormatException">The chunk is malformed.</exception>
    public JournalWrite Add(ReadOnlyMemory<byte> part)
    {
        target.Add(part);
        return _rows.Add(part);
    }

    /// <summary>Verifies the hash and replaces the state, after the last chunk.</summary>
    /// <exception cref="Wire.WireFormatException">The snapshot is invalid. The state is unchanged.</exception>
    public SnapshotHeader Complete()
    {
        var header = _rows.End();
        if (!header.Hash.Span.SequenceEqual(Download.Hash.Span))
        {
            throw new Wire.WireFormatException("its hash does not match");
        }

        target.Complete();
        return header;
    }

    public void Dispose()
    {
        target.Dispose();
        _rows.Dispose();
    }
}

/// <summary>The journal token for a downloaded chunk.</summary>
internal sealed record ChunkWritten(SnapshotArrival Arrival, int Bytes);

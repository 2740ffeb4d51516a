using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Logs;

/// <summary>What becomes of a downloaded snapshot: each part goes to the journal and into the state that takes the place of the present one, so none of them is kept in memory.</summary>
/// <param name="slot">Under which the journal keeps it, where that is not the sender's.</param>
internal sealed class SnapshotArrival(SnapshotDownload download, ISnapshotTarget target, long? slot = null)
    : IDisposable
{
    private readonly SnapshotRows _rows = new(slot ?? download.Slot, download.Ballot);

    public SnapshotDownload Download { get; } = download;

    /// <summary>Takes the next part, and gives what the journal must write.</summary>
    /// <exception cref="Wire.WireFormatException">It belongs to no snapshot.</exception>
    public JournalWrite Add(ReadOnlyMemory<byte> part)
    {
        target.Add(part);
        return _rows.Add(part);
    }

    /// <summary>All parts are here: the state is the snapshot's from now on.</summary>
    /// <exception cref="Wire.WireFormatException">They are no snapshot, or not what was promised; the state is as it was.</exception>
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

/// <summary>A part of a snapshot is on its way to the disk.</summary>
internal sealed record PartWritten(SnapshotArrival Arrival, int Bytes);

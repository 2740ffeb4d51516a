using System.Security.Cryptography;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Logs;

/// <summary>Turns the chunks of a snapshot into journal writes, and computes its header.</summary>
internal sealed class SnapshotRows(long slot, Ballot ballot) : IDisposable
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    /// <summary>The last slot that the snapshot covers.</summary>
    public long Slot { get; } = slot;

    /// <summary>The bytes added so far.</summary>
    public long Length { get; private set; }

    public int Chunks { get; private set; }

    /// <summary>Returns the write for the next chunk. All except the last must have the same length.</summary>
    public JournalWrite Add(ReadOnlyMemory<byte> part)
    {
        _hash.AppendData(part.Span);
        Length += part.Length;
        return SnapshotJournal.Chunk(Slot, Chunks++, part);
    }

    /// <summary>Returns the header, after the last chunk.</summary>
    public SnapshotHeader End() => new(Slot, ballot, Length, Chunks, _hash.GetHashAndReset());

    public void Dispose() => _hash.Dispose();
}

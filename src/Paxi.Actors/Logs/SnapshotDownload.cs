namespace Paxi.Actors.Logs;

/// <summary>
/// The sliding window of a snapshot download. It requests several chunks at a time, and delivers them in order. At most
/// <see cref="Window"/> chunks are requested, buffered or waiting for the disk.
/// </summary>
internal sealed class SnapshotDownload(SnapshotChunk first)
{
    public const int Window = 16;

    private readonly SortedDictionary<long, ReadOnlyMemory<byte>> _outOfOrder = [];
    private long _requested = first.Bytes.Length;

    public long Slot { get; } = first.Slot;

    public Ballot Ballot { get; } = first.Ballot;

    /// <summary>The size of the whole snapshot, in bytes.</summary>
    public long Length { get; } = first.Length;

    /// <summary>The SHA-256 hash of the whole snapshot.</summary>
    public ReadOnlyMemory<byte> Hash { get; } = first.Hash;

    /// <summary>The size of every chunk except the last.</summary>
    public int ChunkBytes { get; } = first.Bytes.Length;

    /// <summary>The bytes that <see cref="Take"/> has delivered.</summary>
    public long Taken { get; private set; }

    /// <summary>The delivered bytes that are durable.</summary>
    public long Durable { get; set; }

    /// <summary>Whether all chunks were delivered.</summary>
    public bool IsComplete => Taken == Length;

    /// <summary>Whether every requested chunk has arrived.</summary>
    public bool IsAnswered => _requested <= Taken || IsComplete;

    /// <summary>Returns the offsets to request now, and marks them as requested.</summary>
    public IEnumerable<long> Due()
    {
        for (; _requested < Length && _requested < Durable + ((long)Window * ChunkBytes); _requested += ChunkBytes)
        {
            if (!_outOfOrder.ContainsKey(_requested))
            {
                yield return _requested;
            }
        }
    }

    /// <summary>Makes the outstanding requests due again.</summary>
    public void AskAgain() => _requested = Taken;

    /// <summary>Whether the chunk is of this snapshot. Replicas may have different snapshots of one slot.</summary>
    public bool Includes(SnapshotChunk chunk) => chunk.Slot == Slot && chunk.Hash.Span.SequenceEqual(Hash.Span);

    /// <summary>Whether the chunk's hash, offset and lengths fit this snapshot.</summary>
    public bool IsValid(SnapshotChunk chunk) =>
        chunk.Length == Length && chunk.Hash.Span.SequenceEqual(Hash.Span)
        && chunk.Offset % ChunkBytes == 0 && chunk.Offset < Length
        && chunk.Bytes.Length == Math.Min(ChunkBytes, Length - chunk.Offset);

    /// <summary>Adds a chunk, and returns those that are next in order; none for an early or repeated chunk.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Take(SnapshotChunk chunk)
    {
        if (chunk.Offset >= Taken && chunk.Offset < Durable + ((long)Window * ChunkBytes))
        {
            _outOfOrder.TryAdd(chunk.Offset, chunk.Bytes);
        }

        while (_outOfOrder.Remove(Taken, out var part))
        {
            Taken += part.Length;
            yield return part;
        }
    }
}

namespace Paxi.Actors.Logs;

/// <summary>
/// A snapshot that comes from another replica: several parts under way, taken in order. What is under way, has come too early or is not durable yet is bounded by <see cref="Window"/> parts.
/// </summary>
internal sealed class SnapshotDownload(SnapshotChunk first)
{
    /// <summary>Parts that may be asked for beyond the last durable one.</summary>
    public const int Window = 16;

    private readonly SortedDictionary<long, ReadOnlyMemory<byte>> _early = [];
    private long _asked = first.Bytes.Length;

    public long Slot { get; } = first.Slot;

    public Ballot Ballot { get; } = first.Ballot;

    /// <summary>Of the whole, bytes.</summary>
    public long Length { get; } = first.Length;

    /// <summary>Of the whole, SHA-256.</summary>
    public ReadOnlyMemory<byte> Hash { get; } = first.Hash;

    /// <summary>Bytes of a part, but the last.</summary>
    public int ChunkBytes { get; } = first.Bytes.Length;

    /// <summary>Bytes that were taken, in order.</summary>
    public long Taken { get; private set; }

    /// <summary>Bytes of them that are durable.</summary>
    public long Durable { get; set; }

    /// <summary>All parts were taken.</summary>
    public bool IsTaken => Taken == Length;

    /// <summary>Nothing that was asked for is missing.</summary>
    public bool IsAnswered => _asked <= Taken || IsTaken;

    /// <summary>Where the parts begin that are to be asked for now.</summary>
    public IEnumerable<long> Due()
    {
        for (; _asked < Length && _asked < Durable + ((long)Window * ChunkBytes); _asked += ChunkBytes)
        {
            if (!_early.ContainsKey(_asked))
            {
                yield return _asked;
            }
        }
    }

    /// <summary>What was asked for and has not come is asked for again.</summary>
    public void AskAgain() => _asked = Taken;

    /// <summary>Whether the part is of this snapshot. Replicas may have different snapshots of one slot.</summary>
    public bool Includes(SnapshotChunk chunk) => chunk.Slot == Slot && chunk.Hash.Span.SequenceEqual(Hash.Span);

    /// <summary>Whether the part belongs here, and is what no correct peer would have sent otherwise.</summary>
    public bool IsSane(SnapshotChunk chunk) =>
        chunk.Length == Length && chunk.Hash.Span.SequenceEqual(Hash.Span)
        && chunk.Offset % ChunkBytes == 0 && chunk.Offset < Length
        && chunk.Bytes.Length == Math.Min(ChunkBytes, Length - chunk.Offset);

    /// <summary>The parts that are next in order now that this one is here; none when it came too early, or again.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Take(SnapshotChunk chunk)
    {
        if (chunk.Offset >= Taken && chunk.Offset < Durable + ((long)Window * ChunkBytes))
        {
            _early.TryAdd(chunk.Offset, chunk.Bytes);
        }

        while (_early.Remove(Taken, out var part))
        {
            Taken += part.Length;
            yield return part;
        }
    }
}

using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Core.Commands;

namespace Paxi.Actors.StoreGates;

/// <summary>A read of changes that waits at the gateway.</summary>
/// <param name="batch">A block with this command alone.</param>
internal sealed class HeldRead(IncomingBatch batch, long sequence, int channel, ReadChanges read)
{
    /// <summary>What a range takes in <see cref="Ranges"/> and in the <see cref="HeldReadIndex"/>.</summary>
    private const int RangeBytes = 256;

    public IncomingBatch Batch => batch;

    public long Sequence => sequence;

    public (ulong Session, int Channel) Id => (batch.Session, channel);

    public ReadChanges Read => read;

    public RangeSet Ranges { get; } = new(read.Ranges);

    /// <summary>Approximately the memory that it takes.</summary>
    public long Bytes => (2L * batch.Payload.Length) + ((long)read.Ranges.Count * RangeBytes);

    /// <summary>When it arrived, by the gateway's monotonic clock.</summary>
    public TimeSpan Since { get; init; }

    /// <summary>Its place in the order of arrival; null while it is not held.</summary>
    public LinkedListNode<HeldRead>? Node { get; set; }
}

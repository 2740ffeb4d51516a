using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.Gateway;

/// <summary>A watch's long poll, which waits in <see cref="HeldWatches"/> until one of its keys changes.</summary>
/// <param name="batch">A block with this command alone.</param>
internal sealed class HeldRead(IncomingBatch batch, long sequence, int channel, ReadChanges read)
{
    /// <summary>The bytes per range in <see cref="Ranges"/> and in the <see cref="HeldReadIndex"/>.</summary>
    private const int RangeBytes = 256;

    public IncomingBatch Batch => batch;

    public long Sequence => sequence;

    public (ulong Session, int Channel) Id => (batch.Session, channel);

    public ReadChanges Read => read;

    public RangeSet Ranges { get; } = new(read.Ranges);

    /// <summary>The approximate memory use.</summary>
    public long Bytes => (2L * batch.Payload.Length) + ((long)read.Ranges.Count * RangeBytes);

    /// <summary>When it arrived, by the gateway's monotonic clock.</summary>
    public TimeSpan Since { get; init; }

    /// <summary>Its place in the order of arrival; null while it is not held.</summary>
    public LinkedListNode<HeldRead>? Node { get; set; }
}

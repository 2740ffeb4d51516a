namespace Paxi.Actors.Links;

/// <summary>Counts the bytes of serialized envelopes. Thread-safe.</summary>
internal class ByteCount
{
    private long _sum;

    public long Sum => Interlocked.Read(ref _sum);

    public virtual void Add(int bytes) => Interlocked.Add(ref _sum, bytes);
}

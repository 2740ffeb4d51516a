namespace Paxi.Actors.Remoting;

/// <summary>Scales the limits of a replica's ports to its heap.</summary>
/// <param name="HeapBytes">The heap that one replica may use.</param>
internal readonly record struct HeapScale(long HeapBytes)
{
    /// <summary>The heap of the recommended container of 4 GiB.</summary>
    private const long FullBytes = 3L << 30;

    /// <summary>A connection needs about half of this with full buffers and an uncounted message.</summary>
    private const int BytesPerConnection = 192 << 10;

    public static HeapScale Unlimited => new(long.MaxValue);

    /// <summary>The connections of one port for which the heap is enough.</summary>
    public int AffordableConnections => (int)Math.Clamp(HeapBytes / BytesPerConnection, 100, int.MaxValue);

    /// <summary>The limit of the HTTP port, and that of the etcd port.</summary>
    public int MaxConnections => Math.Min(AffordableConnections, 10_000);

    public string ConnectionRefusal => FormattableString.Invariant(
        $"too many client connections for one port with a heap of {HeapBytes >> 20} MiB; ")
        + "close unused connections, or use more replicas or more memory";

    /// <summary>Shrinks a budget in proportion to a smaller heap, but leaves room for the largest message.</summary>
    public int Of(int full) => (int)(full * Math.Clamp(HeapBytes, FullBytes / 8, FullBytes) / FullBytes);
}

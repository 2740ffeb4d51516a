using System.Diagnostics.CodeAnalysis;

namespace Paxi.Actors.Store;

/// <summary>
/// The limits that all watches of one client share, for their buffers and for the pages that they read while catching
/// up.
/// </summary>
[SuppressMessage(
    "Design", "CA1001", Justification = "A semaphore whose handle nobody asks for holds nothing to release.")]
internal sealed class WatchBounds
{
    private const long MaxBufferedBytes = 64 << 20;

    /// <summary>
    /// A buffer may always hold this much, so that stalled listeners do not force the others to read the history.
    /// </summary>
    private const long GuaranteedBytes = 4 << 10;

    public const int MaxReads = 64;

    private long _buffered;

    /// <summary>Entered for each page that a watch reads for itself. Set it only before the first watch.</summary>
    public SemaphoreSlim Reads { get; set; } = new(MaxReads);

    /// <summary>
    /// Entered instead of <see cref="Reads"/> by a read that may wait for unreachable replicas, where each key has its
    /// own log. The watches of other keys do not wait for it.
    /// </summary>
    public SemaphoreSlim SlowReads { get; } = new(MaxReads);

    /// <summary>Whether a buffer of this size may take more bytes.</summary>
    public bool HasRoom(long held, long more) =>
        held + more <= GuaranteedBytes || Interlocked.Read(ref _buffered) + more <= MaxBufferedBytes;

    /// <param name="bytes">Negative for bytes that have left a buffer.</param>
    public void Count(long bytes) => Interlocked.Add(ref _buffered, bytes);
}

using System.Diagnostics.CodeAnalysis;

namespace Paxi.Actors.Store;

/// <summary>
/// What all watches of one client may hold together: in their buffers, and in pages that they read for themselves.
/// </summary>
[SuppressMessage(
    "Design", "CA1001", Justification = "A semaphore whose handle nobody asks for holds nothing to release.")]
internal sealed class WatchBounds
{
    private const long MaxBufferedBytes = 64 << 20;

    /// <summary>
    /// A buffer may always hold so much, so that listeners who are stuck do not send the others to the history.
    /// </summary>
    private const long OwnBytes = 4 << 10;

    private const int MaxReads = 64;

    private long _buffered;

    /// <summary>Entered for each page that a watch reads for itself.</summary>
    public SemaphoreSlim Reads { get; } = new(MaxReads);

    /// <summary>Whether a buffer that holds so much may take more.</summary>
    public bool HasRoom(long held, long more) =>
        held + more <= OwnBytes || Interlocked.Read(ref _buffered) + more <= MaxBufferedBytes;

    /// <param name="bytes">Negative for what has left a buffer.</param>
    public void Count(long bytes) => Interlocked.Add(ref _buffered, bytes);
}

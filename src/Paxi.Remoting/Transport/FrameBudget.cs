namespace Paxi.Remoting.Transport;

/// <summary>
/// Bounds the frames that all client connections of a replica buffer in one direction. It has no queue, because the
/// transport never waits. Thread-safe.
/// </summary>
internal sealed class FrameBudget(long maxBytes)
{
    /// <summary>Each connection may always buffer this much.</summary>
    public const int UncountedBytes = 16 << 10;

    /// <summary>The transport checks its connections once a second.</summary>
    public const int MaxStalledChecks = 30;

    private readonly Lock _lock = new();
    private readonly long _maxBytes = maxBytes;
    private long _used;
    private long _refusals;

    /// <summary>The bytes of one connection, which may have half of the budget. One thread at a time resizes.</summary>
    public sealed class Share(FrameBudget budget)
    {
        private long _held;
        private long _refusalsAtProgress;
        private int _stalledChecks;
        private bool _isClosed;

        /// <summary>Sets the size of the connection's buffers. Shrinking always succeeds.</summary>
        public bool TryResize(long bytes)
        {
            bytes = bytes > UncountedBytes ? bytes : 0;
            if (bytes == Volatile.Read(ref _held))
            {
                return true;
            }

            lock (budget._lock)
            {
                var used = budget._used + bytes - _held;
                if (bytes > _held && (_isClosed || used > budget._maxBytes || bytes > budget._maxBytes / 2))
                {
                    budget._refusals++;
                    return false;
                }

                if (bytes < _held || _held == 0)
                {
                    (_stalledChecks, _refusalsAtProgress) = (0, budget._refusals);
                }

                (budget._used, _held) = (used, bytes);
                return true;
            }
        }

        /// <summary>Whether the connection has freed nothing for many checks, although frames found no room.</summary>
        public bool CheckStalled()
        {
            lock (budget._lock)
            {
                return _held > 0 && ++_stalledChecks >= MaxStalledChecks && budget._refusals != _refusalsAtProgress;
            }
        }

        public void Close()
        {
            lock (budget._lock)
            {
                (budget._used, _held, _isClosed) = (budget._used - _held, 0, true);
            }
        }
    }
}

namespace Paxi.Actors.Remoting;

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
    private readonly Dictionary<string, long> _usedByUser = [];
    private long _used;
    private long _refusals;

    /// <summary>
    /// The bytes of one connection. It may take half of the room that the others leave, so a few stalled connections
    /// cannot fill the budget. One thread at a time resizes.
    /// </summary>
    /// <param name="user">Null if access control is off. One user may take three quarters of the budget.</param>
    public sealed class Share(FrameBudget budget, string? user = null)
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
                if (bytes > _held && (_isClosed || !HasRoom(bytes)))
                {
                    budget._refusals++;
                    return false;
                }

                if (bytes < _held || _held == 0)
                {
                    (_stalledChecks, _refusalsAtProgress) = (0, budget._refusals);
                }

                Resize(bytes);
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
                Resize(0);
                _isClosed = true;
            }
        }

        private bool HasRoom(long bytes) => bytes <= (budget._maxBytes - budget._used + _held) / 2
            && (user is null || budget._usedByUser.GetValueOrDefault(user) + bytes - _held <= budget._maxBytes / 4 * 3);

        private void Resize(long bytes)
        {
            if (user is not null)
            {
                budget._usedByUser[user] = budget._usedByUser.GetValueOrDefault(user) + bytes - _held;
            }

            (budget._used, _held) = (budget._used + bytes - _held, bytes);
        }
    }
}

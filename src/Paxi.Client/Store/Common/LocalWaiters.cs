namespace Paxi.Actors.Store;

/// <summary>
/// Orders the waiters of one client for each lock as the store orders their keys. A waiter cannot get the lock while
/// an earlier one still waits, so only the earliest reads and watches the store. Otherwise each read of changes would
/// carry a range for every waiter.
/// </summary>
internal sealed class LocalWaiters(ClientRuntime runtime)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, SortedSet<Waiter>> _byName = [];
    private long _arrivals;

    /// <summary>Adds a waiter. Dispose of it when its wait ends, for whatever reason.</summary>
    /// <param name="createRevision">The revision in which the waiter's key was created.</param>
    public Waiter Add(string name, long createRevision)
    {
        lock (_gate)
        {
            if (!_byName.TryGetValue(name, out var waiters))
            {
                _byName[name] = waiters = new SortedSet<Waiter>(Waiter.ByPosition);
            }

            var waiter = new Waiter(this, name, (createRevision, _arrivals++), new Signal(runtime));
            waiters.Add(waiter);
            waiters.Min!.Wake();
            return waiter;
        }
    }

    private void Remove(string name, Waiter waiter)
    {
        lock (_gate)
        {
            var waiters = _byName[name];
            waiters.Remove(waiter);
            if (waiters.Min is { } earliest)
            {
                earliest.Wake();
            }
            else
            {
                _byName.Remove(name);
            }
        }
    }

    /// <param name="position">Waits with the same lease share a key, so their arrival decides between them.</param>
    internal sealed class Waiter(LocalWaiters owner, string name, (long Revision, long Arrival) position, Signal signal)
        : IDisposable
    {
        private readonly (long Revision, long Arrival) _position = position;

        public static Comparer<Waiter> ByPosition { get; } =
            Comparer<Waiter>.Create(static (left, right) => left._position.CompareTo(right._position));

        /// <summary>Completes when no earlier waiter of this client is left.</summary>
        public async Task WaitUntilEarliestAsync(CancellationToken cancellation)
        {
            using var waking = signal.SetOn(cancellation);
            await signal.WaitAsync(Timeout.InfiniteTimeSpan, CancellationToken.None).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
        }

        public void Wake() => signal.Set();

        public void Dispose() => owner.Remove(name, this);
    }
}

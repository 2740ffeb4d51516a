using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// Reads the changes for all watches of a client that are up to date. It runs only while there are some.
/// </summary>
internal sealed class WatchPoller(StoreClient store)
{
    /// <summary>
    /// The least time that a command has for itself, so that the changes of a busy store come in batches.
    /// </summary>
    public static readonly TimeSpan ShortestInterval = TimeSpan.FromMilliseconds(5);

    public static readonly TimeSpan IdleInterval = TimeSpan.FromMilliseconds(80);

    private const int CommandsAtOnce = 8;

    /// <summary>A watch takes it while it holds its own, so no watch is called under it.</summary>
    private readonly Lock _gate = new();
    private readonly HashSet<Watch> _watches = [];
    private readonly Signal _wake = new(store.Time);
    private List<WatchGroup>? _groups;
    private volatile bool _isRunning;

    /// <summary>How a read went; of several, the last in this order decides what comes next.</summary>
    private enum Found
    {
        Nothing,
        Changes,
        More,
        NoAnswer,
    }

    public bool IsRunning => _isRunning;

    /// <summary>How many rounds of reads it has begun; it wraps around.</summary>
    public int Rounds { get; private set; }

    public WatchBounds Bounds { get; } = new();

    /// <summary>Something may have changed. Cheap, and for any thread.</summary>
    public void Wake() => _wake.Set();

    public void Add(Watch watch)
    {
        lock (_gate)
        {
            _watches.Add(watch);
            _groups = null;
            if (!_isRunning)
            {
                _isRunning = true;
                StoreClient.Detach(RunAsync);
            }
        }

        // The wake-up for a change since its own read may have gone to a round without it.
        Wake();
    }

    public void Remove(Watch watch)
    {
        lock (_gate)
        {
            if (_watches.Remove(watch))
            {
                _groups = null;
            }
        }
    }

    private List<WatchGroup>? NextRound()
    {
        lock (_gate)
        {
            Rounds++;
            _isRunning = _watches.Count > 0 && !store.Closed.IsCancellationRequested;
            return _isRunning ? _groups ??= WatchGroup.Of(_watches) : null;
        }
    }

    private async Task RunAsync()
    {
        var (interval, failures) = (ShortestInterval, 0);
        while (NextRound() is { } groups)
        {
            var soonest = store.Now + (ShortestInterval.Ticks * groups.Count);
            var found = Found.Nothing;
            foreach (var some in groups.Chunk(CommandsAtOnce))
            {
                found = (await Task.WhenAll(some.Select(PollAsync)).ConfigureAwait(false)).Append(found).Max();
            }

            failures = found == Found.NoAnswer ? failures + 1 : 0;
            if (found == Found.NoAnswer)
            {
                await store.PauseAsync(failures - 1, store.Closed).ConfigureAwait(false);
            }
            else if (found != Found.More)
            {
                interval = found == Found.Changes
                    ? ShortestInterval
                    : TimeSpan.FromTicks(Math.Min(2 * interval.Ticks, IdleInterval.Ticks));
                await _wake.WaitAsync(interval, store.Closed).ConfigureAwait(false);
                await store.SleepAsync(TimeSpan.FromTicks(Math.Max(0, soonest - store.Now)), store.Closed)
                    .ConfigureAwait(false);
            }
        }
    }

    private async Task<Found> PollAsync(WatchGroup group)
    {
        if (group.NextRead(out var seen) is not { } read)
        {
            return Found.Nothing;
        }

        Reply? reply = null;
        try
        {
            reply = await store.SendAsync(read, store.Closed).ConfigureAwait(false);
        }
        catch (Exception)
        {
            // Somebody's own IPaxiClient threw. Each listener gets that from its own read.
        }

        if (reply is { Outcome: Outcome.Done, Store: ChangesResult page })
        {
            // The read is linearizable, and was sent after that revision was seen. No lagging replica can explain this.
            if (page.Revision < seen)
            {
                group.Reset(page.Revision);
                return Found.NoAnswer;
            }

            group.Share(read, page);
            return page.NextRevision <= page.Revision ? Found.More
                : page.Changes.Count > 0 ? Found.Changes
                : Found.Nothing;
        }

        if (reply is null || !store.IsTransient(reply))
        {
            group.Release();
        }

        return Found.NoAnswer;
    }
}

using System.Diagnostics.CodeAnalysis;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Core.Commands;

namespace Paxi.Client.WatchesAndLeases;

/// <summary>
/// A long poll that a group of watches share: a replica holds one read until there are changes. That replica may lag,
/// so whatever it answers besides changes and progress is checked by a linearizable read. If the replica has no room
/// to hold the read, this amounts to polling.
/// </summary>
/// <remarks>
/// A client with many channels reads each of them less often: 10,000 ranges get their changes every 50 ms. Watches that
/// request previous values have separate channels. A replica without a vote redirects its watchers, so a client that
/// has no other address polls with linearizable reads, which that replica forwards.
/// </remarks>
/// <param name="number">Unique in the client.</param>
/// <param name="members">The watches that it serves now.</param>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer holds nothing to release.")]
internal sealed class WatchChannel(StoreClient store, int number, ChannelKind kind, Func<WatchGroup> members)
{
    /// <summary>
    /// The minimum time between two reads of a client, so that the changes of a busy store arrive in batches.
    /// </summary>
    public static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(5);

    /// <summary>The longest time between two reads that are not held.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(80);

    private readonly CancellationTokenSource _stopped = new();
    private TaskCompletionSource _renewed = NewSource();
    private bool _needsLinearizable;

    private enum Found
    {
        /// <summary>Changes, or progress after a wait.</summary>
        News,

        /// <summary>A page that does not reach the store's revision.</summary>
        More,

        /// <summary>Nothing, without a wait.</summary>
        Nothing,
        NoAnswer,
    }

    /// <summary>Replaces the pending read, because a watch has joined.</summary>
    public void Renew() => Volatile.Read(ref _renewed).TrySetResult();

    /// <summary>Sends the next read now, and makes it linearizable.</summary>
    public void CatchUp()
    {
        Interlocked.Exchange(ref _needsLinearizable, true);
        Renew();
    }

    public void Stop() => _ = _stopped.CancelAsync();

    public async Task RunAsync()
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_stopped.Token, store.Closed);
        var (interval, failures) = (MinInterval, 0);
        Task replaced = Task.CompletedTask;
        while (!ended.IsCancellationRequested)
        {
            var renewed = NewSource();
            Interlocked.Exchange(ref _renewed, renewed);
            var soonest = store.Now + (MinInterval.Ticks * store.Watches.Count);
            var reading = ReadAsync(members(), renewed.Task, ended.Token);

            // A replaced read is not cancelled, because no watch would get any changes if watches joined faster than
            // answers arrive. The replica answers it when its successor arrives. At most two reads are in flight.
            await Task.WhenAny(reading, Task.WhenAll(renewed.Task, replaced)).ConfigureAwait(false);
            replaced = reading.IsCompleted ? replaced : reading;
            var found = reading.IsCompleted ? await reading.ConfigureAwait(false) : Found.News;
            failures = found == Found.NoAnswer ? failures + 1 : 0;
            if (found == Found.NoAnswer)
            {
                await store.PauseAsync(failures - 1, ended.Token).ConfigureAwait(false);
            }
            else if (found != Found.More)
            {
                var pause = Math.Max(soonest - store.Now, found == Found.Nothing ? interval.Ticks : 0);
                interval = found == Found.News
                    ? MinInterval
                    : TimeSpan.FromTicks(Math.Min(2 * interval.Ticks, PollInterval.Ticks));
                await store.SleepAsync(TimeSpan.FromTicks(pause), ended.Token).ConfigureAwait(false);
            }
        }
    }

    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task<Found> ReadAsync(WatchGroup group, Task renewed, CancellationToken cancellation)
    {
        if (group.NextRead(out var seen) is not { } read)
        {
            return Found.Nothing;
        }

        // Where each key has its own log, there is no linearizable read of changes.
        var isHeld = !Interlocked.Exchange(ref _needsLinearizable, false) || store.Watches.IsPerKey;
        var sentAt = store.Now;
        Reply? reply = null;
        try
        {
            var sent = isHeld ? WatchHold.Of(read, number) with { IsPinned = kind.IsPinned } : read;
            reply = await store.SendAsync(sent, cancellation).ConfigureAwait(false);
        }
        catch (Exception)
        {
            // A custom IPaxiClient threw. Each listener gets that exception from its own read.
        }

        if (reply is not { Outcome: Outcome.Done, Store: ChangesResult page })
        {
            // Where each key has its own log, the replica may still serve some of the ranges.
            if (reply is null || !store.IsTransient(reply)
                || (store.Watches.IsPerKey && reply.FailureKind == FailureKind.Unavailable))
            {
                group.Release();
            }

            Volatile.Write(ref _needsLinearizable, true);
            return Found.NoAnswer;
        }

        if (page.Revision < seen && isHeld)
        {
            Volatile.Write(ref _needsLinearizable, true);
            return Found.Nothing;
        }

        if (page.Revision < seen)
        {
            // The read is linearizable, and was sent after that revision was seen. No lagging replica can explain this.
            group.Reset(page.Revision);
            return Found.NoAnswer;
        }

        group.Share(read, page);
        if (store.Watches.IsPerKey && WatchHold.CutOffRanges(reply) != (kind.IsCutOff ? read.Ranges.Count : 0))
        {
            // The answer does not name the ranges, so each watch asks for itself and then joins a channel of its kind.
            group.Release();
        }

        if (page.NextRevision <= page.Revision || page.Changes.Count > 0)
        {
            return page.NextRevision <= page.Revision ? Found.More : Found.News;
        }

        if (!isHeld)
        {
            return Found.Nothing;
        }

        if (renewed.IsCompleted || store.Now - sentAt >= WatchHold.MaxDuration.Ticks / 2)
        {
            return Found.News;
        }

        // A replica that does not hold reads also does not report that it is cut off.
        Volatile.Write(ref _needsLinearizable, true);
        return Found.Nothing;
    }
}

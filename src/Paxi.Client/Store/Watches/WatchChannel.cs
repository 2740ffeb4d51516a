using System.Diagnostics.CodeAnalysis;
using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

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
/// <param name="channelCount">How many channels the client has now.</param>
[SuppressMessage("Design", "CA1001", Justification = "A token source without a timer holds nothing to release.")]
internal sealed class WatchChannel(
    StoreClientBase store, int number, ChannelKind kind, Func<WatchGroup> members, Func<int> channelCount)
{
    /// <summary>
    /// The minimum time between two reads of a client, so that the changes of a busy store arrive in batches.
    /// </summary>
    public static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(5);

    /// <summary>The longest time between two reads that are not held.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(80);

    private readonly CancellationTokenSource _stopped = new();
    private TaskCompletionSource _replaceRead = store.Runtime.NewSource();
    private bool _needsLinearizable;

    private enum ReadResult
    {
        /// <summary>Changes, or progress after a wait.</summary>
        Progress,

        /// <summary>A page that does not reach the store's revision.</summary>
        HasMore,

        /// <summary>Nothing, without a wait.</summary>
        Empty,
        Failed,
    }

    /// <summary>Replaces the pending read, because a watch has joined.</summary>
    public void ReplaceRead() => Volatile.Read(ref _replaceRead).TrySetResult();

    /// <summary>Sends the next read now, and makes it linearizable.</summary>
    public void CatchUp()
    {
        RequireLinearizableRead();
        ReplaceRead();
    }

    public void Stop() => store.Runtime.Cancel(_stopped);

    public async Task RunAsync()
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_stopped.Token, store.Closed);
        var (interval, failures) = (MinInterval.Ticks, 0);
        Task replacedRead = Task.CompletedTask;
        while (!ended.IsCancellationRequested)
        {
            var replace = store.Runtime.NewSource();
            Interlocked.Exchange(ref _replaceRead, replace);
            var earliestNext = store.Now + (MinInterval.Ticks * channelCount());
            var read = ReadAsync(members(), replace.Task, ended.Token);

            // A replaced read is not cancelled, because no watch would get any changes if watches joined faster than
            // answers arrive. The replica answers it when its successor arrives. At most two reads are in flight.
            var waiting = Task.WhenAny(read, Task.WhenAll(replace.Task, replacedRead));
            await store.Runtime.WaitAsync(waiting, Timeout.InfiniteTimeSpan, CancellationToken.None)
                .ConfigureAwait(false);
            replacedRead = read.IsCompleted ? replacedRead : read;
            var result = read.IsCompleted ? await read.ConfigureAwait(false) : ReadResult.Progress;
            failures = result == ReadResult.Failed ? failures + 1 : 0;
            if (result == ReadResult.Failed)
            {
                await store.PauseAsync(failures - 1, ended.Token).ConfigureAwait(false);
            }
            else if (result != ReadResult.HasMore)
            {
                // Polls that find nothing become less frequent.
                var isEmpty = result == ReadResult.Empty;
                var pause = Math.Max(earliestNext - store.Now, isEmpty ? interval : 0);
                interval = isEmpty ? Math.Min(2 * interval, PollInterval.Ticks) : MinInterval.Ticks;
                await store.SleepAsync(TimeSpan.FromTicks(pause), ended.Token).ConfigureAwait(false);
            }
        }
    }

    private void RequireLinearizableRead() => Interlocked.Exchange(ref _needsLinearizable, true);

    private async Task<ReadResult> ReadAsync(WatchGroup group, Task replaced, CancellationToken cancellation)
    {
        if (group.NextRead(out var seen) is not { } read)
        {
            return ReadResult.Empty;
        }

        // Where each key has its own log, there is no linearizable read of changes.
        var isHeld = !Interlocked.Exchange(ref _needsLinearizable, false) || kind.IsPerKey;
        var sentAt = store.Now;
        var reply = await TrySendAsync(read, isHeld, cancellation).ConfigureAwait(false);
        if (reply is not { Outcome: Outcome.Done, Store: ChangesResult page })
        {
            if (reply is null || IsRefusal(reply))
            {
                group.OnRefused();
            }

            RequireLinearizableRead();
            return ReadResult.Failed;
        }

        if (page.Revision < seen && isHeld)
        {
            // The replica may only be behind.
            RequireLinearizableRead();
            return ReadResult.Empty;
        }

        if (page.Revision < seen)
        {
            // The read is linearizable, and was sent after that revision was seen. No lagging replica can explain this.
            group.OnStoreReset(page.Revision);
            return ReadResult.Failed;
        }

        group.Distribute(read, page);
        if (kind.IsPerKey && WatchHold.CutOffRanges(reply) != (kind.IsCutOff ? read.Ranges.Count : 0))
        {
            // The answer does not name the ranges, so each watch asks for itself and then joins a channel of its kind.
            group.OnRefused();
        }

        if (page.NextRevision <= page.Revision)
        {
            return ReadResult.HasMore;
        }

        var hasWaited = replaced.IsCompleted || store.Now - sentAt >= WatchHold.MaxDuration.Ticks / 2;
        if (page.Changes.Count > 0 || (isHeld && hasWaited))
        {
            return ReadResult.Progress;
        }

        if (isHeld)
        {
            // A replica that does not hold the read may also not report that it is cut off.
            RequireLinearizableRead();
        }

        return ReadResult.Empty;
    }

    /// <summary>Returns null if a custom client threw. Each listener gets that exception from its own read.</summary>
    private async Task<Reply?> TrySendAsync(ReadChanges read, bool isHeld, CancellationToken cancellation)
    {
        try
        {
            var sent = isHeld ? WatchHold.Of(read, number) with { IsPinned = kind.IsPinned } : read;
            return await store.SendAsync(sent, cancellation).ConfigureAwait(false);
        }
        catch (Exception)
        {
            return null;
        }
    }

    /// <summary>Where each key has its own log, a replica that is unavailable may still serve some ranges.</summary>
    private bool IsRefusal(Reply reply) =>
        !store.IsTransient(reply) || (kind.IsPerKey && reply.FailureKind == FailureKind.Unavailable);
}

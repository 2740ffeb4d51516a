using System.Diagnostics;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>
/// One watch of an etcd watch stream. It uses the node's client, which reads each change only once for all watchers
/// that are caught up.
/// </summary>
/// <param name="from">The first revision to report.</param>
internal sealed class Watcher(
    Backend backend, WatchStream stream, WatchCreateRequest request, long id, long from, CancellationToken end)
{
    /// <summary>The size at which responses are fragmented, as in etcd.</summary>
    private const int FragmentBytes = 3 << 19;

    /// <summary>The size of the largest batch that the store returns.</summary>
    private const int PageBytes = 2 << 20;

    private const int BytesOfChange = 256;

    /// <summary>If requested, a progress notification follows the first batch after this much idle time.</summary>
    private static readonly TimeSpan ProgressAfter = TimeSpan.FromSeconds(4.5);

    /// <summary>How often the watcher learns the store's revision while its range does not change.</summary>
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);

    private readonly bool _wantsPuts = !request.Filters.Contains(WatchCreateRequest.Types.Filter.NoPut);
    private readonly bool _wantsDeletes = !request.Filters.Contains(WatchCreateRequest.Types.Filter.NoDelete);
    private readonly TaskCompletionSource _cancelled = new();
    private readonly WatchProgress _progress = new();
    private long _sentRevision = from - 1;
    private long _owed = long.MaxValue;
    private long _respondedAt = Stopwatch.GetTimestamp();

    /// <summary>The memory reserved while assembling a revision that is larger than a page.</summary>
    private LargeResponses.Reservation? _place;

    /// <summary>The memory reserved for any other batch until it is sent, or for one that is read again.</summary>
    private WatchStreamBudget.Taken? _room;

    public long Id => id;

    /// <inheritdoc cref="WatchOptions.BeginsLocally"/>
    public bool BeginsLocally { get; init; }

    /// <summary>Whether it has sent all events up to that revision, and starts no later than the next one.</summary>
    public bool IsAt(long revision) => from - 1 <= revision && revision <= Volatile.Read(ref _sentRevision);

    /// <summary>Requests a progress notification once the watcher has reached that revision.</summary>
    public void RequestProgress(long revision)
    {
        revision = Math.Max(revision, from - 1);
        Interlocked.CompareExchange(ref _owed, revision, long.MaxValue);
        _progress.Ask(revision);
    }

    public void Cancel() => _cancelled.TrySetResult();

    /// <summary>Sends events until the watcher is cancelled, or has reported that it cannot continue.</summary>
    public async Task RunAsync(KeyRange range)
    {
        using var own = CancellationTokenSource.CreateLinkedTokenSource(end);
        var telling = SendEventsAsync(range, own.Token);
        await Task.WhenAny(telling, _cancelled.Task);
        await own.CancelAsync();
        try
        {
            await telling;
        }
        catch (OperationCanceledException) when (_cancelled.Task.IsCompleted)
        {
            // WatchStream sends the response to the cancellation.
        }
        catch (PaxiException fault) when (fault.Reply.Store is StoreRefusal { Fault: StoreFault.Compacted } refusal)
        {
            await EndAsync(refusal.OldestRevision, refusal.IsReset ? $"paxi: {fault.Reply.Error}" : "");
        }
        catch (RevisionTooLargeException fault)
        {
            await EndAsync(fault.Revision + 1, fault.Message);
        }
    }

    /// <summary>Estimates the memory of the changes and of the events made from them.</summary>
    private static long SizeOf(IReadOnlyList<KeyChange> changes)
    {
        var bytes = 0L;
        for (var at = 0; at < changes.Count; at++)
        {
            var change = changes[at];
            bytes += BytesOfChange + (2 * change.Key.Length) + Responses.Size(change.Entry) + Responses.Size(change.Previous);
        }

        return bytes;
    }

    private async Task SendEventsAsync(KeyRange range, CancellationToken cancellation)
    {
        try
        {
            // A batch that does not fit the memory budget is dropped, and read again once memory is reserved.
            while (true)
            {
                var lacking = await FollowAsync(range, cancellation);
                _room = await stream.Room.TakeAsync(Math.Max(lacking, PageBytes), cancellation);
            }
        }
        finally
        {
            LeaveRoom();
            _place?.Dispose();
        }
    }

    /// <returns>The size of the batch that did not fit the memory budget.</returns>
    private async Task<long> FollowAsync(KeyRange range, CancellationToken cancellation)
    {
        var options = new WatchOptions
        {
            FromRevision = _sentRevision + 1,
            WantsPrevious = request.PrevKv,
            ProgressInterval = ProgressInterval,
            Progress = _progress,
            BeginsLocally = BeginsLocally,
        };
        var (response, bytes, unfinished) = (new WatchResponse(), 0L, 0L);
        await foreach (var batch in backend.Client.WatchBatchesAsync(range, options, cancellation))
        {
            if (_place is null && SizeOf(batch.Changes) is var size && !TryHold(size))
            {
                return size;
            }

            if (batch.Changes is [.., var newest] && newest.Revision > batch.Revision)
            {
                unfinished = newest.Revision;
                _place ??= await stream.EnterLargeAsync(cancellation);
                LeaveRoom();
            }

            bytes += AddEvents(batch.Changes, response);
            var memory = bytes + ((long)response.Events.Count * BytesOfChange);

            // Clients resume after the last event's revision, so a revision is sent completely or not at all. Even one
            // with only filtered events keeps its reservation, or a later page that does not fit would restart it.
            if (unfinished > batch.Revision)
            {
                if (bytes > LargeResponses.MaxBytes || memory > backend.MaxResponseBytes)
                {
                    throw new RevisionTooLargeException(unfinished);
                }

                // The many small events of a bulk delete take far more memory than their keys.
                if (memory > LargeResponses.MaxBytes)
                {
                    await _place!.GrowAsync(memory, cancellation);
                }

                continue;
            }

            if (response.Events.Count > 0)
            {
                _place?.ShrinkTo(memory);
                (response.Header, response.WatchId) = (backend.Header(batch.Revision), id);
                await stream.WriteAsync(request.Fragment && bytes > FragmentBytes ? Fragments(response) : [response]);
                (response, bytes, _respondedAt) = (new WatchResponse(), 0, Stopwatch.GetTimestamp());
            }

            _place?.Dispose();
            _place = null;
            await AdvanceAsync(batch.Revision);
            if (batch.Changes.Count > 0)
            {
                LeaveRoom();
            }
        }

        throw new UnreachableException("a watch ends only by an exception");
    }

    /// <returns>The approximate size of the added events.</returns>
    private long AddEvents(IReadOnlyList<KeyChange> changes, WatchResponse response)
    {
        var bytes = 0L;
        foreach (var change in changes)
        {
            if (change.Entry is null ? _wantsDeletes : _wantsPuts)
            {
                response.Events.Add(Responses.Of(change));
                bytes += change.Key.Length + Responses.Size(change.Entry) + Responses.Size(change.Previous);
            }
        }

        return bytes;
    }

    private bool TryHold(long bytes)
    {
        if (!WatchStreamBudget.IsCounted(bytes) || bytes <= _room?.Bytes)
        {
            return true;
        }

        LeaveRoom();
        return (_room = stream.Room.TryTake(bytes)) is not null;
    }

    private void LeaveRoom()
    {
        _room?.Dispose();
        _room = null;
    }

    /// <summary>Cancels the watch as compacted, which makes clients reload their range.</summary>
    private ValueTask EndAsync(long oldest, string reason = "") => stream.WriteAsync(new WatchResponse
    {
        // A client that resumed from a revision here would miss the compacted events.
        Header = backend.Header(0),
        WatchId = id,
        Canceled = true,
        CompactRevision = oldest,
        CancelReason = reason,
    });

    private ValueTask AdvanceAsync(long revision)
    {
        if (revision < _sentRevision)
        {
            return default;
        }

        Volatile.Write(ref _sentRevision, revision);
        var isDue = request.ProgressNotify && Stopwatch.GetElapsedTime(_respondedAt) >= ProgressAfter;
        if (!isDue && revision < Volatile.Read(ref _owed))
        {
            return default;
        }

        if (revision >= Volatile.Read(ref _owed))
        {
            Volatile.Write(ref _owed, long.MaxValue);
        }

        _respondedAt = Stopwatch.GetTimestamp();
        return stream.WriteAsync(new WatchResponse { Header = backend.Header(revision), WatchId = id });
    }

    private WatchResponse[] Fragments(WatchResponse whole)
    {
        var (parts, bytes) = (new List<WatchResponse>(), 0);
        foreach (var change in whole.Events)
        {
            var size = change.CalculateSize();
            if (parts.Count == 0 || bytes + size > FragmentBytes)
            {
                parts.Add(new WatchResponse { Header = whole.Header, WatchId = id, Fragment = true });
                bytes = 0;
            }

            parts[^1].Events.Add(change);
            bytes += size;
        }

        parts[^1].Fragment = false;
        return [.. parts];
    }

    private sealed class RevisionTooLargeException(long revision) : Exception(
        $"paxi: revision {revision} has more than {LargeResponses.MaxBytes >> 20} MiB for this watcher; load the range again")
    {
        public long Revision => revision;
    }
}

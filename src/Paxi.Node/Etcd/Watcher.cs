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
    /// <summary>The size at which responses are fragmented: 1.5 MiB, as in etcd.</summary>
    private const int FragmentBytes = 3 << 19;

    /// <summary>The size of the largest batch that the store returns.</summary>
    private const int PageBytes = 2 << 20;

    private const int OverheadPerChange = 256;

    /// <summary>If requested, a progress notification follows the first batch after this much idle time.</summary>
    private static readonly TimeSpan ProgressAfter = TimeSpan.FromSeconds(4.5);

    /// <summary>How often the watcher learns the store's revision while its range does not change.</summary>
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(1);

    private readonly bool _wantsPuts = !request.Filters.Contains(WatchCreateRequest.Types.Filter.NoPut);
    private readonly bool _wantsDeletes = !request.Filters.Contains(WatchCreateRequest.Types.Filter.NoDelete);
    private readonly TaskCompletionSource _cancelled = new();
    private readonly WatchProgress _progress = new();
    private long _sentRevision = from - 1;
    /// <summary>The revision at which a progress notification is due; the maximum if none was requested.</summary>
    private long _requestedProgressRevision = long.MaxValue;
    private long _respondedAt = Stopwatch.GetTimestamp();

    /// <summary>The memory reserved while assembling a revision that is larger than a page.</summary>
    private LargeResponses.Reservation? _largeReservation;

    /// <summary>The memory reserved for any other batch until it is sent, or for one that is read again.</summary>
    private WatchStreamBudget.Taken? _batchReservation;

    public long Id => id;

    /// <inheritdoc cref="WatchOptions.BeginsLocally"/>
    public bool BeginsLocally { get; init; }

    /// <summary>Whether it has sent all events up to that revision, and starts no later than the next one.</summary>
    public bool IsAt(long revision) => from - 1 <= revision && revision <= Volatile.Read(ref _sentRevision);

    /// <summary>Requests a progress notification once the watcher has reached that revision.</summary>
    public void RequestProgress(long revision)
    {
        revision = Math.Max(revision, from - 1);
        Interlocked.CompareExchange(ref _requestedProgressRevision, revision, long.MaxValue);
        _progress.Ask(revision);
    }

    public void Cancel() => _cancelled.TrySetResult();

    /// <summary>Sends events until the watcher is cancelled, or has reported that it cannot continue.</summary>
    public async Task RunAsync(KeyRange range)
    {
        using var stopSending = CancellationTokenSource.CreateLinkedTokenSource(end);
        var sending = SendEventsAsync(range, stopSending.Token);
        await Task.WhenAny(sending, _cancelled.Task);
        await stopSending.CancelAsync();
        try
        {
            await sending;
        }
        catch (OperationCanceledException) when (_cancelled.Task.IsCompleted)
        {
            // WatchStream sends the response to the cancellation.
        }
        catch (PaxiException fault) when (fault.Reply.Store is StoreRefusal { Fault: StoreFault.Compacted } refusal)
        {
            await CancelAsCompactedAsync(refusal.OldestRevision, refusal.IsReset ? $"paxi: {fault.Reply.Error}" : "");
        }
        catch (RevisionTooLargeException fault)
        {
            await CancelAsCompactedAsync(fault.Revision + 1, fault.Message);
        }
    }

    /// <summary>Estimates the memory of the changes and of the events made from them.</summary>
    private static long SizeOf(IReadOnlyList<KeyChange> changes)
    {
        var bytes = 0L;
        for (var at = 0; at < changes.Count; at++)
        {
            var change = changes[at];
            bytes += OverheadPerChange + (2 * change.Key.Length)
                + Responses.Size(change.Entry) + Responses.Size(change.Previous);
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
                var neededBytes = await SendWithinBudgetAsync(range, cancellation);
                _batchReservation = await stream.Room.TakeAsync(Math.Max(neededBytes, PageBytes), cancellation);
            }
        }
        finally
        {
            ReleaseBatchReservation();
            _largeReservation?.Dispose();
        }
    }

    /// <returns>The size of the batch that did not fit the memory budget.</returns>
    private async Task<long> SendWithinBudgetAsync(KeyRange range, CancellationToken cancellation)
    {
        var options = new WatchOptions
        {
            FromRevision = _sentRevision + 1,
            WantsPrevious = request.PrevKv,
            ProgressInterval = ProgressInterval,
            Progress = _progress,
            BeginsLocally = BeginsLocally,
        };
        var (response, bytes, partialRevision) = (new WatchResponse(), 0L, 0L);
        await foreach (var batch in backend.Client.WatchBatchesAsync(range, options, cancellation))
        {
            if (_largeReservation is null && SizeOf(batch.Changes) is var size && !TryReserveBatch(size))
            {
                return size;
            }

            if (batch.Changes is [.., var newest] && newest.Revision > batch.Revision)
            {
                partialRevision = newest.Revision;
                _largeReservation ??= await stream.EnterLargeAsync(cancellation);
                ReleaseBatchReservation();
            }

            bytes += AddEvents(batch.Changes, response);
            var memory = bytes + ((long)response.Events.Count * OverheadPerChange);

            // Clients resume after the last event's revision, so a revision is sent completely or not at all. Even one
            // with only filtered events keeps its reservation, or a later page that does not fit would restart it.
            if (partialRevision > batch.Revision)
            {
                if (bytes > LargeResponses.MaxBytes || memory > backend.MaxResponseBytes)
                {
                    throw new RevisionTooLargeException(partialRevision);
                }

                // The many small events of a bulk delete take far more memory than their keys.
                if (memory > LargeResponses.MaxBytes)
                {
                    await _largeReservation!.GrowAsync(memory, cancellation);
                }

                continue;
            }

            if (response.Events.Count > 0)
            {
                _largeReservation?.ShrinkTo(memory);
                (response.Header, response.WatchId) = (backend.Header(batch.Revision), id);
                await stream.WriteAsync(request.Fragment && bytes > FragmentBytes ? Fragments(response) : [response]);
                (response, bytes, _respondedAt) = (new WatchResponse(), 0, Stopwatch.GetTimestamp());
            }

            _largeReservation?.Dispose();
            _largeReservation = null;
            await AdvanceAsync(batch.Revision);
            if (batch.Changes.Count > 0)
            {
                ReleaseBatchReservation();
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

    private bool TryReserveBatch(long bytes)
    {
        if (!WatchStreamBudget.IsCounted(bytes) || bytes <= _batchReservation?.Bytes)
        {
            return true;
        }

        ReleaseBatchReservation();
        return (_batchReservation = stream.Room.TryTake(bytes)) is not null;
    }

    private void ReleaseBatchReservation()
    {
        _batchReservation?.Dispose();
        _batchReservation = null;
    }

    /// <summary>Cancels the watch as compacted, which makes clients reload their range.</summary>
    private ValueTask CancelAsCompactedAsync(long oldest, string reason = "") => stream.WriteAsync(new WatchResponse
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
        if (!isDue && revision < Volatile.Read(ref _requestedProgressRevision))
        {
            return default;
        }

        if (revision >= Volatile.Read(ref _requestedProgressRevision))
        {
            Volatile.Write(ref _requestedProgressRevision, long.MaxValue);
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

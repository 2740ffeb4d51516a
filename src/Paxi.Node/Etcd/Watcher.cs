using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>One watch of a stream, on one of the node's client, which reads the changes once for all that keep up.</summary>
/// <param name="from">The first revision that it tells of.</param>
internal sealed class Watcher(
    Backend backend, WatchStream stream, WatchCreateRequest request, long id, long from, CancellationToken end)
{
    /// <summary>As in etcd.</summary>
    private const int FragmentBytes = 3 << 19;

    /// <summary>So many <see cref="Beat"/>s without an event bring a response with the revision, where that was asked for.</summary>
    private const int QuietBeats = 5;

    /// <summary>How often it learns how far the store has come without a change in its range.</summary>
    private static readonly TimeSpan Beat = TimeSpan.FromSeconds(1);

    private readonly bool _wantsPuts = !request.Filters.Contains(WatchCreateRequest.Types.Filter.NoPut);
    private readonly bool _wantsDeletes = !request.Filters.Contains(WatchCreateRequest.Types.Filter.NoDelete);
    private readonly TaskCompletionSource _cancelled = new();
    private long _told = from - 1;
    private long _owed = long.MaxValue;
    private int _quiet;

    /// <summary>Held while it puts a revision together that is larger than a page.</summary>
    private IDisposable? _place;

    public long Id => id;

    /// <summary>Whether it has told all up to that revision, and begins no later than behind it.</summary>
    public bool IsAt(long revision) => from - 1 <= revision && revision <= Volatile.Read(ref _told);

    /// <summary>It tells its revision when it has come to that one.</summary>
    public void OweProgress(long revision) => Interlocked.CompareExchange(ref _owed, Math.Max(revision, from - 1), long.MaxValue);

    public void Cancel() => _cancelled.TrySetResult();

    /// <summary>Returns when it is cancelled, or has told that its revision is compacted.</summary>
    public async Task RunAsync(KeyRange range)
    {
        using var own = CancellationTokenSource.CreateLinkedTokenSource(end);
        var telling = TellAsync(range, own.Token);
        await Task.WhenAny(telling, _cancelled.Task);
        await own.CancelAsync();
        try
        {
            await telling;
        }
        catch (OperationCanceledException) when (_cancelled.Task.IsCompleted)
        {
            // The stream tells that.
        }
        catch (PaxiException fault) when (fault.Reply.Store is StoreRefusal { Fault: StoreFault.Compacted } refusal)
        {
            var (header, oldest) = (backend.Header(0), refusal.OldestRevision);
            await stream.WriteAsync(new WatchResponse { Header = header, WatchId = id, Canceled = true, CompactRevision = oldest });
        }
        finally
        {
            _place?.Dispose();
        }
    }

    private async Task TellAsync(KeyRange range, CancellationToken cancellation)
    {
        var options = new WatchOptions { FromRevision = from, WantsPrevious = request.PrevKv, ProgressInterval = Beat };
        var (response, bytes) = (new WatchResponse(), 0L);
        await foreach (var batch in backend.Client.WatchBatchesAsync(range, options, cancellation))
        {
            if (batch.Changes is [.., var newest] && newest.Revision > batch.Revision)
            {
                _place ??= await stream.EnterLargeAsync(cancellation);
            }

            foreach (var change in batch.Changes)
            {
                if (change.Entry is null ? _wantsDeletes : _wantsPuts)
                {
                    response.Events.Add(Responses.Of(change));
                    bytes += change.Key.Length + Responses.Size(change.Entry) + Responses.Size(change.Previous);
                }
            }

            // After a break clients go on behind the last event's revision, so that is sent when it is whole.
            var last = response.Events.Count > 0 ? response.Events[^1].Kv.ModRevision : 0;
            if (last > batch.Revision && bytes <= LargeResponses.MaxBytes)
            {
                continue;
            }

            if (last > 0)
            {
                (response.Header, response.WatchId, _quiet) = (backend.Header(Math.Max(last, batch.Revision)), id, 0);
                await stream.WriteAsync(request.Fragment && bytes > FragmentBytes ? Fragments(response) : [response]);
                (response, bytes) = (new WatchResponse(), 0);
            }

            _place?.Dispose();
            _place = null;
            await AdvanceAsync(batch.Revision, isQuiet: batch.Changes.Count == 0);
        }
    }

    private ValueTask AdvanceAsync(long revision, bool isQuiet)
    {
        if (revision < _told)
        {
            return default;
        }

        Volatile.Write(ref _told, revision);
        var isDue = request.ProgressNotify && isQuiet && ++_quiet >= QuietBeats;
        if (!isDue && revision < Volatile.Read(ref _owed))
        {
            return default;
        }

        if (revision >= Volatile.Read(ref _owed))
        {
            Volatile.Write(ref _owed, long.MaxValue);
        }

        _quiet = 0;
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
}

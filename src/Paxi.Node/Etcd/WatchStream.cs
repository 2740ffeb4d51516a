using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using Google.Protobuf;
using Grpc.Core;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

// Progress notifications are sent after about 5 s without an event, and never ahead of events.
//
// Without a quorum, a watch with a start revision receives the past events that the replica has. A watch without one
// waits. A node accepts 100,000 watchers.

/// <summary>
/// One call of etcd's Watch method, with its watchers. Requests are answered in order, which is how clients match the
/// responses. Events are not queued: while the client does not read, its watchers pause at their revisions.
/// </summary>
internal sealed class WatchStream(
    Backend backend, WatchService service, IServerStreamWriter<WatchResponse> responses, ServerCallContext call,
    CancellationToken cancellation) : IDisposable
{
    /// <summary>The watch ID of a response that concerns no watcher, or all of them.</summary>
    private const long NoId = -1;

    private static readonly ByteString FirstKey = ByteString.CopyFrom(0);

    /// <summary>A stream that is not read for this long is reset, if other watchers wait for its memory.</summary>
    private static readonly TimeSpan SendTimeout = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<long, (Watcher Watcher, Task Running)> _watchers = new(concurrencyLevel: 1, capacity: 1);
    private readonly CancellationTokenSource _end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
    private readonly SemaphoreSlim _writing = new(1, 1);
    private readonly RevisionReader _revisions = new(backend, call);
    private ExceptionDispatchInfo? _fault;
    private long _nextId;

    /// <summary>The highest revision that has been sent in a response.</summary>
    private long _highestSentRevision;

    public WatchStreamBudget Room { get; } = new(service.Room);

    public async Task ServeAsync(IAsyncStreamReader<WatchRequest> requests)
    {
        try
        {
            while (await requests.MoveNext(_end.Token))
            {
                await (requests.Current.RequestCase switch
                {
                    WatchRequest.RequestOneofCase.Create => CreateAsync(requests.Current.Create),
                    WatchRequest.RequestOneofCase.Cancel => CancelAsync(requests.Current.Cancel.WatchId),
                    WatchRequest.RequestOneofCase.Progress => SendProgressAsync(),
                    _ => Task.CompletedTask,
                });
            }

            // A client that has closed its request stream still receives events.
            await Task.Delay(Timeout.Infinite, _end.Token);
        }
        catch (OperationCanceledException) when (_fault is not null)
        {
            _fault.Throw();
        }
        finally
        {
            await _end.CancelAsync();
            await Task.WhenAll(_watchers.Values.Select(static watcher => watcher.Running));
        }
    }

    /// <summary>Sends the parts in order, with no response of another watcher between them.</summary>
    public async ValueTask WriteAsync(params WatchResponse[] parts)
    {
        await _writing.WaitAsync(_end.Token);
        try
        {
            _highestSentRevision = Math.Max(_highestSentRevision, parts[0].Header.Revision);
            foreach (var part in parts)
            {
                await SendAsync(part);
            }
        }
        finally
        {
            _writing.Release();
        }
    }

    /// <inheritdoc cref="LargeResponses.EnterAsync"/>
    public Task<LargeResponses.Reservation> EnterLargeAsync(CancellationToken end) =>
        backend.Large.EnterAsync(call, end);

    public void Dispose()
    {
        _end.Dispose();
        _writing.Dispose();
        Room.Dispose();
    }

    private async ValueTask SendAsync(WatchResponse response)
    {
        var sending = responses.WriteAsync(response, cancellation);
        while (!sending.IsCompleted)
        {
            await sending.WaitAsync(SendTimeout, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!sending.IsCompleted && Room.IsInTheWay)
            {
                LargeResponses.Reset(call);
                break;
            }
        }

        await sending;
    }

    private async Task CreateAsync(WatchCreateRequest request)
    {
        var range = Requests.Range(request.Key.IsEmpty ? FirstKey : request.Key, request.RangeEnd);
        var (revision, isLocal) = request.StartRevision == 0
            ? (await _revisions.ReadLinearizableAsync(_end.Token), false)
            : await _revisions.ReadAsync(_end.Token);
        var response = new WatchResponse { Header = backend.Header(revision), Created = true };
        var refusal = service.WhyDenied(range, call) is { } denied ? denied
            : request.StartRevision < 0 ? Errors.Compacted.Status.Detail
            : request.RangeEnd.Span is not ([] or [0])
                && request.Key.Span.SequenceCompareTo(request.RangeEnd.Span) >= 0
                ? "mvcc: watcher range is empty"
            : request.WatchId != 0 && _watchers.ContainsKey(request.WatchId) ? "mvcc: duplicate watch ID provided on the WatchStream"
            : !service.TryEnter() ? $"paxi: a node has at most {WatchService.MaxWatchers} watchers"
            : null;
        if (refusal is not null)
        {
            (response.WatchId, response.Canceled, response.CancelReason) = (NoId, true, refusal);
            await WriteAsync(response);
            return;
        }

        response.WatchId = request.WatchId != 0 ? request.WatchId : NextId();
        var from = request.StartRevision > 0 ? request.StartRevision : revision + 1;
        var watcher = new Watcher(backend, this, request, response.WatchId, from, _end.Token)
        {
            BeginsLocally = isLocal,
        };
        var created = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _watchers[watcher.Id] = (watcher, RunAsync(watcher, range, created.Task));
        try
        {
            await WriteAsync(response);
        }
        finally
        {
            created.SetResult();
        }
    }

    private long NextId()
    {
        while (_watchers.ContainsKey(_nextId))
        {
            _nextId++;
        }

        return _nextId++;
    }

    private async Task RunAsync(Watcher watcher, KeyRange range, Task created)
    {
        try
        {
            await created;
            await watcher.RunAsync(range);
        }
        catch (Exception fault)
        {
            // A failed watcher ends the stream. The client then resumes all its watches from their last revisions.
            if (!_end.IsCancellationRequested)
            {
                _fault = ExceptionDispatchInfo.Capture(fault);
                await _end.CancelAsync();
            }
        }
        finally
        {
            service.Leave();
            _watchers.TryRemove(watcher.Id, out _);
        }
    }

    private async Task CancelAsync(long id)
    {
        if (_watchers.TryGetValue(id, out var found))
        {
            found.Watcher.Cancel();
            await found.Running;
            var revision = Math.Max((await _revisions.ReadAsync(_end.Token)).Revision, _highestSentRevision);
            await WriteAsync(new WatchResponse { Header = backend.Header(revision), WatchId = id, Canceled = true });
        }
    }

    /// <summary>
    /// Answers a progress request. Clients resume from the reported revision, so it must be neither ahead of nor behind
    /// any watcher. If no revision fits all watchers, each responds separately once it has caught up.
    /// </summary>
    private async Task SendProgressAsync()
    {
        var (revision, _) = await _revisions.ReadAsync(_end.Token);
        await _writing.WaitAsync(_end.Token);
        try
        {
            revision = Math.Max(revision, _highestSentRevision);
            if (_watchers.Values.All(found => found.Watcher.IsAt(revision)))
            {
                await SendAsync(new WatchResponse { Header = backend.Header(revision), WatchId = NoId });
                return;
            }

            foreach (var (watcher, _) in _watchers.Values)
            {
                watcher.RequestProgress(revision);
            }
        }
        finally
        {
            _writing.Release();
        }
    }
}

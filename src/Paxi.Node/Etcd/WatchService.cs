using System.Threading.RateLimiting;
using Grpc.Core;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>etcd's Watch service. It holds the limits that all watch streams of this node share.</summary>
internal sealed class WatchService(Backend backend, CallGuard guard) : Watch.WatchBase
{
    /// <summary>The limit for all streams of this node together.</summary>
    public const int MaxWatchers = 100_000;

    private int _watchers;

    /// <summary>The node's memory budget for events that wait to be sent.</summary>
    public ConcurrencyLimiter Room => backend.Memory.Events.Units;

    public override Task Watch(
        IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchResponse> responseStream,
        ServerCallContext context) =>
        backend.HoldAsync(context, async cancellation =>
        {
            using var stream = new WatchStream(backend, this, responseStream, context, cancellation);
            await stream.ServeAsync(requestStream);
        });

    /// <summary>The reason that etcd gives for a range that the caller may not watch; null if it may.</summary>
    public string? WhyDenied(Actors.Store.KeyRange range, ServerCallContext call) =>
        guard.Refusal(EtcdCall.Of(call), new Actors.Store.Scan(range)) is { Status: var status }
            ? $"rpc error: code = {status.StatusCode} desc = {status.Detail}"
            : null;

    /// <summary>Counts a watcher, unless there are too many.</summary>
    public bool TryEnter()
    {
        if (Interlocked.Increment(ref _watchers) <= MaxWatchers)
        {
            return true;
        }

        Leave();
        return false;
    }

    public void Leave() => Interlocked.Decrement(ref _watchers);
}

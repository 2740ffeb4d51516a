using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Client.WatchesAndLeases;
using Paxi.Node.Http;

namespace Paxi.Node.HttpApi;

/// <summary>Serves a watch until its reader leaves, the replica stops, or the replica loses the cluster.</summary>
internal sealed class WatchRoute(
    StoreClient store, bool hasTotalOrder, Func<ulong> clusterId, CancellationToken stopping)
{
    public const string Header = "Last-Event-ID";

    /// <summary>The client would retry forever, although the reader may be able to reach a better replica.</summary>
    private static readonly TimeSpan SilenceTimeout = TimeSpan.FromSeconds(10);

    private readonly NameBudget _names = new(256 << 20);

    public async Task HandleAsync(ApiRequest request)
    {
        var range = request.Flag("prefix") ? KeyRange.Prefix(request.Prefix()) : KeyRange.Of(request.Key());
        request.Authorize(new Scan(range));
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(request.Aborted, stopping);
        var events = new EventStream(request.Context.Response, () => store.Now, ended.Token);
        var watch = new StreamedWatch(store, range, events, hasTotalOrder, clusterId(), _names);
        await using var timer = store.Time.CreateTimer(EndIfSilent, null, SilenceTimeout, SilenceTimeout / 5);
        try
        {
            await watch.RunAsync(request.Header(Header), request.Flag("state"), ended.Token);
        }
        catch (PaxiException fault)
        {
            await events.FailAsync(Problem.Of(fault.Reply, isRead: true));
        }
        catch (OperationCanceledException) when (!request.Aborted.IsCancellationRequested)
        {
            await events.FailAsync(Problem.Of(StatusCodes.Status503ServiceUnavailable, stopping.IsCancellationRequested
                ? ApiException.Stopping
                : $"the watch has made no progress for {SilenceTimeout.TotalSeconds} s; use another replica"));
        }

        void EndIfSilent(object? state)
        {
            // A replica that is cut off still answers the watches of the keys on which it alone votes.
            var answeredAt = Math.Min(store.WatchAnsweredAt, watch.Progress.FailedAt);
            if (store.Now - Math.Max(answeredAt, events.ChangedAt) >= SilenceTimeout.Ticks)
            {
                ended.Cancel();
            }
        }
    }
}

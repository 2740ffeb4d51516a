using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.VersionedApi;

/// <summary>Serves a watch until its reader leaves, the replica stops, or the replica loses the cluster.</summary>
internal sealed class WatchRoute(
    StoreClient store, bool hasTotalOrder, Func<ulong> clusterId, CancellationToken stopping)
{
    public const string Header = EventStream.LastIdHeader;

    /// <summary>Ends a silent watch, so its reader can try another replica. The client would retry forever.</summary>
    private static readonly TimeSpan SilenceTimeout = TimeSpan.FromSeconds(10);

    public async Task HandleAsync(ApiRequest request)
    {
        var range = request.Flag("prefix") ? KeyRange.Prefix(request.Prefix()) : KeyRange.Of(request.Key());
        request.Authorize(new Scan(range));
        if (HttpMethods.IsHead(request.Context.Request.Method))
        {
            request.Context.Response.ContentType = "text/event-stream";
            return;
        }

        using var ended = CancellationTokenSource.CreateLinkedTokenSource(request.Aborted, stopping);
        var (connection, wantsState) = (ConnectionMemory.Of(request.Context), request.Flag("state"));
        using var memory = connection is null ? null : new EventMemory(connection);
        var events = new EventStream(request.Context.Response, () => store.Now, ended.Token) { Memory = memory };
        var names = connection?.Node.Names.ShareOf(connection.User);
        var watch = new StreamedWatch(store, range, events, hasTotalOrder, clusterId(), names);
        await using var timer = store.Time.CreateTimer(EndIfSilent, null, SilenceTimeout, SilenceTimeout / 5);
        try
        {
            connection?.BeginWait(WaitKind.Watch);
            while (true)
            {
                await RunWhileRoomAsync();

                // The watch has dropped a batch for lack of memory. If it will read that data again, it first waits for
                // room. Any other watch continues with a reset.
                if (hasTotalOrder || wantsState)
                {
                    await memory!.WaitAsync(ended.Token);
                }
            }
        }
        catch (OverloadedException fault)
        {
            await events.FailAsync(Problem.Of(fault));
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

        async Task RunWhileRoomAsync()
        {
            try
            {
                await watch.RunAsync(events.LastId, wantsState, ended.Token);
            }
            catch (OverloadedException)
            {
                // The watch has dropped its changes, and will continue as if its reader had reconnected.
                await events.FlushAsync();
            }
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

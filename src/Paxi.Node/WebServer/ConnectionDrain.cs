using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace Paxi.Node.WebServer;

/// <summary>
/// Keeps HTTP/1.1 connections open for a short time after the server has stopped listening. Kestrel would close a
/// connection between two requests, and a client that had just sent the next one could not know its outcome. Instead,
/// a busy client gets one more response, with <c>Connection: close</c>.
/// </summary>
/// <param name="delay">How long an idle connection stays open.</param>
internal sealed class ConnectionDrain(TimeSpan delay)
{
    public static readonly TimeSpan DefaultDelay = TimeSpan.FromMilliseconds(100);

    private volatile bool _isDraining;

    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        using var closing = new CancellationTokenSource();
        var server = connection.Features.Get<IConnectionLifetimeNotificationFeature>()!;
        await using var registration = server.ConnectionClosedRequested.Register(() =>
        {
            _isDraining = true;
            closing.CancelAfter(delay);
        });
        connection.Features.Set<IConnectionLifetimeNotificationFeature>(new DelayedClose(closing));
        await next(connection);
    }

    /// <summary>Decides when the response starts, because the server may begin to stop during the request.</summary>
    public void CloseIfDraining(HttpResponse response) => response.OnStarting(() =>
    {
        if (_isDraining)
        {
            response.Headers.Connection = "close";
        }

        return Task.CompletedTask;
    });

    private sealed class DelayedClose(CancellationTokenSource closing) : IConnectionLifetimeNotificationFeature
    {
        public CancellationToken ConnectionClosedRequested { get; set; } = closing.Token;

        public void RequestClose() => closing.Cancel();
    }
}

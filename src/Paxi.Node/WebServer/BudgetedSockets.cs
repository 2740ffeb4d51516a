using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.WebServer;

/// <summary>
/// Kestrel's socket transport, limited by the <see cref="ConnectionBudget"/>. It closes an excess connection before it
/// accepts the next one. Middleware would be too late, because Kestrel accepts a burst without waiting for it.
/// </summary>
internal sealed class BudgetedSockets(SocketTransportFactory sockets, RestSecurity security)
    : IConnectionListenerFactory
{
    /// <summary>Call it before Kestrel adds its own transport.</summary>
    public static void Add(IServiceCollection services, RestSecurity security) =>
        services.AddSingleton<IConnectionListenerFactory>(provider =>
            new BudgetedSockets(ActivatorUtilities.CreateInstance<SocketTransportFactory>(provider), security));

    public async ValueTask<IConnectionListener> BindAsync(
        EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(await sockets.BindAsync(endpoint, cancellationToken), security.Budget.NewPort(), security.Refused);

    private sealed class Listener(IConnectionListener inner, ConnectionBudget.Port port, Refused refused)
        : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await inner.AcceptAsync(cancellationToken) is { } connection)
            {
                if (port.TryTake() is { } slot)
                {
                    connection.ConnectionClosed.Register(slot.Dispose);
                    return connection;
                }

                var peer = ConnectionGuard.Name((connection.RemoteEndPoint as IPEndPoint)?.Address);
                refused.Report(peer, port.Refusal, "limit");
                connection.Abort();
                await connection.DisposeAsync();
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) =>
            inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}

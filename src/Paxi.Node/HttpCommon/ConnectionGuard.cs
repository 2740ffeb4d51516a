using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;

namespace Paxi.Node.HttpCommon;

/// <summary>Limits how many connections of an HTTP port are unauthenticated, and for how long.</summary>
/// <param name="expectsIdle">
/// Whether valid clients keep connections on which they have not authenticated, as those of gRPC do. Such a connection
/// has no timeout. Above the limit it is closed gracefully (GOAWAY), so that no call fails.
/// </param>
internal sealed class ConnectionGuard(RestLimits limits, Refused refused, bool expectsIdle)
{
    private readonly ConnectionLimit _limit = new(limits.MaxUnauthenticated, limits.MaxUnauthenticated);

    /// <summary>Limits the evicted connections, which a client can keep open with a call that does not end.</summary>
    private readonly ConnectionLimit _closing = new(limits.MaxUnauthenticated, limits.MaxUnauthenticated);

    /// <summary>The name of a peer in the log.</summary>
    public static string Name(IPAddress? address) =>
        (address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address)?.ToString() ?? "?";

    /// <summary>Wraps the lifetime of a connection, including its handshake.</summary>
    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var address = (connection.RemoteEndPoint as IPEndPoint)?.Address;
        using var peer = new Peer(connection);
        peer.CountIn(_limit.Take(address ?? IPAddress.None, Evict));
        connection.Features.Set(peer);
        await using var timer = expectsIdle
            ? null
            : limits.Time.CreateTimer(_ => Expire(), null, limits.Timeout, Timeout.InfiniteTimeSpan);
        await next(connection);

        void Expire()
        {
            if (peer.Release())
            {
                Report($"its connection was not authenticated within {limits.Timeout.TotalSeconds:0} s");
                connection.Abort();
            }
        }

        void Evict()
        {
            Report($"more than {limits.MaxUnauthenticated} connections are not authenticated, and this address has "
                + "the most of them");
            if (expectsIdle)
            {
                peer.CountIn(_closing.Take(address ?? IPAddress.None, connection.Abort));
                peer.RequestClose();
            }
            else
            {
                connection.Abort();
            }
        }

        void Report(string reason) => refused.Report(Name(address), reason, "limit");
    }

    /// <summary>The authentication state of one connection. Its requests find it among their features.</summary>
    internal sealed class Peer(ConnectionContext connection) : IDisposable
    {
        private readonly Lock _lock = new();
        private readonly IConnectionLifetimeNotificationFeature? _lifetime =
            connection.Features.Get<IConnectionLifetimeNotificationFeature>();

        /// <summary>Null once the connection was admitted or has ended.</summary>
        private volatile List<ConnectionLimit.Slot>? _slots = [];
        private (Credential Credential, IDisposable Admission)? _last;
        private HashSet<string>? _names;
        private bool _hasEnded;
        private int _calls;

        public ConnectionContext Connection => connection;

        /// <summary>False once the connection was admitted or has ended.</summary>
        public bool IsPending => _slots is not null;

        /// <summary>The client's certificate, or no credential.</summary>
        public Credential Certificate => new(null,
            _names ??= Credential.Of(null, connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate).Names);

        /// <summary>Counts a call until it ends, and returns the number of such calls.</summary>
        public int CountCall(HttpResponse response)
        {
            response.OnCompleted(() => Task.FromResult(Interlocked.Decrement(ref _calls)));
            return Interlocked.Increment(ref _calls);
        }

        /// <summary>
        /// Marks the connection as authenticated. It is closed when its latest credential is revoked, but gracefully,
        /// because it may carry the calls of other users.
        /// </summary>
        public void Admit(AccessControl access, Credential credential, Caller caller)
        {
            lock (_lock)
            {
                if (!_hasEnded && _last?.Credential != credential)
                {
                    Release();
                    _last?.Admission.Dispose();
                    _last = (credential, access.Track(credential, caller, needsExactRules: false, RequestClose));
                }
            }
        }

        /// <summary>Holds the slot while the connection is unauthenticated.</summary>
        public void CountIn(ConnectionLimit.Slot slot)
        {
            lock (_lock)
            {
                if (_slots is { } slots)
                {
                    slots.Add(slot);
                    return;
                }
            }

            slot.Release();
        }

        /// <summary>Returns false if the connection no longer counted towards a limit.</summary>
        public bool Release()
        {
            lock (_lock)
            {
                (var slots, _slots) = (_slots, null);
                return slots?.RemoveAll(static slot => slot.Release()) > 0;
            }
        }

        public void RequestClose() => _lifetime?.RequestClose();

        public void Dispose()
        {
            lock (_lock)
            {
                _hasEnded = true;
                Release();
                _last?.Admission.Dispose();
            }
        }
    }
}

/// <param name="MaxUnauthenticated">The number of connections that may be unauthenticated at the same time.</param>
/// <param name="Timeout">
/// The timeout of the TLS handshake, and from the start of a connection until it is authenticated.
/// </param>
internal sealed record RestLimits(int MaxUnauthenticated, TimeSpan Timeout, TimeProvider Time)
{
    public static RestLimits Default { get; } = new(1024, TimeSpan.FromSeconds(10), TimeProvider.System);
}

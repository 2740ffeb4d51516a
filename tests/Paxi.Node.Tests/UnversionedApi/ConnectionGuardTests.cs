using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Paxi.Actors.Security;
using Paxi.Node.HttpCommon;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

public sealed class ConnectionGuardTests
{
    [Fact]
    public async Task The_addresses_of_one_IPv6_network_count_as_one_source()
    {
        var limits = RestLimits.Default with { MaxUnauthenticated = 2, Timeout = Timeout.InfiniteTimeSpan };
        var guard = new ConnectionGuard(limits, new Refused("REST", static _ => { }), expectsIdle: false);
        var end = new TaskCompletionSource();
        Connection[] connections = [new("fd00:1::1"), new("fd00:2::1"), new("fd00:2::2")];
        Task[] served = [.. connections.Select(connection => guard.ServeAsync(connection, _ => end.Task))];
        end.SetResult();
        await Task.WhenAll(served);
        Assert.Equal([false, true, false], connections.Select(static connection => connection.IsAborted));
    }

    [Fact]
    public async Task An_idle_gRPC_connection_is_asked_to_close_and_is_aborted_only_if_too_many_refuse()
    {
        var limits = RestLimits.Default with { MaxUnauthenticated = 1 };
        var guard = new ConnectionGuard(limits, new Refused("etcd", static _ => { }), expectsIdle: true);
        var end = new TaskCompletionSource();
        Connection[] connections = [new("::1"), new("::1"), new("::1")];
        Task[] served = [.. connections.Select(connection => guard.ServeAsync(connection, _ => end.Task))];
        end.SetResult();
        await Task.WhenAll(served);
        Assert.Equal(
            [(true, true), (true, false), (false, false)],
            connections.Select(static one => (one.ConnectionClosedRequested.IsCancellationRequested, one.IsAborted)));
    }

    /// <summary>Has an address, but no socket.</summary>
    private sealed class Connection : DefaultConnectionContext, IConnectionLifetimeNotificationFeature
    {
        public Connection(string address)
        {
            RemoteEndPoint = new IPEndPoint(IPAddress.Parse(address), 1);
            Features.Set<IConnectionLifetimeNotificationFeature>(this);
        }

        public CancellationToken ConnectionClosedRequested { get; set; }

        public bool IsAborted { get; private set; }

        public void RequestClose() => ConnectionClosedRequested = new CancellationToken(canceled: true);

        public override void Abort(ConnectionAbortedException abortReason) => IsAborted = true;
    }
}

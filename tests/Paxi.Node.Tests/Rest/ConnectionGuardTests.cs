using System.Net;
using Microsoft.AspNetCore.Connections;
using Paxi.Actors.Security;
using Paxi.Node.Rest;
using Xunit;

namespace Paxi.Node.Tests.Rest;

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

    /// <summary>Has an address, but no socket.</summary>
    private sealed class Connection : DefaultConnectionContext
    {
        public Connection(string address) => RemoteEndPoint = new IPEndPoint(IPAddress.Parse(address), 1);

        public bool IsAborted { get; private set; }

        public override void Abort(ConnectionAbortedException abortReason) => IsAborted = true;
    }
}

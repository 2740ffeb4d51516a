using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Paxi.Bench.MultiRegion;
using Paxi.Bench.Versus;
using Paxi.Node.Configuration;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Bench.Tests.MultiRegion;

[Trait("Category", "processes")]
public sealed class RegionNetworkTests
{
    [LinuxFact]
    public async Task Both_directions_are_delayed_by_the_region_of_the_calling_process()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var (port, regions) = (FreePorts.Take(1)[0], Regions.Parse("C,V"));
        using var network = new RegionNetwork(regions);
        using var server = new TcpListener(IPAddress.Loopback, network.Expose(port, zone: 2));
        server.Start();
        network.Place(Environment.ProcessId, zone: 1);
        using var caller = new TcpClient();
        await caller.ConnectAsync(IPAddress.Loopback, port, deadline.Token);
        using var accepted = await server.AcceptTcpClientAsync(deadline.Token);

        // The first exchange includes the search for the caller.
        await TransferAsync(caller, accepted, deadline.Token);
        var there = await TransferAsync(caller, accepted, deadline.Token);
        var back = await TransferAsync(accepted, caller, deadline.Token);

        // The proxy never sends early, so these bounds hold on a machine of any speed.
        Assert.All([there, back], time => Assert.InRange(time, regions.RoundTrip(1, 2) / 2, TimeSpan.MaxValue));
    }

    [Fact]
    public async Task Everything_that_was_sent_before_a_close_arrives_in_order()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var ports = FreePorts.Take(2);
        using var server = new TcpListener(IPAddress.Loopback, ports[1]);
        server.Start();
        using var proxy = new DelayProxy(ports[0], ports[1], static _ => TimeSpan.FromMilliseconds(50));
        var sent = new byte[12 << 20];
        new Random(1).NextBytes(sent);
        using var caller = new TcpClient();
        await caller.ConnectAsync(IPAddress.Loopback, ports[0], deadline.Token);
        using var accepted = await server.AcceptTcpClientAsync(deadline.Token);
        using var received = new MemoryStream();

        var receiving = accepted.GetStream().CopyToAsync(received, deadline.Token);
        await caller.GetStream().WriteAsync(sent, deadline.Token);
        caller.Close();
        await receiving;

        Assert.True(sent.AsSpan().SequenceEqual(received.ToArray()));
    }

    [Fact]
    public async Task Nothing_of_an_unknown_caller_is_forwarded()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var ports = FreePorts.Take(2);
        using var server = new TcpListener(IPAddress.Loopback, ports[1]);
        server.Start();
        using var proxy = new DelayProxy(ports[0], ports[1], static _ => null);
        using var caller = new TcpClient();
        await caller.ConnectAsync(IPAddress.Loopback, ports[0], deadline.Token);
        await caller.GetStream().WriteAsync(new byte[1], deadline.Token);

        using var accepted = await server.AcceptTcpClientAsync(deadline.Token);

        Assert.Equal(0, await accepted.GetStream().ReadAsync(new byte[1], deadline.Token));
    }

    private static async Task<TimeSpan> TransferAsync(TcpClient from, TcpClient to, CancellationToken cancellation)
    {
        var began = Stopwatch.GetTimestamp();
        await from.GetStream().WriteAsync(new byte[1], cancellation);
        await to.GetStream().ReadExactlyAsync(new byte[1], cancellation);
        return Stopwatch.GetElapsedTime(began);
    }
}

using System.Net;
using System.Net.Sockets;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.TestKit.Tests;

/// <summary>Each pool stands for one process.</summary>
public sealed class PortPoolTests
{
    [Fact]
    public void Pools_that_start_at_the_same_block_share_no_port()
    {
        using var one = new PortPool(start: 0);
        using var other = new PortPool(start: 0);

        int[] ports = [.. one.Take(150), .. other.Take(150), .. one.Take(150), .. other.Take(150)];

        Assert.Distinct(ports);
    }

    [Fact]
    public void A_port_in_use_is_skipped()
    {
        using var pool = new PortPool(start: 0);
        var used = pool.Take(1)[0];
        using var listener = new TcpListener(IPAddress.Loopback, used);
        listener.Start();

        // These are more than a pool holds, so it returns to its first port.
        var ports = Enumerable.Range(0, 51).SelectMany(_ => pool.Take(100)).ToList();

        Assert.DoesNotContain(used, ports);
        Assert.True(ports.Distinct().Count() < ports.Count);
    }
}

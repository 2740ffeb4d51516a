using System.Net;
using Paxi.Actors.Remoting;
using Xunit;

namespace Paxi.Actors.Tests.Security;

/// <summary>What somebody costs who is not authenticated.</summary>
[Trait("Category", "medium")]
public sealed class StrangerTests
{
    private const string Rules = "paxi.access.users.a { token = right, may = [read] }";

    [Theory]
    [InlineData(false, new byte[0])]
    [InlineData(false, new byte[] { 100, 0, 0, 0, 1 })]
    [InlineData(true, new byte[] { 0x16, 3, 1, 1, 0, 1 })]
    public async Task An_unfinished_handshake_times_out(bool hasTls, byte[] beginning)
    {
        using var authority = new TestAuthority();
        await using var node = new SecureNode(hasTls ? authority.Issue("a") : null, "akka.remote.dot-netty.tcp.connection-timeout = 200ms");
        using var stranger = await RawPeer.DialAsync(node.Ports[0]);
        await stranger.Stream.WriteAsync(beginning);
        Assert.Null(await stranger.ReadAsync());
        await node.SaysAsync("no handshake within 0.2 s");
    }

    [Fact]
    public async Task Idle_unauthenticated_connections_are_evicted_oldest_first_and_block_no_peer()
    {
        await using var node = new SecureNode(null, "akka.remote.dot-netty.tcp.connection-timeout = 10m");
        var strangers = new List<RawPeer>();
        while (strangers.Count < InboundAuthenticator.MaxUnauthenticatedPerAddress + 10)
        {
            strangers.Add(await RawPeer.DialAsync(node.Ports[0]));
        }

        Assert.All(await Task.WhenAll(strangers.Take(10).Select(static stranger => stranger.ReadAsync())), Assert.Null);
        using var peer = await RawPeer.DialAsync(node.Ports[0]);
        Assert.NotNull(await peer.GreetAsync());
        await node.SaysAsync("too many unauthenticated connections");
        strangers.ForEach(static stranger => stranger.Dispose());
    }

    [Fact]
    public void At_the_limit_the_source_with_the_most_connections_loses_one()
    {
        var (places, ended) = (new ConnectionLimit(maxTotal: 4, maxPerSource: 3), new List<string>());
        foreach (var from in (string[])["10.0.0.1", "fd00::1", "fd00::2", "fd00::3", "fd00::4", "10.0.0.2", "10.0.0.3", "10.0.0.4"])
        {
            places.Take(IPAddress.Parse(from), () => ended.Add(from));
        }

        Assert.Equal(["fd00::1", "fd00::2", "fd00::3", "10.0.0.1"], ended);
        Assert.Equal(4, places.Count);
    }

    [Fact]
    public void Among_equal_sources_the_oldest_connection_is_evicted_and_a_released_one_never()
    {
        var (limit, evicted) = (new ConnectionLimit(maxTotal: 2, maxPerSource: 2), new List<string>());
        using var released = Take("10.0.0.1");
        using var oldest = Take("10.0.0.2");
        Assert.True(released.Release());
        using var newer = Take("10.0.0.3");
        using var newest = Take("10.0.0.4");
        Assert.Equal(["10.0.0.2"], evicted);
        Assert.Equal((false, true, 2), (oldest.Release(), newer.IsHeld, limit.Count));

        ConnectionLimit.Slot Take(string from) => limit.Take(IPAddress.Parse(from), () => evicted.Add(from));
    }

    [Fact]
    public async Task A_first_frame_is_small()
    {
        await using var node = new SecureNode(null, "akka.remote.dot-netty.tcp.connection-timeout = 10m");
        using var stranger = await RawPeer.DialAsync(node.Ports[0]);
        await stranger.Stream.WriteAsync(BitConverter.GetBytes(InboundAuthenticator.MaxFrameBytes + 1));
        Assert.Null(await stranger.ReadAsync());
    }

    [Fact]
    public void A_length_alone_gets_no_room()
    {
        var reader = new FrameReader(4 << 20);
        var usual = reader.Room().Length;
        BitConverter.GetBytes(4 << 20).CopyTo(reader.Room());
        Assert.True(reader.TryTake(FrameReader.HeaderBytes));
        Assert.InRange(reader.Room().Length, 1, usual);
    }

    [Fact]
    public async Task A_caller_with_a_wrong_token_gets_the_reason_and_stays_unauthenticated()
    {
        await using var node = new SecureNode(null, Rules + "\nakka.remote.dot-netty.tcp.connection-timeout = 10m");
        using var stranger = await RawPeer.DialAsync(node.Ports[0]);
        Assert.Contains("the token matches no user", (await stranger.GreetAsync(token: "wrong"))!.Value.Cookie, StringComparison.Ordinal);
        for (var sent = 0; sent <= UnauthenticatedStream.MaxBytes; sent += 1000)
        {
            await stranger.SendAsync(AkkaInstruction.ToFrame(AkkaCommand.Heartbeat, new byte[1000]));
        }

        Assert.Null(await stranger.ReadAsync());
        await node.SaysAsync("bytes without authenticating");
    }
}

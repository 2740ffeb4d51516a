using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using Google.Protobuf;
using Paxi.Actors.Remoting;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Remoting;

/// <summary>The transport under Akka.Remote: between two systems of this process, and against peers that behave badly.</summary>
[Trait("Category", "medium")]
public sealed class SocketTransportTests() : Akka.TestKit.Xunit2.TestKit(Settings("Paxi.Actors.Remoting.SocketTransport, Paxi.Remoting"))
{
    private const string Stock = "Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote";
    private const int MaxFrame = 1 << 20;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    private static Config Settings(string transport, int port = 0) => ConfigurationFactory.ParseString($$"""
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = remote
          remote.retry-gate-closed-for = 50ms
          remote.dot-netty.tcp { transport-class = "{{transport}}", hostname = 127.0.0.1, port = {{port}}, maximum-frame-size = {{MaxFrame}}b }
        }
        """);

    /// <summary>Either side may be of Akka's own transport: on the wire they are the same.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Messages_go_both_ways_in_their_order(bool isOtherStock)
    {
        using var other = Other(Settings(isOtherStock ? Stock : typeof(SocketTransport).FullName + ", Paxi.Remoting"));
        other.System.ActorOf(Props.Create(static () => new Mirror()), "mirror");
        var mirror = Sys.ActorSelection(new RootActorPath(other.Address) / "user" / "mirror");
        for (var number = 0; number < 2000; number++)
        {
            mirror.Tell(number, TestActor);
        }

        for (var number = 0; number < 2000; number++)
        {
            Assert.Equal(number, ExpectMsg<int>(WaitTimeout));
        }

        var large = new string('x', MaxFrame - 1000);
        mirror.Tell(large, TestActor);
        Assert.Equal(large, ExpectMsg<string>(WaitTimeout));
    }

    [Fact]
    public void A_peer_that_comes_back_at_its_address_is_reached_again()
    {
        var first = Other(Settings(typeof(SocketTransport).FullName + ", Paxi.Remoting"));
        var port = first.Address.Port!.Value;
        using (first)
        {
            first.System.ActorOf(Props.Create(static () => new Mirror()), "mirror");
            Reach(first.Address);
        }

        // The port is free at once: the transport has closed what it opened.
        using var second = Other(Settings(typeof(SocketTransport).FullName + ", Paxi.Remoting", port));
        second.System.ActorOf(Props.Create(static () => new Mirror()), "mirror");
        Reach(second.Address);

        void Reach(Address address) => AwaitAssert(() =>
        {
            Sys.ActorSelection(new RootActorPath(address) / "user" / "mirror").Tell("hello", TestActor);
            ExpectMsg("hello", TimeSpan.FromSeconds(1));
        }, WaitTimeout);
    }

    /// <summary>Each in its own way no peer of Akka's protocol; the transport parts with them, and serves others.</summary>
    [Theory]
    [InlineData(new byte[] { 0xFF, 0xFF, 0xFF, 0xFF, 1, 2, 3 })]
    [InlineData(new byte[] { 3, 0, 0, 0, 0xFF, 0xFF, 0xFF })]
    [InlineData(new byte[] { 0x47, 0x45, 0x54, 0x20, 0x2F })]
    public async Task A_stranger_is_cut_off(byte[] bytes)
    {
        var address = ((ExtendedActorSystem)Sys).Provider.DefaultAddress;
        using var stranger = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await stranger.ConnectAsync(new IPEndPoint(IPAddress.Loopback, address.Port!.Value));
        await stranger.SendAsync(bytes);
        using var timeout = new CancellationTokenSource(WaitTimeout);
        try
        {
            while (await stranger.ReceiveAsync(new byte[1024], timeout.Token) > 0)
            {
            }
        }
        catch (SocketException)
        {
            // Cut off while its bytes were unread.
        }

        Messages_go_both_ways_in_their_order(isOtherStock: false);
    }

    [Fact]
    public async Task The_send_queue_for_a_peer_that_does_not_read_is_bounded()
    {
        using var listener = Listen();
        var transport = new SocketTransport(Sys, Sys.Settings.Config.GetConfig("akka.remote.dot-netty.tcp"));
        var (_, _) = await transport.Listen();
        var handle = await transport.Associate(new Address("tcp", "peer", "127.0.0.1", ((IPEndPoint)listener.LocalEndPoint!).Port));
        using var peer = await listener.AcceptAsync();
        var frame = ByteString.CopyFrom(new byte[64 << 10]);
        var taken = 0;
        while (handle.Write(frame))
        {
            taken++;
            Assert.InRange(taken, 0, 10_000);
        }

        // All of it comes when the peer reads, and then there is room again.
        await ReadAsync(peer, taken * (long)(frame.Length + FrameReader.HeaderBytes));
        Assert.True(handle.Write(frame));
        await ReadAsync(peer, frame.Length + FrameReader.HeaderBytes);
        await transport.Shutdown();
        Assert.False(handle.Write(frame));
        Assert.Equal(0, await peer.ReceiveAsync(new byte[1]));
    }

    [Fact]
    public async Task Disassociating_sends_the_queued_frames_before_it_closes_the_connection()
    {
        using var listener = Listen();
        var transport = new SocketTransport(Sys, Sys.Settings.Config.GetConfig("akka.remote.dot-netty.tcp"));
        await transport.Listen();
        var handle = await transport.Associate(new Address("tcp", "peer", "127.0.0.1", ((IPEndPoint)listener.LocalEndPoint!).Port));
        using var peer = await listener.AcceptAsync();
        var frame = ByteString.CopyFrom(new byte[MaxFrame]);
        for (var count = 0; count < 8; count++)
        {
            Assert.True(handle.Write(frame));
        }

        handle.Disassociate("the test ends it", Sys.Log);
        Assert.False(handle.Write(frame));
        await ReadAsync(peer, 8L * (MaxFrame + FrameReader.HeaderBytes));
        Assert.Equal(0, await peer.ReceiveAsync(new byte[1]));
        await transport.Shutdown();
    }

    /// <summary>
    /// A node that shuts down sends its last messages and closes, while others still write to it. Linux keeps received
    /// data readable after a reset.
    /// </summary>
    [LinuxFact]
    [Trait("Category", "processes")]
    public async Task Frames_that_arrived_before_a_write_failed_are_delivered()
    {
        using var listener = Listen();
        var transport = new SocketTransport(Sys, Sys.Settings.Config.GetConfig("akka.remote.dot-netty.tcp"));
        await transport.Listen();
        var port = ((IPEndPoint)listener.LocalEndPoint!).Port;
        var handle = await transport.Associate(new Address("tcp", "peer", "127.0.0.1", port));
        using var peer = await listener.AcceptAsync();
        peer.NoDelay = true;
        var (first, last) = (AkkaInstruction.Heartbeat, HandshakeOf("127.0.0.1", port));
        var reader = new PausedReader(TestActor);
        handle.ReadHandlerSource.SetResult(reader);
        await peer.SendAsync(Framed(first));
        await ExpectMsgAsync<InboundPayload>(WaitTimeout);

        await peer.SendAsync(Framed(last));
        peer.Close();
        await AwaitConditionAsync(() => Task.FromResult(!handle.Write(first)), WaitTimeout);
        reader.Resume.SetResult();

        Assert.Equal(last, (await ExpectMsgAsync<InboundPayload>(WaitTimeout)).Payload);
        await ExpectMsgAsync<Disassociated>(WaitTimeout);
        await transport.Shutdown();
    }

    /// <summary>Akka would retry a refused handshake for 15 s before it dials again.</summary>
    [Fact]
    public async Task A_closed_connection_does_not_refuse_the_handshake()
    {
        using var listener = Listen();
        var transport = new SocketTransport(Sys, Sys.Settings.Config.GetConfig("akka.remote.dot-netty.tcp"));
        await transport.Listen();
        var port = ((IPEndPoint)listener.LocalEndPoint!).Port;
        var handle = await transport.Associate(new Address("tcp", "peer", "127.0.0.1", port));
        await transport.Shutdown();
        Assert.True(handle.Write(HandshakeOf("127.0.0.1", 1)));
    }

    [Fact]
    public async Task Where_nobody_listens_there_is_no_association()
    {
        using var listener = Listen();
        var port = ((IPEndPoint)listener.LocalEndPoint!).Port;
        listener.Dispose();
        var transport = new SocketTransport(Sys, Sys.Settings.Config.GetConfig("akka.remote.dot-netty.tcp"));
        await transport.Listen();
        var refused = await Assert.ThrowsAsync<InvalidAssociationException>(() => transport.Associate(new Address("tcp", "peer", "127.0.0.1", port)));
        Assert.Contains($"127.0.0.1:{port}: ", refused.Message, StringComparison.Ordinal);
        await transport.Shutdown();
    }

    /// <summary>As when packets are lost: a peer whose queue of new connections is full does not answer them.</summary>
    [Fact]
    public async Task An_unanswered_connection_attempt_continues_until_the_peer_accepts_it()
    {
        using var listener = Listen(backlog: 0);
        var place = (IPEndPoint)listener.LocalEndPoint!;
        using var first = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await first.ConnectAsync(place);
        var transport = new SocketTransport(Sys, Sys.Settings.Config.GetConfig("akka.remote.dot-netty.tcp"));
        await transport.Listen();
        var association = transport.Associate(new Address("tcp", "peer", "127.0.0.1", place.Port));
        using var accepted = await listener.AcceptAsync();
        Assert.True((await association.WaitAsync(WaitTimeout)).Write(ByteString.CopyFrom(1)));
        await transport.Shutdown();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Of_the_two_addresses_of_a_name_the_one_that_listens_is_taken(bool isFirst)
    {
        using var listener = Listen();
        using var deaf = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        deaf.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var (open, closed) = ((IPEndPoint)listener.LocalEndPoint!, (IPEndPoint)deaf.LocalEndPoint!);
        var transport = new SocketTransport(Sys, Sys.Settings.Config.GetConfig("akka.remote.dot-netty.tcp"));

        // Again and again, as Akka calls: a busy machine may miss the time that the second address is given.
        await AwaitAssertAsync(async () =>
        {
            using var socket = await (isFirst
                ? transport.Dialer.ConnectAsync(open, closed)
                : transport.Dialer.ConnectAsync(closed, open));
            Assert.Equal(open, socket.RemoteEndPoint);
        }, WaitTimeout);
        await Assert.ThrowsAsync<SocketException>(() => transport.Dialer.ConnectAsync(closed, closed));
    }

    [Fact]
    public async Task A_connection_to_a_peer_with_another_name_is_closed()
    {
        using var listener = Listen();
        var port = ((IPEndPoint)listener.LocalEndPoint!).Port;
        Sys.ActorSelection($"akka.tcp://other@127.0.0.1:{port}/user/mirror").Tell("hello");
        using var socket = await listener.AcceptAsync().WaitAsync(WaitTimeout);
        await using var accepted = new NetworkStream(socket);

        await accepted.WriteAsync(Framed(HandshakeOf("wrong.test", port)));

        using var received = new MemoryStream();
        await accepted.CopyToAsync(received).WaitAsync(WaitTimeout);
        Assert.Equal(-1, received.ToArray().AsSpan().IndexOf("hello"u8));
        Assert.Contains("DNS is stale", SocketTransport.FindObstacle(Sys), StringComparison.Ordinal);
    }

    /// <summary>Akka would replace its working connection with that peer by the misdirected one.</summary>
    [Fact]
    public async Task A_peer_that_dialled_another_name_is_told_the_right_one_and_is_not_let_in()
    {
        var own = ((ExtendedActorSystem)Sys).Provider.DefaultAddress;
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, own.Port!.Value);
        var stream = client.GetStream();
        var info = new PeerInfo(0, 0, IsClient: false) { Dialled = PeerInfo.NameOf(own.WithHost("wrong.test")) };

        await stream.WriteAsync(Framed(info.AppendTo(HandshakeOf("127.0.0.1", 1))));

        using var received = new MemoryStream();
        await stream.CopyToAsync(received).WaitAsync(WaitTimeout);
        Assert.Equal(own.Host, AkkaHandshake.Find(received.ToArray().AsMemory(FrameReader.HeaderBytes))?.Origin.Host);
    }

    /// <summary>Only Linux leaves a connection unanswered when the backlog is full.</summary>
    [LinuxFact]
    public async Task A_name_is_resolved_again_while_its_address_is_silent()
    {
        using var right = Listen();
        using var full = Listen(backlog: 0);
        var (silent, open) = ((IPEndPoint)full.LocalEndPoint!, (IPEndPoint)right.LocalEndPoint!);
        using var queued = new TcpClient();
        await queued.ConnectAsync(silent);
        var transport = new SocketTransport(Sys, Sys.Settings.Config.GetConfig("akka.remote.dot-netty.tcp"));
        var lookups = 0;
        using var timeout = new CancellationTokenSource(WaitTimeout);

        using var socket = await transport.Dialer.DialAsync(
            () => Task.FromResult<(IPEndPoint, IPEndPoint?)>((lookups++ == 0 ? silent : open, null)),
            TimeSpan.FromMilliseconds(200), timeout.Token);

        Assert.Equal(open, socket.RemoteEndPoint);
    }

    [Theory]
    [InlineData("enable-ssl = on", "enable-ssl = on needs Akka's own transport")]
    [InlineData("maximum-frame-size = 1k", "maximum-frame-size must be at least 32000 bytes")]
    public void An_invalid_setting_is_refused(string setting, string reason)
    {
        var config = ConfigurationFactory.ParseString(setting).WithFallback(Sys.Settings.Config.GetConfig("akka.remote.dot-netty.tcp"));
        var fault = Assert.Throws<ConfigurationException>(() => new SocketTransport(Sys, config));
        Assert.StartsWith(reason, fault.Message, StringComparison.Ordinal);
    }

    private static ByteString HandshakeOf(string host, int port) =>
        new AkkaHandshake(new Address("tcp", "other", host, port), 1, "").ToFrame();

    private static ReadOnlyMemory<byte> Framed(ByteString frame)
    {
        var buffer = new FrameBuffer();
        buffer.Add(frame);
        return buffer.Written;
    }

    private static Socket Listen(int backlog = int.MaxValue)
    {
        var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen(backlog);
        return listener;
    }

    private static async Task ReadAsync(Socket socket, long bytes)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        var buffer = new byte[1 << 16];
        while (bytes > 0)
        {
            var read = await socket.ReceiveAsync(buffer.AsMemory(0, (int)Math.Min(buffer.Length, bytes)), timeout.Token);
            Assert.NotEqual(0, read);
            bytes -= read;
        }
    }

    private static OtherSystem Other(Config config) => new(ActorSystem.Create("other", config));

    private sealed class OtherSystem(ActorSystem system) : IDisposable
    {
        public ActorSystem System => system;

        public Address Address => ((ExtendedActorSystem)system).Provider.DefaultAddress;

        public void Dispose() => Assert.True(system.Terminate().Wait(WaitTimeout));
    }

    /// <summary>Forwards each event, and blocks the reading thread after a frame until the test resumes it.</summary>
    private sealed class PausedReader(IActorRef target) : IHandleEventListener
    {
        public TaskCompletionSource Resume { get; } = new();

        public void Notify(IHandleEvent ev)
        {
            target.Tell(ev);
            if (ev is InboundPayload)
            {
                Resume.Task.Wait(WaitTimeout);
            }
        }
    }

    private sealed class Mirror : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(message);
    }
}

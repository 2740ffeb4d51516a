using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Tests.Remoting;
using Paxi.Actors.Wire;
using Xunit;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Actors.Tests.Links;

/// <summary>What is on its way to a peer that does not take it: bounded, and forgotten when it is gone.</summary>
[Trait("Category", "medium")]
public sealed class QueuedBytesTests() : Akka.TestKit.Xunit2.TestKit(Settings("port = 0"))
{
    private const int PieceBytes = 512 << 10;

    /// <summary>The bound is looked at before an envelope is handed over.</summary>
    private const long MostBytes = PeerLink.MaxBytes + (2 * FrameSize.EnvelopeBytes);

    private static readonly ReplicaId s_self = new(1, 1);
    private static readonly ReplicaId s_peer = new(1, 2);
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(30);

    /// <summary>What the kernel does not take waits, in bounds, and comes when the peer reads again.</summary>
    [Fact]
    public async Task A_peer_that_reads_nothing_is_given_no_more_than_the_bound()
    {
        using var relay = new Relay();
        var peer = ActorSystem.Create("peer", Settings($"port = {relay.InnerPort}, public-port = {relay.Port}"));
        WireExtension.Attach(peer, Registry());
        peer.ActorOf(Props.Create(() => new Taker(TestActor)), ReplicaHandle.LinksName);
        var links = Links(AddressOf("peer", relay.Port));
        AwaitAssert(() =>
        {
            Send(links, 1);
            Assert.Equal(PieceBytes, ExpectMsg<int>(TimeSpan.FromSeconds(1)));
        }, s_patience);

        relay.Pause();
        Send(links, 100);
        AwaitAssert(() => Assert.InRange(Count(links, "dropped"), 1, 100), s_patience);
        Assert.InRange(Count(links, "queued.1.2"), 1, MostBytes);

        relay.Resume();
        AwaitAssert(() => Assert.Equal(0, Count(links, "queued.1.2")), s_patience);
        var dropped = Count(links, "dropped");
        Send(links, 1);
        for (var taken = 100 - dropped + 1; taken > 0; taken--)
        {
            ExpectMsg<int>(s_patience);
        }

        Assert.Equal(dropped, Count(links, "dropped"));
        await peer.Terminate().WaitAsync(s_patience);
    }

    [Fact]
    public async Task A_peer_behind_a_slow_relay_finds_out_whose_link_is_saturated()
    {
        using var relay = new Relay { Pace = TimeSpan.FromMilliseconds(20) };
        var peer = ActorSystem.Create("peer", Settings($"port = {relay.InnerPort}, public-port = {relay.Port}"));
        WireExtension.Attach(peer, Registry());
        peer.EventStream.Subscribe(TestActor, typeof(ConnectionSaturated));
        var sender = KeyValuePair.Create(s_self, ((ExtendedActorSystem)Sys).Provider.DefaultAddress);
        var transport = new AkkaTransport(peer, [sender]);

        Send(Links(AddressOf("peer", relay.Port)), 20);

        Assert.Equal([s_self], transport.ReplicasAt(ExpectMsg<ConnectionSaturated>(s_patience).Peer));
        relay.Break(isReset: true);
        await peer.Terminate().WaitAsync(s_patience);
    }

    /// <summary>While Akka waits for an answer to its handshake it keeps everything.</summary>
    [Fact]
    public async Task Messages_that_Akka_drops_no_longer_count_as_queued()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        var links = Links(AddressOf("peer", ((IPEndPoint)listener.LocalEndPoint!).Port));
        Send(links, 100);
        var silent = await listener.AcceptAsync();
        Assert.InRange(Count(links, "queued.1.2"), PeerLink.MaxBytes, MostBytes);
        Assert.InRange(Count(links, "dropped"), 50, 100);

        // A full link still takes small messages, such as votes.
        var dropped = Count(links, "dropped");
        links.Tell(new LinksActor.Outbound(s_peer, new Piece(new byte[100]), 0));
        _ = Count(links, "dropped");
        Assert.Equal(dropped, Count(links, "dropped"));

        listener.Dispose();
        silent.Close(0);
        AwaitAssert(() => Assert.Equal(0, Count(links, "queued.1.2")), s_patience);

        // Nobody listens there: each is given up as it comes.
        Send(links, 100);
        AwaitAssert(() => Assert.Equal(0, Count(links, "queued.1.2")), s_patience);
    }

    [Fact]
    public async Task A_peer_that_moves_is_not_held_for_full()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        var transport = Transport(AddressOf("peer", ((IPEndPoint)listener.LocalEndPoint!).Port));
        var links = Links(transport);
        Send(links, 100);
        using var silent = await listener.AcceptAsync();
        Assert.InRange(Count(links, "queued.1.2"), PeerLink.MaxBytes, MostBytes);

        var peer = ActorSystem.Create("peer", Settings("port = 0"));
        WireExtension.Attach(peer, Registry());
        peer.ActorOf(Props.Create(() => new Taker(TestActor)), ReplicaHandle.LinksName);
        transport.Move(s_peer, ((ExtendedActorSystem)peer).Provider.DefaultAddress);
        Send(links, 1);
        Assert.Equal(PieceBytes, ExpectMsg<int>(s_patience));
        AwaitAssert(() => Assert.Equal(0, Count(links, "queued.1.2")), s_patience);
        await peer.Terminate().WaitAsync(s_patience);
    }

    private static Config Settings(string port) => ConfigurationFactory.ParseString($$"""
        akka {
          loglevel = OFF
          log-dead-letters = off
          stdout-loglevel = OFF
          actor.provider = remote
          remote.retry-gate-closed-for = 50ms
          remote.dot-netty.tcp {
            transport-class = "Paxi.Actors.Remoting.SocketTransport, Paxi.Remoting"
            hostname = 127.0.0.1, {{port}}, maximum-frame-size = {{SystemConfiguration.MaxFrameBytes}}b
          }
        }
        """).WithFallback(Reference.Whole);

    private static Address AddressOf(string system, int port) => new("akka.tcp", system, "127.0.0.1", port);

    private static WireRegistry Registry()
    {
        var registry = new WireRegistry();
        registry.Register<Piece>(
            40,
            "taker",
            static (piece, writer) => writer.Raw(piece.Bytes.Span),
            static (ref WireReader reader, ReplicaId _) => new Piece(reader.Raw(reader.Remaining)));
        return registry;
    }

    private AkkaTransport Transport(Address peer) => new(Sys, [KeyValuePair.Create(s_peer, peer)]);

    private IActorRef Links(Address peer) => Links(Transport(peer));

    private IActorRef Links(AkkaTransport transport)
    {
        var registry = Registry();
        WireExtension.Attach(Sys, registry);
        ImmutableArray<ReplicaId> members = [s_self, s_peer];
        var settings = AgreedSettings.Of("none", Reference.Section(Config.Empty));
        return Sys.ActorOf(LinksActor.Props(s_self, settings, members, transport, registry, new Random(1)));
    }

    private static void Send(IActorRef links, int pieces)
    {
        for (var piece = 0; piece < pieces; piece++)
        {
            links.Tell(new LinksActor.Outbound(s_peer, new Piece(new byte[PieceBytes]), 0));
        }
    }

    private long Count(IActorRef links, string name)
    {
        var asker = CreateTestProbe();
        links.Tell(StatusQuery.Instance, asker);
        var values = asker.ExpectMsg<RoleStatus>(s_patience).Values.ToDictionary();
        return long.Parse(values[name], CultureInfo.InvariantCulture);
    }

    private sealed record Piece(ReadOnlyMemory<byte> Bytes) : IWireMessage
    {
        public int SizeHint => 8 + Bytes.Length;
    }

    /// <summary>In place of the peer's links.</summary>
    private sealed class Taker(IActorRef told) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            foreach (var piece in ((Envelope)message).Messages)
            {
                told.Tell(((Piece)piece).Bytes.Length);
            }
        }
    }
}

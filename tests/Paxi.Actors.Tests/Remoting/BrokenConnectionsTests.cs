using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using Paxi.Actors.Hosting;
using Paxi.Actors.Remoting;
using Xunit;

namespace Paxi.Actors.Tests.Remoting;

/// <summary>What Akka.Remote makes of connections that break, over our transport: both directions come back.</summary>
[Trait("Category", "processes")]
public sealed class BrokenConnectionsTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    /// <summary>In the middle of a handshake too, on one side or on both, or again and again.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Messages_go_both_ways_again_however_connections_break(int seed)
    {
        var random = new Random(seed);
        using var one = new Node();
        using var other = new Node();
        for (var round = 0; round < 5; round++)
        {
            for (var breaks = random.Next(1, 8); breaks > 0; breaks--)
            {
                one.Tell(other);
                other.Tell(one);
                var first = random.Next(2) == 0 ? one : other;
                first.Relay.Break(random.Next(2) == 0);
                if (random.Next(2) == 0)
                {
                    await (first == one ? other : one).Heard.WaitAsync(random.Next(20));
                    (first == one ? other : one).Relay.Break(random.Next(2) == 0);
                }
            }

            await ReachAsync(one, other);
            await ReachAsync(other, one);
        }
    }

    /// <summary>
    /// Akka stops reading the working connection when the abandoned one arrives. That one is closed if its handshake
    /// timed out, and stays open if the peer gave it up for an inbound connection.
    /// </summary>
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Messages_go_both_ways_after_an_abandoned_connection_arrives_late(bool hasDialled, bool isClosed)
    {
        using var node = new Node();
        using var peer = new Node();
        await AbandonConnectionAsync(node, peer, hasDialled, isClosed);
    }

    /// <summary>The cases run together, because each waits for its probes to time out.</summary>
    [Fact]
    public async Task Replicas_on_DotNetty_reconnect_after_an_abandoned_connection_and_keep_a_working_one()
    {
        using var healthy = new Node(usesDotNetty: true);
        using var caller = new Node(usesDotNetty: true);
        healthy.ListAsReplica(caller);
        await ReachAsync(caller, healthy);
        var closed = healthy.NextInboundAsync<DisassociatedEvent>();

        await Task.WhenAll(
            RunAsync(true, true), RunAsync(true, false), RunAsync(false, true), RunAsync(false, false),
            StartLateAsync(static (node, peer) => node.ListAsReplica(peer)),
            StartLateAsync(static (node, peer) => _ = node.AskAsSeedAsync(peer)));

        Assert.False(closed.IsCompleted);

        static async Task RunAsync(bool hasDialled, bool isClosed)
        {
            using var node = new Node(usesDotNetty: true);
            using var peer = new Node(usesDotNetty: true);
            node.ListAsReplica(peer);
            await AbandonConnectionAsync(node, peer, hasDialled, isClosed);
        }

        // An application's Akka.Cluster connects to the other nodes before its replica starts.
        static async Task StartLateAsync(Action<Node, Node> start)
        {
            using var node = new Node(usesDotNetty: true);
            using var peer = new Node(usesDotNetty: true);
            await AbandonConnectionAsync(node, peer, hasDialled: true, isClosed: false, () => start(node, peer));
        }
    }

    private static async Task AbandonConnectionAsync(
        Node node, Node peer, bool hasDialled, bool isClosed, Action? afterwards = null)
    {
        var (dialler, listener) = hasDialled ? (node, peer) : (peer, node);
        await ReachAsync(dialler, listener);
        await ReachAsync(listener, dialler);

        var inbound = node.NextInboundAsync<AssociatedEvent>();
        using var abandoned = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await abandoned.ConnectAsync(IPAddress.Loopback, node.Relay.InnerPort);
        var frames = new FrameBuffer();
        frames.Add(peer.Handshake.ToFrame());
        await abandoned.SendAsync(frames.Written);
        await inbound.WaitAsync(WaitTimeout);
        if (isClosed)
        {
            abandoned.Close();
        }

        afterwards?.Invoke();
        await ReachAsync(peer, node);
        await ReachAsync(node, peer);
    }

    /// <summary>Only a message that is sent from now on counts.</summary>
    private static async Task ReachAsync(Node from, Node to)
    {
        var message = Guid.NewGuid().ToString();
        var clock = Stopwatch.StartNew();
        while (to.LastHeard != message)
        {
            Assert.True(clock.Elapsed < WaitTimeout, $"No message from {from.Handshake} reached {to.Handshake}.");
            from.Tell(to, message);
            await to.Heard.WaitAsync(TimeSpan.FromMilliseconds(20));
        }
    }

    private sealed class Node : IDisposable
    {
        private readonly ActorSystem _system;
        private volatile string? _lastHeard;

        public Node(bool usesDotNetty = false)
        {
            var transport = usesDotNetty
                ? "Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote"
                : "Paxi.Actors.Remoting.SocketTransport, Paxi.Remoting";
            _system = ActorSystem.Create("paxi", ConfigurationFactory.ParseString($$"""
                akka {
                  loglevel = OFF
                  stdout-loglevel = OFF
                  actor.provider = remote
                  remote.retry-gate-closed-for = 50ms
                  remote.dot-netty.tcp {
                    transport-class = "{{transport}}"
                    hostname = 127.0.0.1, port = {{Relay.InnerPort}}, public-port = {{Relay.Port}}
                  }
                }
                """));
            Action<object> hear = message =>
            {
                _lastHeard = (string)message;
                Heard.Release();
            };
            _system.ActorOf(Props.Create(() => new Ear(hear)), "ear");
        }

        public Relay Relay { get; } = new();

        public SemaphoreSlim Heard { get; } = new(0);

        public string? LastHeard => _lastHeard;

        public AkkaHandshake Handshake =>
            new(new Address("tcp", "paxi", "127.0.0.1", Relay.Port), (ulong)AddressUidExtension.Uid(_system), "");

        public void ListAsReplica(Node other) =>
            _ = new AkkaTransport(_system, [new(new(1, 2), new("akka.tcp", "paxi", "127.0.0.1", other.Relay.Port))]);

        public Task<SeedAnswer> AskAsSeedAsync(Node other) =>
            new NodeQuestions(_system).AskAsync(new("akka.tcp", "paxi", "127.0.0.1", other.Relay.Port), null, default);

        /// <summary>Completes when Akka has switched to reading another inbound connection, or closed one.</summary>
        public Task NextInboundAsync<T>()
            where T : AssociationEvent
        {
            var next = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Action<object> hear = message => _ = message is T { IsInbound: true } && next.TrySetResult();
            _system.EventStream.Subscribe(_system.ActorOf(Props.Create(() => new Ear(hear))), typeof(T));
            return next.Task;
        }

        public void Tell(Node other, string message = "hello")
        {
            var ear = $"akka.tcp://paxi@127.0.0.1:{other.Relay.Port}/user/ear";
            ((ExtendedActorSystem)_system).Provider.ResolveActorRef(ear).Tell(message, ActorRefs.NoSender);
        }

        public void Dispose()
        {
            Assert.True(_system.Terminate().Wait(WaitTimeout));
            Relay.Dispose();
            Heard.Dispose();
        }
    }

    private sealed class Ear(Action<object> hear) : UntypedActor
    {
        protected override void OnReceive(object message) => hear(message);
    }
}

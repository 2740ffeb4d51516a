using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Remoting;
using Paxi.Actors.Store;
using Paxi.Actors.Tests.Security;
using Xunit;

namespace Paxi.Actors.Tests.Remoting;

/// <summary>
/// Clients without credentials behind NAT. They announce an address at which the test listens and never answers.
/// </summary>
[Trait("Category", "processes")]
public sealed class UnreachableClientTests : IAsyncLifetime, IDisposable
{
    private const string Node = $"{TransportCheck.Section}.{ClusterIds.NodeKey} = 0";
    private const string Embedded = "";
    private const string ClusterMember = $"akka.actor.provider = cluster\n{SecureNode.Akkas}";

    private readonly Relay _nat = new();
    private readonly TcpListener _announced = new(IPAddress.Loopback, 0);
    private readonly List<ActorSystem> _systems = [];
    private SecureNode _replica = null!;

    [Theory]
    [InlineData(Node, PaxiClient.SystemName, "")]
    [InlineData(Node, "shop", ClusterMember)]
    [InlineData(Embedded, PaxiClient.SystemName, "")]
    public async Task A_watch_and_a_lock_go_on_while_the_replica_still_holds_the_old_connection(
        string replica, string name, string hocon)
    {
        StartReplica(replica).WithReplica();
        var client = ClientIn(StartSystem(name, hocon));
        await using var held = await client.AcquireLockAsync(
            "job", new LockOptions { TimeToLive = SecureNode.WaitTimeout });
        using var timeout = new CancellationTokenSource(SecureNode.WaitTimeout);
        await using var changes = client.WatchAsync("k/", 1, timeout.Token).GetAsyncEnumerator();
        await WriteAndWatchAsync("k/connected");

        _nat.Forget();
        await WriteAndWatchAsync("k/half-open");
        _nat.Break(isReset: false);
        await WriteAndWatchAsync("k/closed");

        Assert.False(_announced.Pending());
        Assert.False(held.Lost.IsCancellationRequested);
        Assert.Null(await client.TryAcquireLockAsync("job"));

        async Task WriteAndWatchAsync(string key)
        {
            await client.PutAsync(key, "1", SecureNode.WaitTimeout);
            Assert.True(await changes.MoveNextAsync());
            Assert.Equal(key, changes.Current.Key);
        }
    }

    [Theory]
    [InlineData(Node, "shop", false)]
    [InlineData(Node, "paxi", true)]
    [InlineData(Embedded, PaxiClient.SystemName, false)]
    [InlineData(Embedded, "paxi-join", false)]
    [InlineData(Embedded, "shop", true)]
    public async Task A_late_reply_opens_a_connection_only_to_a_peer_that_may_be_more_than_a_client(
        string replica, string name, bool isDialled)
    {
        StartReplica(replica);
        var sender = await SenderAsync(StartSystem(name));

        _nat.Break(isReset: false);
        await SecureNode.UntilAsync(() =>
        {
            sender.Tell("reply");
            return _announced.Pending() || _replica.Lines("that client has disconnected").Length > 0;
        });

        Assert.Equal(isDialled, _announced.Pending());
    }

    [Fact]
    public async Task Two_clients_that_announce_the_same_address_each_get_their_replies()
    {
        StartReplica(Node);
        ActorSystem[] clients = [StartSystem("shop"), StartSystem("shop", SecureNode.Akkas)];
        IActorRef[] senders = [await SenderAsync(clients[0]), await SenderAsync(clients[1])];

        foreach (var sender in senders)
        {
            Assert.NotNull((await sender.Ask<ActorIdentity>(new Identify(null), SecureNode.WaitTimeout)).Subject);
        }

        Assert.False(_announced.Pending());
    }

    [Fact]
    public async Task A_client_of_another_machine_does_not_become_local_through_a_proxy()
    {
        StartReplica(Node);
        var sender = await SenderAsync(StartSystem("shop", $"{TransportCheck.Section}.public-hostname = shop.invalid"));

        Assert.False(MemberChangeAccess.Local.Allows(sender.Path.Address.Host, _replica.Address.Host));
    }

    [Fact]
    public async Task An_application_can_still_watch_an_actor_of_a_node()
    {
        StartReplica(Node);
        var watched = _replica.System.ActorOf(Props.Empty, "watched");
        var application = StartSystem("shop", $$"""
            {{TransportCheck.Section}}.public-port = 0
            akka.remote.watch-failure-detector.acceptable-heartbeat-pause = 5m
            """);
        var remote = await application.ActorSelection($"{_replica.Address}/user/watched")
            .ResolveOne(SecureNode.WaitTimeout);
        var inbox = Inbox.Create(application);
        var associations = Inbox.Create(_replica.System);
        _replica.System.EventStream.Subscribe(associations.Receiver, typeof(AssociatedEvent));

        inbox.Watch(remote);
        while (await associations.ReceiveAsync(SecureNode.WaitTimeout) is AssociatedEvent { RemoteAddress: var peer }
            && peer.System != application.Name)
        {
            // The event of the first connection, which has an alias, may be late.
        }

        inbox.Receiver.Tell("still running");
        _replica.System.Stop(watched);

        Assert.Equal("still running", await inbox.ReceiveAsync(SecureNode.WaitTimeout));
        Assert.False(Assert.IsType<Terminated>(await inbox.ReceiveAsync(SecureNode.WaitTimeout)).AddressTerminated);
    }

    public Task InitializeAsync()
    {
        _announced.Start();
        return Task.CompletedTask;
    }

    public Task DisposeAsync() =>
        Task.WhenAll(_systems.Append(_replica.System).Select(static system => system.Terminate()));

    public void Dispose()
    {
        _nat.Dispose();
        _announced.Dispose();
    }

    private SecureNode StartReplica(string hocon) => _replica = new SecureNode(
        null, $"{hocon}\n{TransportCheck.Section}.public-port = {_nat.Port}", [_nat.Port], innerPort: _nat.InnerPort);

    private ActorSystem StartSystem(string name, string hocon = "")
    {
        var config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF, remote.shutdown-timeout = 500ms }
            akka.coordinated-shutdown.run-by-actor-system-terminate = off
            {{TransportCheck.Section}}.public-port = {{((IPEndPoint)_announced.LocalEndpoint).Port}}
            {{hocon}}
            """);
        _systems.Add(ActorSystem.Create(
            name, config.WithFallback(SystemConfiguration.Client(SecureNode.SettingsOf(_replica.Ports, null)))));
        return _systems[^1];
    }

    private PaxiClient ClientIn(ActorSystem system) => PaxiClient.Start(
        system,
        PaxiClient.SettingsOf(_replica.Settings, _replica.Id) with { Timeout = SecureNode.WaitTimeout },
        new AkkaTransport(system, _replica.Settings));

    /// <summary>Sends a message to the replica's system, and returns its sender as that system sees it.</summary>
    private Task<IActorRef> SenderAsync(ActorSystem client)
    {
        var sender = new TaskCompletionSource<IActorRef>(TaskCreationOptions.RunContinuationsAsynchronously);
        var recorder = _replica.System.ActorOf(Props.Create(() => new Recorder(sender)));
        client.ActorSelection(recorder.Path.ToStringWithAddress(_replica.Address))
            .Tell("request", client.ActorOf(Props.Empty));
        return sender.Task.WaitAsync(SecureNode.WaitTimeout);
    }

    private sealed class Recorder : ReceiveActor
    {
        public Recorder(TaskCompletionSource<IActorRef> sender) => Receive<string>(_ => sender.TrySetResult(Sender));
    }
}

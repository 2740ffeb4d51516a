using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Gateway;
using Paxi.Actors.Links;
using Paxi.Actors.Membership;
using Paxi.Actors.Remoting;
using Paxi.Actors.Wire;
using Xunit;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Actors.Tests.Remoting;

/// <summary>Two actor systems of applications that embed Paxi. This one receives; the other one sends.</summary>
[Trait("Category", "processes")]
public sealed class ClusterGateTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);
    private static readonly ReplicaId s_peer = new(1, 2);

    private readonly ActorSystem _other = ActorSystem.Create("test", Settings(s_peer));

    public ClusterGateTests()
        : base(Settings(new ReplicaId(1, 1)), "test")
    {
        var registry = new WireRegistry();
        GatewayWire.Register(registry);
        WireExtension.Attach(Sys, registry);
        WireExtension.Attach(_other, registry);
    }

    [Theory]
    [InlineData(7, 7, true, 0)]
    [InlineData(7, 0, true, 0)]
    [InlineData(7, 9, false, 9)]
    [InlineData(0, 9, false, 9)]
    public void Requests_pass_only_with_the_right_id_and_other_envelopes_are_marked(
        ulong own, ulong other, bool passes, ulong mark)
    {
        ClusterIds.Of(Sys).SetOwn(own);
        ClusterIds.Of(_other).SetOwn(other);

        AssertReceived(passes, mark);
    }

    [Fact]
    public void Ids_that_come_after_the_handshake_are_checked_too()
    {
        AssertReceived(passes: true, mark: 0);
        ClusterIds.Of(Sys).SetOwn(7);
        ClusterIds.Of(_other).SetOwn(9);

        AssertReceived(passes: false, mark: 9);
    }

    [Fact]
    public void A_replica_without_an_id_reports_dropped_requests_and_may_use_its_former_cluster()
    {
        ClusterIds.Of(Sys).SetOwn(7);
        ClusterIds.Of(Sys).SetOwnAddresses([AddressOf(Sys)]);
        ClusterIds.Of(_other).SetOwnAddresses([AddressOf(Sys), AddressOf(_other)]);
        ClusterIds.Of(_other).SetFormer(9);

        AssertReceived(passes: false, mark: 0);
        Assert.Contains("no cluster ID yet", SocketTransport.FindObstacle(_other), StringComparison.Ordinal);

        ClusterIds.Of(_other).SetFormer(7);

        AssertReceived(passes: true, mark: 0);
        Assert.Null(SocketTransport.FindObstacle(_other));
    }

    [Fact]
    public async Task A_member_that_turns_out_to_be_foreign_leaves_the_view()
    {
        var (listed, other) = (new Address("akka.tcp", "test", "127.0.0.1", 1), AddressOf(_other));
        var book = new AkkaTransport(Sys, [new(new ReplicaId(1, 1), AddressOf(Sys)), new(s_peer, listed)]);
        var links = CreateTestProbe();
        var membership = Sys.ActorOf(MembershipActor.Props(book, links));
        ClusterIds.Of(Sys).SetOwn(7);
        Cluster.Get(Sys).Join(AddressOf(Sys));
        Cluster.Get(_other).JoinSeedNodes([AddressOf(Sys)]);
        await links.FishForMessageAsync(message => message.Equals(new AddressSuggested(s_peer, other)), s_timeout);
        var views = CreateTestProbe();
        Sys.EventStream.Subscribe(views, typeof(MembershipView));

        ClusterIds.Of(_other).SetOwn(9);

        await views.FishForMessageAsync<MembershipView>(
            view => view.Members.All(static member => member.Id != s_peer), s_timeout);
        Assert.Equal(listed, book.Find(s_peer));
        var view = await membership.Ask<MembershipView>(MembershipQuery.Instance, s_timeout);
        Assert.DoesNotContain(view.Members, static member => member.Id == s_peer);
        Assert.Equal(other, Assert.Single(view.Foreign).Address.Address);
    }

    [Fact]
    public async Task A_transport_without_a_replica_follows_the_members()
    {
        var book = new AkkaTransport(Sys, [new(s_peer, new Address("akka.tcp", "test", "127.0.0.1", 1))]);
        Sys.ActorOf(MembershipActor.Props(book));
        Cluster.Get(Sys).Join(AddressOf(Sys));
        Cluster.Get(_other).JoinSeedNodes([AddressOf(Sys)]);

        await AwaitAssertAsync(() => Assert.Equal(AddressOf(_other), book.Find(s_peer)), s_timeout);
    }

    protected override void AfterAll()
    {
        Shutdown(_other);
        base.AfterAll();
    }

    private static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private static Config Settings(ReplicaId id) => ConfigurationFactory.ParseString($$"""
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = cluster
          coordinated-shutdown.run-by-actor-system-terminate = off
          cluster.roles = ["{{string.Join("\", \"", NodeRoles.Of(id))}}"]
          remote.dot-netty.tcp {
            transport-class = "Paxi.Actors.Remoting.SocketTransport, Paxi.Remoting"
            hostname = 127.0.0.1
            port = 0
          }
        }
        """).WithFallback(Reference.Whole);

    /// <summary>Messages arrive in order, so the last one shows that a missing request is not merely late.</summary>
    private void AssertReceived(bool passes, ulong mark)
    {
        var path = TestActor.Path.ToStringWithAddress(AddressOf(Sys));
        var target = ((ExtendedActorSystem)_other).Provider.ResolveActorRef(path);
        target.Tell(new ClientRequests(7, 1, ReadMode.Log, new Batch(1, new byte[1])));
        target.Tell(new Envelope(s_peer, 5, [new ForwardInterrupted(new ClientInterrupted(3))]));
        target.Tell("of the application");

        if (passes)
        {
            ExpectMsg<ClientRequests>(s_timeout);
        }

        Assert.Equal(mark, ExpectMsg<Envelope>(s_timeout).Cluster);
        ExpectMsg("of the application", s_timeout);
    }
}

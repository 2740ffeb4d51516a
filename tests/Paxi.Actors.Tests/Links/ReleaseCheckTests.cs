using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.TestKit;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Stamps;
using Paxi.Actors.Wire;
using Xunit;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.Actors.Tests.Links;

/// <summary>The links of 1.1, and an actor system that stands for 1.2 in another release.</summary>
[Trait("Category", "medium")]
public sealed class ReleaseCheckTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly ReplicaId s_self = new(1, 1);
    private static readonly ReplicaId s_peer = new(1, 2);
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);

    private static readonly Config s_config = ConfigurationFactory.ParseString("""
        akka {
          loggers = []
          stdout-loglevel = OFF
          actor.provider = remote
          remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
        }
        """).WithFallback(Reference.Whole);

    private readonly ActorSystem _other = ActorSystem.Create(PaxiSettings.SystemName, s_config);
    private readonly TestProbe _roster;
    private readonly TestProbe _received;
    private readonly TestProbe _errors;
    private readonly IActorRef _peerLinks;
    private readonly IActorRef _links;

    public ReleaseCheckTests()
        : base(s_config)
    {
        (_roster, _received, _errors) = (CreateTestProbe(), CreateTestProbe(), CreateTestProbe());
        var registry = new WireRegistry();
        EpochWire.Register(registry);
        WireExtension.Attach(Sys, registry);
        WireExtension.Attach(_other, registry);
        _other.ActorOf(Props.Create(() => new Forwarder(_roster)), ClusterInfo.ActorName);
        _other.ActorOf(Props.Create(() => new Forwarder(_received)), ReplicaHandle.LinksName);
        _peerLinks = ((ExtendedActorSystem)Sys).Provider.ResolveActorRef($"{PeerAddress}/user/links");
        Sys.EventStream.Subscribe(_errors, typeof(Error));
        var transport = new AkkaTransport(Sys, [KeyValuePair.Create(s_peer, PeerAddress)]);
        var settings = AgreedSettings.Of("none", Reference.Section(Config.Empty));
        _links = Sys.ActorOf(LinksActor.Props(s_self, settings, [s_self, s_peer], transport, registry, new Random(1)));
        _links.Tell(new LinksActor.AttachEpochs(TestActor));
    }

    private Address PeerAddress => ((ExtendedActorSystem)_other).Provider.DefaultAddress;

    [Fact]
    public void No_message_passes_before_the_first_stamp_that_names_its_sender()
    {
        _links.Tell(EnvelopeOf(1), ActorRefs.NoSender);
        _links.Tell(EnvelopeOf(2, PeerReleaseTests.Stamp(1)), ActorRefs.NoSender);
        _links.Tell(EnvelopeOf(3, PeerReleaseTests.Stamp(1)), _peerLinks);
        _links.Tell(EnvelopeOf(4), ActorRefs.NoSender);

        ExpectDelivered(3);
        ExpectDelivered(4);
    }

    [Fact]
    public void An_older_peer_is_cut_off_in_both_directions_until_it_is_upgraded()
    {
        _links.Tell(EnvelopeOf(1, PeerReleaseTests.Stamp(1)), _peerLinks);
        ExpectDelivered(1);
        AnswerWith(idClaims: null);

        var error = _errors.ExpectMsg<Error>(s_timeout).Message.ToString();
        Assert.Matches($"replica 1.2 at {PeerAddress}, .* to da70e9b6 first, or stop all replicas", error);
        _links.Tell(EnvelopeOf(2, PeerReleaseTests.Stamp(1)), _peerLinks);
        _links.Tell(EnvelopeOf(3), ActorRefs.NoSender);
        _links.Tell(new LinksActor.Outbound(s_peer, new AdmitJournal(s_self, 4), 0));

        _links.Tell(EnvelopeOf(5, PeerReleaseTests.Stamp(2, EnvelopeStamp.OwnRelease)), _peerLinks);
        _links.Tell(new LinksActor.Outbound(s_peer, new AdmitJournal(s_self, 6), 0));

        ExpectDelivered(5);
        Assert.Equal(new AdmitJournal(s_self, 6), Assert.Single(_received.ExpectMsg<Envelope>(s_timeout).Messages));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_previous_release_is_recognized_by_its_list_of_claims(bool hasList)
    {
        var settings = AgreedSettings.Of("none", Reference.Section(Config.Empty));
        var local = new LocalReplica(s_self, settings, [s_self, s_peer], new WireRegistry(), Sys.Scheduler);
        var check = new ReleaseCheck(local, new AkkaTransport(Sys, []), Sys, TestActor, Sys.Log);

        check.OnStamp(new PeerLink(s_peer), PeerReleaseTests.Stamp(1), PeerAddress);
        AnswerWith(hasList ? [] : null);

        Assert.Equal(hasList, ExpectMsg<ReleaseCheck.Answer>(s_timeout).IsSupported);
    }

    [Fact]
    public void The_stamp_of_another_cluster_says_nothing_about_the_peer()
    {
        var settings = AgreedSettings.Of("none", Reference.Section(Config.Empty));
        var local = new LocalReplica(s_self, settings, [s_self, s_peer], new WireRegistry(), Sys.Scheduler);
        var check = new ReleaseCheck(local, new AkkaTransport(Sys, []), Sys, TestActor, Sys.Log);
        var link = new PeerLink(s_peer);
        local.Start(new LinksActor.StartRoles(1, 1, 0, [s_self, s_peer]), cluster: 7);

        check.OnStamp(link, PeerReleaseTests.Stamp(1) with { Cluster = 8 }, PeerAddress);

        Assert.Null(link.Release.Run);
    }

    protected override void AfterAll()
    {
        Shutdown(_other);
        base.AfterAll();
    }

    private static Envelope EnvelopeOf(ulong number, EnvelopeStamp? stamp = null) =>
        new(s_peer, 0, [new AdmitJournal(s_peer, number)]) { Stamp = stamp?.ToBytes() ?? default };

    private void ExpectDelivered(ulong number) =>
        Assert.Equal(new AdmitJournal(s_peer, number), ExpectMsg<AdmitJournal>(s_timeout));

    private void AnswerWith(ImmutableArray<Address>? idClaims)
    {
        _roster.ExpectMsg(ClusterInfo.Question, s_timeout);
        var description = new ClusterInfo(
            s_peer, s_peer, 0, new Epoch(1, [s_peer]), [new ReplicaAddress(s_peer, PeerAddress, null)],
            ImmutableSortedDictionary<string, string>.Empty);
        _roster.Reply((description with { IdClaims = idClaims }).ToJson());
    }

    private sealed class Forwarder(IActorRef target) : UntypedActor
    {
        protected override void OnReceive(object message) => target.Forward(message);
    }
}

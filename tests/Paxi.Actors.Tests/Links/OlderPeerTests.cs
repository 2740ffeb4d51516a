using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.TestKit;
using Paxi.Actors.Configuration;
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
public sealed class OlderPeerTests : Akka.TestKit.Xunit2.TestKit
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
    private readonly TestProbe _received;
    private readonly TestProbe _errors;
    private readonly IActorRef _peerLinks;
    private readonly IActorRef _links;

    public OlderPeerTests()
        : base(s_config)
    {
        _received = CreateTestProbe();
        _errors = CreateTestProbe();
        var registry = new WireRegistry();
        EpochWire.Register(registry);
        WireExtension.Attach(Sys, registry);
        WireExtension.Attach(_other, registry);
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
        _links.Tell(EnvelopeOf(2, PeerReleaseTests.Stamp(1, PeerRelease.Oldest)), ActorRefs.NoSender);
        _links.Tell(EnvelopeOf(3, PeerReleaseTests.Stamp(1, PeerRelease.Oldest)), _peerLinks);
        _links.Tell(EnvelopeOf(4), ActorRefs.NoSender);

        ExpectDelivered(3);
        ExpectDelivered(4);
    }

    [Fact]
    public void An_older_peer_is_cut_off_in_both_directions_until_it_is_upgraded()
    {
        _links.Tell(EnvelopeOf(1, PeerReleaseTests.Stamp(1)), _peerLinks);

        var error = _errors.ExpectMsg<Error>(s_timeout).Message.ToString();
        Assert.Matches($"replica 1.2 at {PeerAddress}, .* to 1f541300 first, or stop all replicas", error);
        _links.Tell(EnvelopeOf(2, PeerReleaseTests.Stamp(1)), _peerLinks);
        _links.Tell(EnvelopeOf(3), ActorRefs.NoSender);
        _links.Tell(new LinksActor.Outbound(s_peer, new AdmitJournal(s_self, 4), 0));

        _links.Tell(EnvelopeOf(5, PeerReleaseTests.Stamp(2, EnvelopeStamp.OwnRelease)), _peerLinks);
        _links.Tell(new LinksActor.Outbound(s_peer, new AdmitJournal(s_self, 6), 0));

        ExpectDelivered(5);
        Assert.Equal(new AdmitJournal(s_self, 6), Assert.Single(_received.ExpectMsg<Envelope>(s_timeout).Messages));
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

    private sealed class Forwarder(IActorRef target) : UntypedActor
    {
        protected override void OnReceive(object message) => target.Forward(message);
    }
}

using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Remoting;

/// <summary>The test chooses the source of a connection, and the answer at the address that it announces.</summary>
[Trait("Category", "medium")]
public sealed class SecondProcessCheckTests : Akka.TestKit.Xunit2.TestKit
{
    private const ulong Cluster = 5, Original = 1, Second = 2;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(60);

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly SecondProcessCheck _check;
    private readonly Address _address;
    private HandshakeAnswer? _answer;
    private HandshakeAnswer? _answerAtIp;

    public SecondProcessCheckTests()
    {
        _listener.Start();
        _address = new Address("tcp", "paxi", "127.0.0.1", ((IPEndPoint)_listener.LocalEndpoint).Port);
        ClusterIds.Of(Sys).SetOwn(Cluster);
        var transport = Akka.Configuration.ConfigurationFactory.ParseString(
            "hostname = 127.0.0.1, port = 0, maximum-frame-size = 1m, connection-timeout = 15s");
        _check = new SecondProcessCheck(
            Sys, new SocketSettings(transport), (_, at, _) => Task.FromResult(at is null ? _answer : _answerAtIp),
            new PeerWarnings(NoLogger.Instance), CancellationToken.None);
    }

    [Fact]
    public async Task A_clone_stays_refused_while_its_original_restarts_and_until_the_name_leads_to_it()
    {
        _answer = AnswerOf(Original);
        Assert.Equal(AddressClaim.Refuted, await _check.CheckAsync(Peer(Second)));

        _answer = null;
        Assert.Equal(AddressClaim.Refuted, await _check.CheckAsync(Peer(Second)));
        Assert.Equal(AddressClaim.Unconfirmed, await _check.CheckAsync(Peer(uid: 3)));

        _answer = AnswerOf(Second);
        Assert.Equal(AddressClaim.Accepted, await _check.CheckAsync(Peer(Second)));
    }

    [Fact]
    public async Task A_clone_that_takes_the_name_is_refused_while_the_connected_voter_answers()
    {
        Connect(Original, PeerJournal.Voting);
        (_answer, _answerAtIp) = (AnswerOf(Second), AnswerOf(Original));
        Assert.Equal(AddressClaim.Refuted, await _check.CheckAsync(Peer(Second)));

        _answerAtIp = null;
        Assert.Equal(AddressClaim.Accepted, await _check.CheckAsync(Peer(Second)));
    }

    [Fact]
    public async Task A_restarted_voter_is_accepted_while_its_previous_connection_is_open()
    {
        Connect(Original, PeerJournal.Voting);
        _answer = _answerAtIp = AnswerOf(Second);

        Assert.Equal(AddressClaim.Accepted, await _check.CheckAsync(Peer(Second)));
    }

    [Fact]
    public async Task A_stale_record_of_a_replaced_machine_does_not_displace_the_connected_successor()
    {
        Connect(Second, PeerJournal.Voting);
        (_answer, _answerAtIp) = (AnswerOf(Original), AnswerOf(Second));

        Assert.Equal(AddressClaim.Unconfirmed, await _check.CheckAsync(Peer(Second)));
        Assert.Equal(AddressClaim.Refuted, await _check.CheckAsync(Peer(Original)));
    }

    [Fact]
    public async Task A_successor_is_admitted_beside_a_connected_machine_that_is_known_to_be_replaced()
    {
        _answer = _answerAtIp = AnswerOf(Original);
        Assert.Equal(AddressClaim.Refuted, await _check.CheckAsync(Peer(Second)));

        Connect(Original, PeerJournal.Wrong);
        Assert.Equal(AddressClaim.Unconfirmed, await _check.CheckAsync(Peer(Second)));
        _answer = null;
        Assert.Equal(AddressClaim.Unconfirmed, await _check.CheckAsync(Peer(Second)));
        _answer = AnswerOf(Second);
        Assert.Equal(AddressClaim.Accepted, await _check.CheckAsync(Peer(Second)));

        // The successor's journal is empty at first.
        Connect(Second, PeerJournal.Wrong);
        Assert.Equal(AddressClaim.Refuted, await _check.CheckAsync(Peer(Original)));
    }

    [Fact]
    public async Task A_peer_behind_NAT_is_accepted_also_after_a_restart()
    {
        foreach (var uid in (ulong[])[Original, Second])
        {
            _answer = AnswerOf(uid);
            Assert.Equal(AddressClaim.Accepted, await _check.CheckAsync(Peer(uid)));
        }
    }

    [Fact]
    public async Task Neither_a_client_nor_a_peer_at_its_own_address_is_dialled()
    {
        var direct = Peer(Original) with { From = new IPEndPoint(IPAddress.Loopback, 1) };

        Assert.Equal(AddressClaim.Accepted, await _check.CheckAsync(direct));
        Assert.Equal(AddressClaim.Accepted, await _check.CheckAsync(Peer(Second) with { Slot = Stream.Null }));
        Assert.False(_listener.Pending());
    }

    [Fact]
    public async Task A_stale_record_refutes_no_peer_with_a_new_IP_address()
    {
        var other = AnswerOf(Original);
        HandshakeAnswer?[] answers =
        [
            null,
            other with { Name = _address.WithHost("another-pod") },
            other with { Ids = new ProbeAnswer(Cluster + 1, 0) },
            other with { Ids = default, IsDenied = true },
        ];
        foreach (var answer in answers)
        {
            _answer = answer;
            Assert.Equal(AddressClaim.Unconfirmed, await _check.CheckAsync(Peer(Second)));
        }

        _listener.Stop();
        Assert.Equal(AddressClaim.Unconfirmed, await _check.CheckAsync(Peer(Second)));
    }

    [Fact]
    public async Task The_late_connection_of_a_process_that_has_ended_is_not_reported()
    {
        Sys.EventStream.Subscribe(TestActor, typeof(SecondProcessRefused));
        using (var ended = new TcpClient())
        {
            await ended.ConnectAsync((IPEndPoint)_listener.LocalEndpoint);
        }

        await _check.RefuseAsync(await _listener.AcceptSocketAsync(), Peer(Original));

        TestActor.Tell("nothing before this");
        await ExpectMsgAsync<string>(s_timeout);
    }

    [ExtendedFact]
    public async Task An_unconfirmed_peer_is_disconnected_when_the_original_returns()
    {
        using var clone = new TcpClient();
        await clone.ConnectAsync((IPEndPoint)_listener.LocalEndpoint);
        var connection = new SocketConnection(
            await _listener.AcceptSocketAsync(), 1 << 20, _address, _address, static _ => { }, Sys, Log);
        _answer = AnswerOf(Original);

        await _check.RecheckAsync(connection, Peer(Second)).WaitAsync(s_timeout);

        Assert.True(connection.IsClosed);
    }

    protected override void Dispose(bool disposing)
    {
        _listener.Dispose();
        base.Dispose(disposing);
    }

    private void Connect(ulong uid, PeerJournal journal)
    {
        var warnings = new PeerWarnings(NoLogger.Instance);
        var gate = new ClusterGate(Sys, _address, isDialled: false, probe: null!, warnings)
        {
            IsTrusted = true,
            PeerIp = IPAddress.Loopback,
            AccessCheck = new(RemoteAccess.Of(Sys).Control, _address, hasCredentials: false, warnings, probe: null!),
        };
        gate.Before(new ActorHandleEventListener(TestActor)).Notify(new InboundPayload(Peer(uid).Frame));
        ClusterIds.Of(Sys).Add(gate);
        ClusterIds.Of(Sys).Processes.OnEnvelope(PeerInfo.NameOf(_address), journal);
    }

    private HandshakeAnswer AnswerOf(ulong uid) =>
        new(_address, uid, new ProbeAnswer(Cluster, 0), IsDenied: false, TimeSpan.Zero);

    /// <summary>A replica whose source differs from the address that it announces.</summary>
    private AdmittedPeer Peer(ulong uid)
    {
        var handshake = new AkkaHandshake(_address, uid, "");
        var frame = new PeerInfo(Cluster, 0, IsClient: false).AppendTo(handshake.ToFrame());
        var caller = AccessRules.Off.Identify(null, null)!;
        return new(IPEndPoint.Parse("127.0.0.2:1"), Tls: null, frame, handshake, caller, Slot: null, "127.0.0.2",
            HasOnlyToken: false);
    }
}

using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Remoting;
using Paxi.Actors.Tests.Security;
using Paxi.Node.Configuration;
using Paxi.Node.Discovery;
using Xunit;

namespace Paxi.Node.Tests.Embedded;

/// <summary>The server here behaves as DotNetty often does: it answers a handshake only when more bytes come.</summary>
[Trait("Category", "processes")]
public sealed class TlsWakeUpTests : IDisposable
{
    private readonly TestAuthority _authority = new();
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(2));

    public TlsWakeUpTests() => _listener.Start();

    private Contact Shop => new("akka.ssl.tcp://shop@", "127.0.0.1", ((IPEndPoint)_listener.LocalEndpoint).Port);

    [Fact]
    public async Task The_command_gets_an_answer_and_disconnects_in_good_order()
    {
        var probe = ProtocolProbe.ExchangeAsync(Shop, TestAuthority.Files(_authority.Issue("client")), _timeout.Token);
        await using var server = await AnswerLateAsync();

        Assert.Equal(Shop, (await probe).There);
        var command = AkkaCommand.Heartbeat;
        while (command == AkkaCommand.Heartbeat)
        {
            command = await ReadAsync(server);
        }

        Assert.Equal(AkkaCommand.ShuttingDown, command);
    }

    [Fact]
    public async Task A_client_resolves_its_contact_point()
    {
        var settings = SettingsLoader.Of(
            "test", _authority.Issue("client").ToHocon().WithFallback($"paxi.address.\"1.1\" = \"{Shop}\""));
        using var system = ActorSystem.Create("client", AkkaLog.Off.WithFallback(SystemConfiguration.Client(settings)));

        var probe = ContactRoutes.Of(system).ProbeAsync(Shop.Remote, sendsToken: false, _timeout.Token);
        await using var server = await AnswerLateAsync();

        Assert.Equal("shop", (await probe)?.Name.System);
    }

    [Fact]
    public async Task A_replica_on_DotNetty_learns_whether_its_peer_has_users()
    {
        var files = TestAuthority.Files(_authority.Issue("client"));
        var probe = DotNettyAccessCheck.HasUsersAsync(Shop.Remote, Shop.Remote, files, TimeSpan.FromMinutes(2));
        await using var server = await AnswerLateAsync();

        Assert.False(await probe);
    }

    public void Dispose()
    {
        _timeout.Dispose();
        _listener.Dispose();
        _authority.Dispose();
    }

    private async Task<SslStream> AnswerLateAsync()
    {
        var tls = new SslStream(new NetworkStream(await _listener.AcceptSocketAsync(_timeout.Token), ownsSocket: true));
        await tls.AuthenticateAsServerAsync(
            TestAuthority.Files(_authority.Issue("node")).ServerOptions(true), _timeout.Token);
        await ReadAsync(tls);
        Assert.Equal(AkkaCommand.Heartbeat, await ReadAsync(tls));
        await tls.WriteAsync(ProtocolProbe.Frame("shop", Shop.Host, Shop.Port), _timeout.Token);
        return tls;
    }

    private async Task<AkkaCommand> ReadAsync(Stream stream)
    {
        var header = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(header, _timeout.Token);
        var frame = new byte[BitConverter.ToInt32(header)];
        await stream.ReadExactlyAsync(frame, _timeout.Token);
        return AkkaInstruction.CommandOf(frame);
    }
}

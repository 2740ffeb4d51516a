using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Serialization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Actors.Tests.Hosting;
using Paxi.Tests;
using Xunit;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Tests.Security;

/// <summary>With TLS, a client needs only the CA and a token.</summary>
[Trait("Category", "medium")]
public sealed class TokenWithoutCertificateTests(RuledReplica replica) : IClassFixture<RuledReplica>
{
    private const string NoCredentials = "needs a user's token or a client certificate";

    private static readonly Address s_stranger = new("ssl.tcp", "somebody", "127.0.0.1", 1);

    private SecureNode Node => replica.Node;

    private PaxiTlsOptions OnlyAuthority => new() { Authority = replica.Authority.Root };

    [Theory]
    [InlineData("127.0.0.1:PORT", "of-writer", null)]
    [InlineData("akka.ssl.tcp://paxi@127.0.0.1:PORT", "of-replicas", null)]
    [InlineData("127.0.0.1:PORT", "of-reader", "reader lacks the permission write")]
    [InlineData("127.0.0.1:PORT", "wrong", "the token matches no user")]
    public async Task The_token_of_a_connection_string_decides(string contact, string token, string? denial)
    {
        await using var client = PaxiClient.Connect(
            $"{contact.Replace("PORT", $"{Node.Ports[0]}", StringComparison.Ordinal)},{OptionsFor(token)}");

        var reply = await client.SendAsync(new Set("a", "b"));

        Assert.Equal(denial is null ? FailureKind.None : FailureKind.PermissionDenied, reply.FailureKind);
        Assert.Equal(denial is null ? Outcome.Done : Outcome.Failed, reply.Outcome);
        Assert.Contains(denial ?? "", reply.Error ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_configuration_section_needs_no_certificate()
    {
        var section = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Replicas:1.1"] = $"{Node.Address}",
            ["Timeout"] = "00:01:00",
            ["Tls:Authority"] = replica.Authority.Root,
            ["Token"] = "of-writer",
        }).Build();
        await using var services = new ServiceCollection().AddLogging().AddPaxiClient(section).BuildServiceProvider();

        Assert.Null((await services.GetRequiredService<IPaxiClient>().SendAsync(new Set("a", "b"))).Error);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_hosted_client_needs_no_certificate(bool hasConnectionString)
    {
        var section = OnlyAuthority.ToHocon().WithFallback(
            ConfigurationFactory.ParseString("paxi.access.token = of-writer"));
        using var host = Host(akka => _ = hasConnectionString
            ? akka.AddHocon(section, HoconAddMode.Prepend).WithPaxiClient($"127.0.0.1:{Node.Ports[0]}")
            : akka.WithPaxiClient(HostedOptions()));
        await host.StartAsync();
        var client = PaxiExtension.Get(host.Services.GetRequiredService<ActorSystem>()).Client;

        Assert.Null((await client.SendAsync(new Set("a", "b") { Timeout = SecureNode.WaitTimeout })).Error);
        await host.StopAsync();
    }

    [Fact]
    public async Task The_remoting_of_an_application_needs_a_certificate()
    {
        using var host = Host(akka => akka
            .AddHocon(CounterHosts.Remoting(0), HoconAddMode.Prepend).WithPaxiClient(HostedOptions()));

        var fault = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());

        Assert.Contains("paxi.tls.certificate is not set", $"{fault}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("of-writer", SecureNode.Akkas)]
    public void A_client_without_a_token_or_on_DotNetty_needs_a_certificate(string token, string transport)
    {
        var fault = Assert.Throws<ConfigurationException>(() => Node.Connect(OnlyAuthority, token, transport));

        Assert.StartsWith("paxi.tls.certificate is not set", fault.Message, StringComparison.Ordinal);
    }

    /// <summary>The handshake has a valid token. If it were decoded, the peer would be admitted.</summary>
    [Theory]
    [InlineData("", NoCredentials)]
    [InlineData("PXT1\0\0", NoCredentials)]
    [InlineData("PXT1\u0001\u0004", NoCredentials)]
    [InlineData("PXT1\u0005\0wrong", ClientFilter.UnknownToken)]
    [InlineData("PXT1\u0008\0of-admin", null)]
    public async Task No_frame_is_decoded_and_nobody_is_anonymous_until_a_token_matches(string preamble, string? denial)
    {
        await using var node = new SecureNode(replica.Authority.Issue("replica"), $"""
            {RuledReplica.Rules}
            paxi.access.anonymous = [read, write]
            akka.remote.dot-netty.tcp.connection-timeout = 10m
            """).WithReplica();
        using var peer = await RawPeer.DialAsync(node.Ports[0], OnlyAuthority);
        await peer.Stream.WriteAsync(System.Text.Encoding.ASCII.GetBytes(preamble));

        var answer = (await peer.GreetAsync(token: "of-admin"))!.Value;

        // This message is answered both for an admitted peer, and for one with a certificate and a wrong token.
        await peer.SendAsync(MessageTo(node, "/user/paxi/roster", new byte[] { byte.MaxValue }).ToFrame());
        if (denial is null)
        {
            Assert.Equal("", answer.Cookie);
            Assert.NotNull(await peer.ReadMessageAsync());
            return;
        }

        for (var sent = 0; sent <= UnauthenticatedStream.MaxBytes; sent += 1000)
        {
            await peer.SendAsync(AkkaInstruction.ToFrame(AkkaCommand.Heartbeat, new byte[1000]));
        }

        Assert.Contains(denial, answer.Cookie, StringComparison.Ordinal);
        Assert.Null(await peer.ReadAsync());
        await node.SaysAsync("bytes without authenticating");
        Assert.Equal(denial == ClientFilter.UnknownToken ? 1 : 0, node.Lines(ClientFilter.UnknownToken).Length);
    }

    [Theory]
    [InlineData("")]
    [InlineData("PXT1\u0008\0of-")]
    [InlineData("not a preamble")]
    public async Task A_peer_that_completes_no_token_is_disconnected(string beginning)
    {
        await using var node = new SecureNode(
            replica.Authority.Issue("replica"),
            $"{RuledReplica.Rules}\nakka.remote.dot-netty.tcp.connection-timeout = 3s");
        using var peer = await RawPeer.DialAsync(node.Ports[0], OnlyAuthority);
        await peer.Stream.WriteAsync(System.Text.Encoding.ASCII.GetBytes(beginning));

        Assert.Null(await peer.ReadMessageAsync());
        await node.SaysAsync("no handshake within 3 s");
    }

    [Fact]
    public async Task The_first_token_identifies_the_peer()
    {
        using var peer = await RawPeer.DialAsync(Node.Ports[0], OnlyAuthority);
        await peer.Stream.WriteAsync(TokenPreamble.Of("of-reader"));
        await peer.GreetAsync(token: "of-admin");

        var change = new byte[] { (byte)AdminOperation.ChangeQuota };
        await peer.SendAsync(MessageTo(Node, "/user/paxi/roster", change).ToFrame());

        var answer = System.Text.Encoding.UTF8.GetString((await peer.ReadMessageAsync())!.Value.Payload.Bytes.Span);
        Assert.Contains("reader lacks the permission members", answer, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_token_of_the_replicas_allows_only_the_messages_of_a_client()
    {
        await using var node = new SecureNode(replica.Authority.Issue("replica"), RuledReplica.Rules).WithReplica();
        using var peer = await RawPeer.DialAsync(node.Ports[0], OnlyAuthority);
        await peer.Stream.WriteAsync(TokenPreamble.Of("of-replicas"));
        await peer.GreetAsync(PaxiSettings.SystemName);

        await peer.SendAsync(MessageTo(node, "/system", new Identify(1)).ToFrame());

        Assert.Null(await peer.ReadMessageAsync());
        await node.SaysAsync("which no client sends");
    }

    [Fact]
    public async Task A_valid_token_does_not_excuse_an_invalid_certificate()
    {
        using var foreign = new TestAuthority();
        var alien = foreign.Issue("alien");
        alien.Authority = replica.Authority.Root;

        foreach (var files in (PaxiTlsOptions[])[alien, replica.Authority.Issue("old", isExpired: true)])
        {
            await using var client = Node.Connect(files, "of-writer");
            await UntilFailsAsync(client, "it may have rejected paxi.tls.certificate");
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData(SecureNode.Akkas)]
    [Trait("Category", "processes")]
    public async Task A_replica_without_users_needs_a_certificate_and_the_client_says_so(string transport)
    {
        await using var node = new SecureNode(replica.Authority.Issue("replica"), transport).WithReplica();
        await using var listed = node.Connect(OnlyAuthority, "any");
        await using var contacted = PaxiClient.Connect($"127.0.0.1:{node.Ports[0]},{OptionsFor("any")}");

        await UntilFailsAsync(listed, "needs a client certificate");
        await UntilFailsAsync(contacted, "needs a client certificate");
    }

    [Theory]
    [InlineData(true, "is not valid for the host 127.0.0.1")]
    [InlineData(false, "was not issued by a CA in paxi.tls.authority")]
    public async Task An_unverified_server_gets_no_token(bool isTrusted, string error)
    {
        using var foreign = new TestAuthority();
        var files = isTrusted ? replica.Authority.Issue("other", host: "127.0.0.9") : foreign.Issue("other");
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using var client = PaxiClient.Connect($"{listener.LocalEndpoint},{OptionsFor("secret")}");
        var failure = UntilFailsAsync(client, error);
        List<int> received = [];

        var next = listener.AcceptSocketAsync();
        for (; await Task.WhenAny(failure, next) == next; next = listener.AcceptSocketAsync())
        {
            using var socket = await next;
            received.Add(await ReadAsync(socket));
        }

        await failure;
        Assert.Equal(0, received.Max());

        async Task<int> ReadAsync(Socket socket)
        {
            await using var tls = new SslStream(new NetworkStream(socket));
            try
            {
                await tls.AuthenticateAsServerAsync(TestAuthority.Files(files).ServerOptions(false));
                return await tls.ReadAsync(new byte[1]);
            }
            catch (Exception closed) when (closed is AuthenticationException or IOException)
            {
                return 0;
            }
        }
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task Revoking_a_token_ends_its_connections()
    {
        var rules = replica.Authority.PathOf("rules.hocon");
        await File.WriteAllTextAsync(rules, "users.app { token = old, may = [read, write] }");
        await using var node = new SecureNode(
            replica.Authority.Issue("replica"), $"paxi.access.rules-file = {SettingsLoader.Quote(rules)}")
            .WithReplica();
        await using var client = node.Connect(OnlyAuthority, "old");
        Assert.Null((await client.SendAsync(new Set("a", "b"))).Error);
        using var peer = await RawPeer.DialAsync(node.Ports[0], OnlyAuthority);
        await peer.Stream.WriteAsync(TokenPreamble.Of("old"));

        // The next token is in the handshake, where it must not keep the connection open.
        Assert.Equal("", (await peer.GreetAsync(token: "new"))!.Value.Cookie);
        await File.WriteAllTextAsync(rules, "users.app { token = new, may = [read, write] }");
        RemoteAccess.Of(node.System).Control.Reload();

        Assert.Null(await peer.ReadMessageAsync());
        await Polling.Default.UntilAsync(
            async () => (await client.SendAsync(new Get("a"))).FailureKind == FailureKind.PermissionDenied);
        await using var renewed = node.Connect(OnlyAuthority, "new");
        Assert.Null((await renewed.SendAsync(new Get("a"))).Error);
    }

    private static IHost Host(Action<AkkaConfigurationBuilder> configure) =>
        new HostBuilder().ConfigureServices(services => services.AddAkka("shop", configure)).Build();

    private static AkkaMessage MessageTo(SecureNode node, string path, object message)
    {
        var serializer = node.System.Serialization.FindSerializerFor(message);
        var payload = new AkkaPayload(
            serializer.ToBinary(message), serializer.Identifier, Serialization.ManifestFor(serializer, message));
        return new AkkaMessage($"{node.Address}{path}", payload, $"{AliasedConnection.UriOf(s_stranger)}/temp/a");
    }

    /// <summary>A command may end before the first connection has.</summary>
    private static Task UntilFailsAsync(PaxiClient client, string error) => Polling.Default.UntilAsync(async () =>
    {
        var reply = await client.SendAsync(new Set("a", "b") { Timeout = TimeSpan.FromMilliseconds(500) });
        Assert.Equal(Outcome.Failed, reply.Outcome);
        return reply.Error!.Contains(error, StringComparison.Ordinal);
    });

    private string OptionsFor(string token) => $"authority={replica.Authority.Root},token={token},timeout=60s";

    private PaxiClientOptions HostedOptions() =>
        new() { Addresses = [new(Node.Id, Node.Address)], Tls = OnlyAuthority, Token = "of-writer" };
}

using System.Net;
using System.Net.Sockets;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using Paxi.Node.Cli;
using Paxi.Node.Configuration;
using Paxi.Node.HttpCommon;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

/// <summary>Names, ports and sections <c>akka</c> as people have them.</summary>
[Trait("Category", "medium")]
public sealed class AddressTests : ConfigurationFiles
{
    private static readonly Set AnyWrite = new("k", "v"u8.ToArray());

    [Fact]
    public async Task The_error_for_a_wrong_host_name_shows_both_addresses()
    {
        await using var cluster = new TestCluster(1, "journal = memory");
        await cluster.StartAsync(1);
        var own = cluster.Settings.Replicas[0].Remote;
        var called = own.WithHost("localhost");
        await using var access = new ClusterAccess(Load($"paxi {{ address.\"1.1\" = \"{called}\", client.timeout = 500ms }}"));

        await cluster.UntilAsync("the error names both", async () =>
            (await access.SendAsync(AnyWrite, null, CancellationToken.None)).Error!
            .Contains($"identifies itself as {own} and drops messages for {called}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_section_of_an_application_serves_replica_and_client()
    {
        await using var cluster = new TestCluster(1, "journal = memory", """
            akka {
              loggers = ["Akka.Logger.Serilog.SerilogLogger, Akka.Logger.Serilog"]
              logger-formatter = "Akka.Logger.Serilog.SerilogLogMessageFormatter, Akka.Logger.Serilog"
              actor.provider = "Akka.Actor.LocalActorRefProvider"
              remote.dot-netty.tcp { port = 0, public-hostname = localhost, hostname = null }
            }
            """);
        await cluster.StartAsync(1);
        await using var access = new ClusterAccess(cluster.Settings);

        Assert.Equal(Outcome.Done, (await access.SendAsync(AnyWrite, null, CancellationToken.None)).Outcome);
    }

    [Fact]
    public async Task A_replica_listens_at_the_port_inside_and_is_reached_at_the_published_one()
    {
        var inside = FreePorts.Take(1)[0];
        await using var cluster = new TestCluster(1, "journal = memory", $"akka.remote.dot-netty.tcp.port = {inside}");
        await cluster.StartAsync(1);
        using var published = new TcpListener(IPAddress.Loopback, cluster.Settings.Replicas[0].Remote.Port!.Value);
        published.Start();
        _ = ForwardAsync(published, inside);
        await using var access = new ClusterAccess(cluster.Settings);

        Assert.Equal(Outcome.Done, (await access.SendAsync(AnyWrite, null, CancellationToken.None)).Outcome);
    }

    [Theory]
    [InlineData("5", "akka.remote.dot-netty.tcp.port = 5 works only in a process with one replica, and paxi.address.\"1.1\" = ")]
    [InlineData("http", "akka.remote.dot-netty.tcp.port = http: it must be 1 to 65535")]
    public void An_invalid_bind_port_is_reported(string port, string message)
    {
        var settings = Load($"paxi {{ {Three} }}\nakka.remote.dot-netty.tcp.port = {port}");

        Assert.StartsWith(message, Assert.Throws<ConfigurationException>(() => PortCheck.Check(settings, settings.Replicas)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("[::1]", "0.0.0.0", "[::1]:1 is IPv6, but akka.remote.dot-netty.tcp.hostname = 0.0.0.0 listens only on IPv4")]
    [InlineData("127.0.0.1", "::1", "127.0.0.1:1 is IPv4, but akka.remote.dot-netty.tcp.hostname = ::1 listens only on IPv6")]
    [InlineData("127.0.0.1", "::", null)]
    [InlineData("127.0.0.1", "0.0.0.0", null)]
    [InlineData("localhost", "0.0.0.0", null)]
    public void An_address_of_a_family_on_which_nothing_listens_is_named_with_what_listens(string host, string bound, string? said)
    {
        var settings = Load($"paxi.address.\"1.1\" = \"akka.tcp://paxi@{host}:1\"\nakka.remote.dot-netty.tcp.hostname = \"{bound}\"");

        var warning = PortCheck.OtherFamily(settings, settings.Replicas[0]);

        Assert.Equal(said is null, warning is null);
        Assert.Contains(said ?? "", warning ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void No_proxy_of_the_environment_is_asked()
    {
        var handler = new SocketsHttpHandler();
        using var client = RestClient.Create(handler, AccessRules.Off, null);

        Assert.False(handler.UseProxy);
    }

    /// <summary>As a container's runtime does; it ends with the listener.</summary>
    private static async Task ForwardAsync(TcpListener published, int inside)
    {
        while (true)
        {
            _ = JoinAsync(await published.AcceptTcpClientAsync());
        }

        async Task JoinAsync(TcpClient accepted)
        {
            using var outer = accepted;
            using var inner = new TcpClient();
            await inner.ConnectAsync(IPAddress.Loopback, inside);
            await Task.WhenAny(outer.GetStream().CopyToAsync(inner.GetStream()), inner.GetStream().CopyToAsync(outer.GetStream()));
        }
    }
}

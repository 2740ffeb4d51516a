using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Paxi.Node.Tests.Cli;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

/// <summary>What a start says of open ports, and what no error says.</summary>
public sealed class SecrecyTests : CommandLineSpec
{
    [Theory]
    [InlineData("akka.tcp://paxi@127.0.0.1:1", "http://localhost:2", false, null)]
    [InlineData("akka.tcp://paxi@[::1]:1", "http://0.0.0.0:2", false, "listens at 0.0.0.0:2 without TLS and access control")]
    [InlineData("akka.tcp://paxi@a.example:1", "http://a.example:2", true, "listens at a.example:1, a.example:2 without TLS:")]
    [InlineData("akka.ssl.tcp://paxi@a.example:1", "http://a.example:2", true, "listens at a.example:2 without TLS:")]
    [InlineData("akka.ssl.tcp://paxi@a.example:1", "https://a.example:2", false, "without access control")]
    [InlineData("akka.ssl.tcp://paxi@a.example:1", "https://a.example:2", true, null)]
    public void Ports_that_others_reach_are_named_unless_they_are_protected(string remote, string rest, bool hasUsers, string? said)
    {
        var settings = Load(hasUsers ? "paxi.access.users.a { token = t, may = [read] }" : "paxi.admin = off");
        var replica = new ReplicaAddress(settings.Ids[0], Akka.Actor.Address.Parse(remote), new Uri(rest));

        var warning = Exposure.Warning(settings, [replica], settings.Akka);

        Assert.Equal(said is null, warning is null);
        Assert.Contains(said ?? "", warning ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void The_port_that_is_open_here_is_named()
    {
        var settings = Load("akka.remote.dot-netty.tcp { hostname = \"0.0.0.0\", port = 5000 }");

        Assert.StartsWith("listens at 0.0.0.0:5000 without", Exposure.Warning(settings, settings.Replicas, settings.Akka), StringComparison.Ordinal);
    }

    [Fact]
    public void An_IPv6_host_is_named_in_brackets()
    {
        var settings = Load("akka.remote.dot-netty.tcp { hostname = \"::\", port = 5000 }");

        Assert.StartsWith("listens at [::]:5000 without", Exposure.Warning(settings, settings.Replicas, settings.Akka), StringComparison.Ordinal);
    }

    [Fact]
    public void The_exposure_warning_uses_the_bind_address_instead_of_the_announced_one()
    {
        var settings = Load("akka.remote.dot-netty.tcp.hostname = \"0.0.0.0\"");

        Assert.StartsWith("listens at 0.0.0.0:4111 without", Exposure.Warning(settings, settings.Replicas, settings.Akka), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("paxi.access.token s3cr3t")]
    [InlineData("paxi.access.token = s3cr3t^")]
    [InlineData("paxi.access.token = \"s3cr3t\\q\"")]
    [InlineData("paxi.tls.password = @s3cr3t")]
    public void An_error_of_syntax_quotes_no_secret(string text) =>
        Assert.DoesNotContain("s3cr3t", Assert.Throws<ConfigurationException>(() => Load(text)).ToString(), StringComparison.Ordinal);

    [Theory]
    [InlineData("paxi.access.token = s3cr3t//s3cr3t=")]
    [InlineData("paxi.access.users.a { token: s3cr3t#s3cr3t\n may = [read] }")]
    [InlineData("paxi.tls { \"password\" =\n s3cr3t//s3cr3t\n }")]
    public void A_secret_that_a_comment_may_cut_short_gets_a_warning_that_does_not_print_it(string text)
    {
        var settings = Load(text);
        var machine = MachineSettings.Load(settings.Source, SettingsOverrides.None);

        var warning = Assert.Single(settings.Warnings);
        Assert.Matches(@"own\.hocon:\d: the (token|password) ends at (//|#), which begins a comment", warning);
        Assert.DoesNotContain("s3cr3t", warning, StringComparison.Ordinal);
        Assert.Equal([warning], SharedSettings.Create("a replica", settings.Replicas, [], machine).Warnings);
    }

    [Theory]
    [InlineData("\"a//b\"//comment", "a//b")]
    [InlineData("ab //comment", "ab")]
    [InlineData("ab# comment", "ab")]
    [InlineData("ab#comment", "ab", 1)]
    [InlineData("ab//comment", "ab", 1)]
    [InlineData("${SECRECY_TOKEN}#comment", "a//b")]
    public void A_token_beside_a_comment_is_read_completely(string value, string token, int warnings = 0)
    {
        Environment.SetEnvironmentVariable("SECRECY_TOKEN", "a//b");

        var settings = Load($"paxi.access.token = {value}");

        Assert.Equal(token, settings.Section.GetString("access.token"));
        Assert.Equal(warnings, settings.Warnings.Count);
    }

    private PaxiSettings Load(string text) => PaxiSettings.Load(Write("own.hocon", text), new SettingsOverrides { Zones = 1, Nodes = 1 });
}

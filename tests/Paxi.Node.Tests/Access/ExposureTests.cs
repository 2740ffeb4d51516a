using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Paxi.Node.Configuration;
using Paxi.Node.Tests.Configuration;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Access;

/// <summary>Which servers may start.</summary>
[Trait("Category", "medium")]
public sealed class ExposureTests : ConfigurationFiles
{
    private readonly int[] _ports = [.. FreePorts.Take(2)];

    public static TheoryData<string> OpenPorts { get; } =
    [
        "akka.remote.dot-netty.tcp.hostname = \"0.0.0.0\"",
        "paxi.http-address.\"1.1\" = \"http://replica.example:PORT\"",
        "paxi.etcd-address.\"1.1\" = \"http://replica.example:PORT\"",
    ];

    [Theory]
    [MemberData(nameof(OpenPorts))]
    public void A_port_that_other_machines_reach_needs_users_or_anonymous(string port)
    {
        var refusal = Assert.Throws<ConfigurationException>(() => Check(port));

        Assert.Contains("add paxi.access.anonymous = [read, write]", refusal.Message, StringComparison.Ordinal);
        Check($"{port}\npaxi.access.anonymous = [read, write]");
        Check($"{port}\npaxi.access.users.replicas {{ token = t, may = [replicate] }}");
    }

    [Fact]
    public void Loopback_needs_neither() => Check("paxi.http-address.\"1.1\" = \"http://localhost:PORT\"");

    [Theory]
    [InlineData("http-address", "https")]
    [InlineData("http-address", "http")]
    [InlineData("etcd-address", "https")]
    public void With_TLS_no_port_serves_callers_without_a_certificate_by_default(string setting, string scheme)
    {
        using var authority = new Paxi.Actors.Tests.Security.TestAuthority();
        var files = authority.Issue("replica");
        var tls = new SettingsOverrides
        {
            Authority = files.Authority,
            Certificate = files.Certificate,
            Key = files.Key,
        };

        var refusal = Assert.Throws<ConfigurationException>(
            () => Check($"paxi.{setting}.\"1.1\" = \"{scheme}://127.0.0.1:PORT\"", tls));

        Assert.StartsWith("callers without a certificate could use", refusal.Message, StringComparison.Ordinal);
        Check("akka.remote.dot-netty.tcp.hostname = \"0.0.0.0\"", tls);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("ssl.require-mutual-authentication = off", false)]
    [InlineData("ssl.suppress-validation = on", false)]
    public void The_TLS_of_Akka_protects_its_port_if_it_checks_callers(string setting, bool starts)
    {
        var settings = Load("paxi.address.\"1.1\" = \"akka.tcp://paxi@replica.example:1\"");
        var self = settings.Replicas[0] with { Remote = settings.Replicas[0].Remote.WithProtocol("akka.ssl.tcp") };
        var akka = $"akka.remote.dot-netty.tcp {{ enable-ssl = on\n{setting}\n}}";

        var refusal = Record.Exception(() => Exposure.Check(settings, [self], akka));

        Assert.Equal(starts ? null : typeof(ConfigurationException), refusal?.GetType());
    }

    private void Check(string lines, SettingsOverrides? tls = null)
    {
        var address = $"{(tls is null ? "akka.tcp" : "akka.ssl.tcp")}://paxi@127.0.0.1:{_ports[0]}";
        var settings = Load($"paxi.address.\"1.1\" = \"{address}\"\n{lines.Replace("PORT", $"{_ports[1]}")}", tls);
        PortCheck.Check(settings, settings.Replicas);
    }
}

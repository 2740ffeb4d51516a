using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Remote.Transport.DotNetty;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Node.Configuration;
using Paxi.Node.Tests.Configuration;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Access;

/// <summary>Which servers may start.</summary>
[Trait("Category", "medium")]
public sealed class ExposureTests : ConfigurationFiles
{
    private const string OtherHost = "paxi.address.\"1.1\" = \"akka.tcp://paxi@replica.example:1\"";
    private const string Users = "paxi.access.users.replicas { token = t, may = [replicate] }";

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
    }

    [Theory]
    [MemberData(nameof(OpenPorts))]
    public void A_port_with_users_that_other_machines_reach_needs_TLS_or_clear_text(string port)
    {
        foreach (var more in new[] { "", "paxi.access.anonymous = [read, write]", "paxi.access.clear-text = off" })
        {
            var refusal = Assert.Throws<ConfigurationException>(() => Check($"{port}\n{Users}\n{more}"));
            Assert.Matches("without TLS.*paxi.access.clear-text = on.*PAXI_CLEAR_TEXT=on", refusal.Message);
        }

        Check($"{port}\n{Users}\n{ClearText.Setting}");
    }

    [Theory]
    [MemberData(nameof(OpenPorts))]
    public void Clear_text_does_not_say_who_may_call(string port) =>
        Assert.Throws<ConfigurationException>(() => Check($"{port}\n{ClearText.Setting}"));

    [Theory]
    [InlineData("http-address")]
    [InlineData("etcd-address")]
    public void TLS_on_one_port_does_not_cover_an_http_address(string setting)
    {
        using var authority = new Paxi.Actors.Tests.Security.TestAuthority();
        var tls = Issue(authority);
        var lines = $"{Users}\nakka.remote.dot-netty.tcp.hostname = \"0.0.0.0\"\npaxi.{setting}.\"1.1\" = ";

        var refusal = Assert.Throws<ConfigurationException>(() => Check($"{lines}\"http://a.example:PORT\"", tls));

        Assert.Contains($"reach a.example:{_ports[1]} without TLS", refusal.Message, StringComparison.Ordinal);
        Check($"{lines}\"https://a.example:PORT\"", tls);
        Check($"{lines}\"http://127.0.0.1:PORT\"", tls);
    }

    [Theory]
    [InlineData("")]
    [InlineData(Users)]
    public void Loopback_needs_no_setting(string users) =>
        Check($"paxi.http-address.\"1.1\" = \"http://localhost:PORT\"\n{users}");

    [Theory]
    [InlineData("on", true)]
    [InlineData("1", true)]
    [InlineData("off", false)]
    [InlineData("", false)]
    [InlineData(null, false)]
    public void The_variable_for_clear_text_must_be_on(string? value, bool isOn) =>
        Assert.Equal(isOn, ClearText.IsOn(value));

    [Theory]
    [InlineData("http-address", "https")]
    [InlineData("http-address", "http")]
    [InlineData("etcd-address", "https")]
    public void With_TLS_no_port_serves_callers_without_a_certificate_by_default(string setting, string scheme)
    {
        using var authority = new Paxi.Actors.Tests.Security.TestAuthority();
        var tls = Issue(authority);

        var refusal = Assert.Throws<ConfigurationException>(
            () => Check($"paxi.{setting}.\"1.1\" = \"{scheme}://127.0.0.1:PORT\"", tls));

        Assert.StartsWith("callers without a certificate could use", refusal.Message, StringComparison.Ordinal);
        Check("akka.remote.dot-netty.tcp.hostname = \"0.0.0.0\"", tls);
    }

    [Fact]
    public void The_TLS_of_Akka_does_not_say_who_may_call()
    {
        var settings = Load(OtherHost);

        var refusal = Assert.Throws<ConfigurationException>(
            () => Exposure.Check(settings, [WithTls(settings)], "akka.remote.dot-netty.tcp.enable-ssl = on"));

        Assert.Contains("replace it with paxi.tls", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Paxis_TLS_protects_DotNetty_unless_the_application_has_replaced_its_setup()
    {
        using var authority = new Paxi.Actors.Tests.Security.TestAuthority();
        var settings = Load(OtherHost.Replace("akka.tcp", "akka.ssl.tcp"), Issue(authority));
        var setup = settings.Tls!.ForAkkasTransport();
        using var own = ActorSystem.Create("own", ActorSystemSetup.Create(setup));
        using var other = ActorSystem.Create(
            "other", ActorSystemSetup.Create(new DotNettySslSetup(setup.Certificate, suppressValidation: true)));

        Exposure.Check(settings, WithTls(settings), own);
        var refusal = Assert.Throws<ConfigurationException>(() => Exposure.Check(settings, WithTls(settings), other));

        Assert.Matches("UsePaxiTransport.*PAXI_ANONYMOUS", refusal.Message);
    }

    [Theory]
    [InlineData("read,write", true)]
    [InlineData("read, write", true)]
    [InlineData("[write, read]", true)]
    [InlineData("read", false)]
    [InlineData("read,write,members", false)]
    [InlineData(null, false)]
    public void The_variable_may_be_spelled_like_the_setting(string? value, bool isStated) =>
        Assert.Equal(isStated, OpenAccess.IsStatedBy(value));

    private static SettingsOverrides Issue(Paxi.Actors.Tests.Security.TestAuthority authority)
    {
        var files = authority.Issue("replica");
        return new SettingsOverrides { Authority = files.Authority, Certificate = files.Certificate, Key = files.Key };
    }

    private static ReplicaAddress WithTls(PaxiSettings settings) =>
        settings.Replicas[0] with { Remote = settings.Replicas[0].Remote.WithProtocol("akka.ssl.tcp") };

    private void Check(string lines, SettingsOverrides? tls = null)
    {
        var address = $"{(tls is null ? "akka.tcp" : "akka.ssl.tcp")}://paxi@127.0.0.1:{_ports[0]}";
        var settings = Load($"paxi.address.\"1.1\" = \"{address}\"\n{lines.Replace("PORT", $"{_ports[1]}")}", tls);
        PortCheck.Check(settings, settings.Replicas);
    }
}

using System.Diagnostics.Metrics;
using System.Net.Security;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Security;
using Paxi.Actors.Tests.Hosting;
using Paxi.Protocols;
using Paxi.TestKit.Ports;
using Xunit;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Tests.Security;

/// <summary>TLS on Akka.Remote, on both transports, over loopback.</summary>
[Trait("Category", "medium")]
public sealed class TlsTests : IDisposable
{
    private readonly TestAuthority _authority = new();

    public void Dispose() => _authority.Dispose();

    /// <summary>Two replicas, so that every write needs the connection between them.</summary>
    [Theory]
    [InlineData("", "", "")]
    [InlineData(SecureNode.Akkas, "", SecureNode.Akkas)]
    [Trait("Category", "processes")]
    public async Task Replicas_and_a_client_work_over_TLS(string one, string other, string ofClient)
    {
        var ports = FreePorts.Take(2).ToArray();
        await using var first = new SecureNode(_authority.Issue("a"), one, ports).WithReplica();
        await using var second = new SecureNode(_authority.IssuePkcs12("b", "se\"cret"), other, ports, 1).WithReplica();
        await using var client = first.Connect(_authority.Issue("c", use: ofClient == "" ? TestAuthority.ClientOnly : null), hocon: ofClient);
        var large = new byte[1 << 20];
        new Random(1).NextBytes(large);
        Assert.Equal(Outcome.Done, (await client.SendAsync(new Set("k", large))).Outcome);
        Assert.Equal(large, (await client.SendAsync(new Get("k"))).Value!.Value.ToArray());
        Assert.Equal("akka.ssl.tcp", first.Address.Protocol);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "processes")]
    public async Task An_application_embeds_a_replica_with_its_own_TLS_or_with_the_option(bool isOwn)
    {
        var (port, self, files) = (FreePorts.Take(1)[0], new ReplicaId(1, 1), _authority.IssuePkcs12("shop", "secret"));
        var own = ConfigurationFactory.ParseString($$"""
            akka.remote.dot-netty.tcp {
              enable-ssl = on
              ssl { suppress-validation = on, certificate { path = {{SettingsLoader.Quote(files.Certificate!)}}, password = secret } }
            }
            """);
        var address = new Address("akka.ssl.tcp", "shop", "127.0.0.1", port);
        using var host = new HostBuilder().ConfigureServices(services => services.AddAkka("shop", (akka, _) => akka
            .AddHocon(isOwn ? own.WithFallback(CounterHosts.Remoting(port)) : CounterHosts.Remoting(port), HoconAddMode.Prepend)
            .WithPaxi(new PaxiOptions
            {
                Self = self,
                Addresses = [KeyValuePair.Create(self, address)],
                Protocol = ProtocolList.Find("paxos"),
                Settings = ConfigurationFactory.ParseString("journal = memory"),
                Tls = isOwn ? null : files,
            }))).Build();
        await host.StartAsync();
        var mine = _authority.Issue("web");
        var section = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Replicas:1.1"] = address.ToString(),
            ["Timeout"] = "00:01:00",
            ["Tls:Certificate"] = mine.Certificate,
            ["Tls:Key"] = mine.Key,
            ["Tls:Authority"] = mine.Authority,
        }).Build();
        await using (var services = new ServiceCollection().AddLogging().AddPaxiClient(section).BuildServiceProvider())
        {
            Assert.Equal(Outcome.Done, (await services.GetRequiredService<IPaxiClient>().SendAsync(new Set("k", new byte[1]))).Outcome);
        }

        await host.StopAsync();
    }

    [Theory]
    [InlineData("")]
    [InlineData(SecureNode.Akkas)]
    [Trait("Category", "processes")]
    public async Task A_peer_without_a_valid_certificate_is_refused_counted_and_named_once(string transport)
    {
        var counted = 0L;
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, to) =>
        {
            if (instrument is { Meter.Name: "Paxi", Name: "paxi.security.refused" })
            {
                to.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, count, _, _) => Interlocked.Add(ref counted, count));
        listener.Start();
        using var foreign = new TestAuthority();
        await using var node = new SecureNode(_authority.Issue("a"), transport);
        var alien = foreign.Issue("alien");
        alien.Authority = _authority.Root;
        (PaxiTlsOptions Files, string From, string Line)[] peers =
        [
            (alien, "127.0.0.2", "its certificate CN=alien was not issued by a CA in paxi.tls.authority"),
            (_authority.Issue("old", isExpired: true), "127.0.0.3", "its certificate CN=old has expired"),
            (new PaxiTlsOptions { Authority = _authority.Root }, "127.0.0.4", transport == "" ? "it presented no certificate" : "did not provide a certificate"),
        ];
        var tries = peers.Concat(peers).Select(peer => IsTakenAsync(node, peer.Files, peer.From)).ToArray();
        await Task.WhenAll(peers.Select(peer => node.SaysAsync(peer.Line)));
        await SecureNode.UntilAsync(() => Interlocked.Read(ref counted) >= (transport == "" ? 6 : 4));
        Assert.True(await IsTakenAsync(node, _authority.Issue("good")));
        await RequireNoneTakenAsync(transport, tries);
        Assert.Single(node.Lines("refused 127.0.0.2 "));
        Assert.Single(node.Lines("refused 127.0.0.3 "));
    }

    [Theory]
    [InlineData("")]
    [InlineData(SecureNode.Akkas)]
    public async Task An_outbound_connection_checks_the_host_name_in_the_certificate(string transport)
    {
        await using var elsewhere = new SecureNode(_authority.Issue("elsewhere", host: "127.0.0.9"));
        await using var node = new SecureNode(_authority.Issue("a"), transport);
        node.System.ActorSelection($"{elsewhere.Address}/user/links").Tell("hello");
        await node.SaysAsync("its certificate CN=elsewhere is not valid for the host 127.0.0.1");
    }

    [Fact]
    public async Task A_client_whose_certificate_is_refused_has_failed_and_says_so()
    {
        await using var node = new SecureNode(_authority.Issue("a")).WithReplica();
        await using var client = node.Connect(_authority.Issue("old", isExpired: true));
        using var timeout = new CancellationTokenSource(SecureNode.WaitTimeout);
        Reply reply;
        do
        {
            timeout.Token.ThrowIfCancellationRequested();
            reply = await client.SendAsync(new Set("k", new byte[1]) { Timeout = TimeSpan.FromMilliseconds(200) });
            Assert.Equal(Outcome.Failed, reply.Outcome);
        }
        while (!reply.Error!.Contains("it may have rejected paxi.tls.certificate", StringComparison.Ordinal));
    }

    [Fact]
    public async Task New_connections_get_a_new_certificate_and_a_spoilt_file_changes_nothing()
    {
        var (files, next) = (_authority.Issue("first"), _authority.Issue("second"));
        await using var node = new SecureNode(files);
        Assert.Equal("CN=first", await ShownAsync());

        // The certificate is there before its key.
        File.Copy(next.Certificate!, files.Certificate!, overwrite: true);
        Assert.Equal(["CN=first", "CN=first"], [await ShownAsync(), await ShownAsync()]);
        File.Copy(next.Key!, files.Key!, overwrite: true);
        Assert.Equal("CN=second", await ShownAsync());

        await File.AppendAllTextAsync(files.Certificate!, "\n-----BEGIN CERTIFICATE-----\nMIIB");
        Assert.Equal(["CN=second", "CN=second"], [await ShownAsync(), await ShownAsync()]);
        File.Delete(files.Key!);
        Assert.Equal("CN=second", await ShownAsync());
        await node.SaysAsync("no such file; the previously loaded files remain in use");
        Assert.Single(node.Lines("a certificate in it is incomplete"));

        async Task<string> ShownAsync()
        {
            using var peer = await RawPeer.DialAsync(node.Ports[0], _authority.Issue("c"));
            return ((SslStream)peer.Stream).RemoteCertificate!.Subject;
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData(SecureNode.Akkas)]
    [Trait("Category", "processes")]
    public async Task Another_authority_counts_when_it_is_in_the_file(string transport)
    {
        using var next = new TestAuthority();
        await using var node = new SecureNode(_authority.Issue("a"), transport);
        var files = next.Issue("c");
        files.Authority = _authority.Root;
        // On Akka's transport a refusal holds up the next connection for many seconds.
        Assert.False(transport == "" && await IsTakenAsync(node, files));
        await File.AppendAllTextAsync(_authority.Root, "\n" + await File.ReadAllTextAsync(next.Root));
        Assert.True(await IsTakenAsync(node, files));
    }

    [Fact]
    public async Task A_peer_with_TLS_at_a_port_without_is_named_and_the_other_way_round()
    {
        await using var plain = new SecureNode(null);
        await using var secure = new SecureNode(_authority.Issue("a"));
        Assert.False(await IsTakenAsync(plain, _authority.Issue("c")));
        Assert.False(await IsTakenAsync(secure, null));
        await plain.SaysAsync("it uses TLS, but paxi.tls is not set here");
        await secure.SaysAsync("it does not use TLS, but paxi.tls is set here");
    }

    [Theory]
    [InlineData(true, "paxi.address.\"1.1\" = \"akka.tcp://paxi@h:1\"", "TLS is on, so the address must begin with akka.ssl.tcp://")]
    [InlineData(false, "paxi.address.\"1.1\" = \"akka.ssl.tcp://paxi@h:1\"", "this is a TLS address, but TLS is off")]
    [InlineData(true, "paxi.tls.authority = \"\"", "paxi.tls.authority is not set")]
    [InlineData(true, "paxi.tls { certificate = \"\", key = \"\" }", "paxi.tls.certificate is not set")]
    [InlineData(true, "paxi.tls.key = /nowhere/key", "paxi.tls.key = /nowhere/key: no such file")]
    [InlineData(true, SecureNode.Akkas + "\npaxi.access.users.a { token = t, may = [read] }", "paxi.access.users cannot be enforced on Akka's own")]
    public void Conflicting_settings_are_reported_in_one_line(bool hasTls, string hocon, string part)
    {
        var fault = Assert.Throws<ConfigurationException>(
            () => SystemConfiguration.CheckNode(SecureNode.SettingsOf([1], hasTls ? _authority.Issue("a") : null, hocon)));
        Assert.Contains(part, fault.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', fault.Message);
    }

    [Fact]
    public void Zones_on_this_machine_get_the_schemes_of_TLS()
    {
        var (files, path) = (_authority.Issue("a"), _authority.PathOf("zones.hocon"));
        File.WriteAllText(path, $$"""
            paxi.tls {
              certificate = {{SettingsLoader.Quote(files.Certificate!)}}
              key = {{SettingsLoader.Quote(files.Key!)}}
              authority = {{SettingsLoader.Quote(files.Authority!)}}
            }
            """);
        var settings = PaxiSettings.Load(path, new SettingsOverrides { Zones = 2, Nodes = 1 });
        SystemConfiguration.CheckNode(settings);
        Assert.Equal(("akka.ssl.tcp://paxi@127.0.0.1:4121", "https://127.0.0.1:8081/"), ($"{settings.Replicas[1].Remote}", $"{settings.Replicas[1].Rest}"));
    }

    [Fact]
    public async Task An_application_on_Akkas_transport_is_refused_rules()
    {
        await using var node = new SecureNode(null, SecureNode.Akkas + "\npaxi.access.users.a { token = t, may = [read] }");
        Assert.StartsWith("paxi.access.users cannot be enforced", Assert.Throws<ConfigurationException>(() => node.WithReplica()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Names_of_the_refused_are_kept_in_bounds()
    {
        var lines = new List<string>();
        var refused = new Refused("remote", lines.Add);
        for (var peer = 0; peer < 4 * Refused.MaxNames; peer++)
        {
            refused.Report($"peer{peer / 2}", "a\nb\u001b");
        }

        Assert.Equal((4 * Refused.MaxNames, Refused.MaxNames + 1), (refused.Count, lines.Count));
        Assert.DoesNotContain(lines, static line => line.Any(char.IsControl));
    }

    /// <summary>Akka's transport may keep a connection that it has refused for many seconds, without a word.</summary>
    private static async Task RequireNoneTakenAsync(string transport, params Task<bool>[] tries) =>
        Assert.DoesNotContain(true, await Task.WhenAll(tries.Where(one => transport == "" || one.IsCompleted)));

    private static async Task<bool> IsTakenAsync(SecureNode node, PaxiTlsOptions? files, string from = "127.0.0.1")
    {
        try
        {
            using var peer = await RawPeer.DialAsync(node.Ports[0], files, from);
            return await peer.GreetAsync() is not null;
        }
        catch (Exception refused) when (refused is AuthenticationException or IOException)
        {
            return false;
        }
    }
}

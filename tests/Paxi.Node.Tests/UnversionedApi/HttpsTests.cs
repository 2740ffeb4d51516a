using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using Paxi.Node.Cli;
using Paxi.Node.HttpCommon;
using Paxi.Node.Tests.Cli;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

/// <summary>REST with TLS, asked by Paxi's own client and by the verbs.</summary>
[Trait("Category", "medium")]
public sealed class HttpsTests(RestFixture server) : CommandLineSpec, IClassFixture<RestFixture>, IAsyncLifetime
{
    private readonly ConcurrentQueue<string> _log = new();
    private RestSecurity _security = null!;
    private string _place = "";

    public async Task InitializeAsync()
    {
        Issue("ca", null);
        Issue("other-ca", null);
        Issue("server", "ca");
        Issue("app", "ca");
        var own = MachineSettings.Load(Write("server.hocon", """
            paxi.access.users {
              app { certificate = app, may = [read, write] }
              reader { token = reads, may = [read] }
              tester { token = breaks, may = [faults] }
            }
            """), new SettingsOverrides { Authority = PathOf("ca"), Certificate = PathOf("server") });
        _security = new RestSecurity(RestFixture.ControlOf(own.Access), own.Tls, new Refused("rest", _log.Enqueue));
        _place = $"127.0.0.1:{await server.ServeAsync(_security)}";
        Write("one.hocon", $$"""
            paxi.address."1.1" = "akka.ssl.tcp://paxi@127.0.0.1:1"
            paxi.http-address."1.1" = "https://{{_place}}"
            paxi.tls.authority = "{{PathOf("ca").Replace('\\', '/')}}"
            """);
    }

    Task IAsyncLifetime.DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task A_certificate_says_who_asks_but_not_for_a_foreign_page()
    {
        Issue("unlisted", "ca");

        Assert.Equal(HttpStatusCode.OK, await GetAsync("ca", "app"));
        Assert.Equal(HttpStatusCode.OK, await GetAsync("ca", "app", "none"));
        Assert.Equal(HttpStatusCode.Unauthorized, await GetAsync("ca", "app", "cross-site"));
        Assert.Equal(HttpStatusCode.Unauthorized, await GetAsync("ca", "unlisted"));
        Assert.Equal(HttpStatusCode.Unauthorized, await GetAsync("ca", null));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_client_that_takes_this_port_for_the_replicas_is_told_so(bool hasTls, bool isHttps)
    {
        var place = isHttps ? _place : $"127.0.0.1:{server.Port}";
        var file = Write("wrong.hocon", $"paxi.address.\"1.1\" = \"akka.{(hasTls ? "ssl." : "")}tcp://paxi@{place}\"");
        var own = hasTls ? new SettingsOverrides { Authority = PathOf("ca"), Certificate = PathOf("app") } : SettingsOverrides.None;
        await using var cluster = new ClusterAccess(PaxiSettings.Load(file, own));

        // A command may end before the first connection has.
        var error = "";
        for (var tries = 0; tries < 100 && !error.Contains(place, StringComparison.Ordinal); tries++)
        {
            error = (await cluster.SendAsync(new Get("k") { Timeout = TimeSpan.FromMilliseconds(500) }, null, default)).Error!;
        }

        Assert.Contains(hasTls == isHttps ? "this may be the wrong port, such as the REST port" : "or the port may be wrong", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_certificate_of_another_authority_is_refused_counted_and_named_once()
    {
        Issue("app", "other-ca");

        await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync("ca", "app"));
        await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync("ca", "app"));

        Assert.InRange(_security.Refused.Count, 2, 8);
        Assert.StartsWith(
            "refused 127.0.0.1 (rest): its certificate CN=app was not issued by a CA in paxi.tls.authority", Assert.Single(_log), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_next_connection_has_what_the_files_hold_then()
    {
        using var client = Client("ca", "app");
        client.DefaultRequestHeaders.ConnectionClose = true;
        await client.GetStringAsync(new Uri($"https://{_place}/k"));
        File.Copy(PathOf("ca"), PathOf("old-ca"));

        File.Copy(PathOf("other-ca"), PathOf("ca"), overwrite: true);
        Issue("server", "ca");
        Issue("app", "ca");

        await client.GetStringAsync(new Uri($"https://{_place}/k"));
        await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync("old-ca", null));
    }

    [Theory]
    [InlineData("members", "reads", null)]
    [InlineData("crash 1.1 1", "breaks", null)]
    [InlineData("crash 1.1 1", "reads", "reader lacks the permission faults")]
    [InlineData("remove 1.2", "reads", "reader lacks the permission members")]
    [InlineData("status", "breaks", "tester lacks the permission monitor")]
    [InlineData("owner k", "breaks", "tester lacks the permission monitor")]
    [InlineData("history k", "breaks", "tester lacks the permission read")]
    [InlineData("consensus k", "breaks", "tester lacks the permission read")]
    [InlineData("members", "guessed", "the token belongs to no user; this request needs the permission read")]
    public async Task A_verb_shows_its_token_and_a_denial_is_one_line(string line, string token, string? denial)
    {
        var ran = await RunAsync([.. line.Split(' '), "--config", PathOf("one.hocon"), "--token-file", Write("token", token)]);

        Assert.Equal(denial is null ? (0, 0) : (1, 1), (ran.Status, ran.Error.Count(static one => one == '\n')));
        Assert.Contains(denial ?? "", ran.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(token, ran.Error + ran.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("https://", "ca", 1, "anonymous lacks the permission read")]
    [InlineData("", "ca", 1, "anonymous lacks the permission read")]
    [InlineData("https://", "other-ca", 2, "TLS: its certificate CN=server was not issued by a CA in")]
    [InlineData("https://", null, 2, "add --authority")]
    public async Task The_at_option_reports_missing_TLS_settings(
        string scheme, string? authority, int status, string part)
    {
        var ran = await RunAsync(["get", "k", "--at", scheme + _place, .. authority is null ? [] : new[] { "--authority", PathOf(authority) }]);

        Assert.Equal(status, ran.Status);
        Assert.Contains(part, ran.Error, StringComparison.Ordinal);
        Assert.Equal(authority is null, ran.Error.Contains("add --authority", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_certificate_that_is_no_users_is_named()
    {
        Issue("unlisted", "ca");

        await GetAsync("ca", "unlisted");

        Assert.Contains("CN=unlisted matches no user (paxi.access.users.*.certificate)", Assert.Single(_log), StringComparison.Ordinal);
    }

    [Fact]
    public void Https_without_a_certificate_does_not_start()
    {
        var settings = PaxiSettings.Load(PathOf("one.hocon"), SettingsOverrides.None);

        Assert.Contains("needs paxi.tls.certificate",
            Assert.Throws<ConfigurationException>(() => RestSecurity.Check(settings, settings.Replicas)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_sample_is_a_good_configuration()
    {
        Issue("replica", "ca");
        var root = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root.FullName, "Paxi.Akka.sln")))
        {
            root = root.Parent!;
        }

        var settings = PaxiSettings.Load(
            Path.Combine(root.FullName, "hocon", "secure.hocon"), new SettingsOverrides { Authority = PathOf("ca"), Certificate = PathOf("replica") });

        using var replica = X509CertificateLoader.LoadCertificateFromFile(PathOf("replica"));
        Assert.Equal(Permissions.All, settings.Access.Identify(null, replica)?.Permissions);
        Assert.Equal(Permissions.None, settings.Access.Anonymous.Permissions);
    }

    private HttpClient Client(string authority, string? certificate)
    {
        var own = MachineSettings.Load(
            null, new SettingsOverrides { Authority = PathOf(authority), Certificate = certificate is null ? null : PathOf(certificate) });
        return RestClient.Create(new SocketsHttpHandler(), own.Access, own.Tls);
    }

    private async Task<HttpStatusCode> GetAsync(string authority, string? certificate, string? site = null)
    {
        using var client = Client(authority, certificate);
        if (site is not null)
        {
            client.DefaultRequestHeaders.Add("Sec-Fetch-Site", site);
        }

        using var answer = await client.GetAsync(new Uri($"https://{_place}/k"));
        return answer.StatusCode;
    }

    /// <summary>Writes a certificate for 127.0.0.1 with its key, under its name; without an issuer an authority.</summary>
    private void Issue(string name, string? issuer)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(issuer is null ? X509BasicConstraintsExtension.CreateForCertificateAuthority() : names.Build());
        var (from, to) = (DateTimeOffset.UnixEpoch.AddYears(50), DateTimeOffset.UnixEpoch.AddYears(150));
        using var authority = issuer is null ? null : X509Certificate2.CreateFromPemFile(PathOf(issuer));
        using var made = authority is null ? request.CreateSelfSigned(from, to) : request.Create(authority, from, to, Guid.NewGuid().ToByteArray());
        Write(name, $"{made.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
    }
}

using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Xunit;

namespace Paxi.Actors.Tests.Security;

/// <summary>What is said of a certificate or key that will not do.</summary>
public sealed class OwnCertificateTests : IDisposable
{
    private static readonly string[] Hosts = ["127.0.0.1"];

    private readonly TestAuthority _authority = new();

    public void Dispose() => _authority.Dispose();

    [Theory]
    [InlineData("is not for this use")]
    [InlineData("is not from paxi.tls.authority")]
    [InlineData("has expired")]
    [InlineData("does not name 127.0.0.1")]
    public void One_that_peers_will_refuse_is_named_once_for_each_change(string cause)
    {
        using var other = new TestAuthority();
        var own = _authority.Issue("good");
        var files = TestAuthority.Files(own);
        Assert.Null(files.NewOwnWarning(Hosts));

        for (var change = 0; change < 2; change++)
        {
            var bad = cause switch
            {
                "is not for this use" => _authority.Issue("bad", use: TestAuthority.ClientOnly),
                "has expired" => _authority.Issue("bad", isExpired: true),
                "does not name 127.0.0.1" => _authority.Issue("bad", "127.0.0.2"),
                _ => other.Issue("bad"),
            };
            File.Copy(bad.Certificate!, own.Certificate!, overwrite: true);
            File.Copy(bad.Key!, own.Key!, overwrite: true);

            var line = files.NewOwnWarning(Hosts);
            Assert.StartsWith($"paxi.tls.certificate = {own.Certificate}: ", line, StringComparison.Ordinal);
            Assert.Contains($"CN=bad {cause}", line, StringComparison.Ordinal);
            Assert.Null(files.NewOwnWarning(Hosts));
            Assert.Equal(line, TestAuthority.Files(own).NewOwnWarning(Hosts));
        }
    }

    [Fact]
    public void A_missing_key_and_a_wrong_one_are_named()
    {
        var (own, other) = (_authority.Issue("own"), _authority.Issue("other"));

        Assert.Contains("its key is missing", ErrorWith(null), StringComparison.Ordinal);
        Assert.Equal(
            $"paxi.tls.key = {other.Key}: the key in it is not that of the certificate {own.Certificate}, or not whole", ErrorWith(other.Key));

        string ErrorWith(string? key) => Assert.Throws<ConfigurationException>(
            () => TestAuthority.Files(new PaxiTlsOptions { Certificate = own.Certificate, Key = key })).Message;
    }

    [Fact]
    public async Task A_peer_whose_certificate_is_no_users_is_logged_by_its_subject()
    {
        await using var node = new SecureNode(_authority.Issue("replica"), RuledReplica.Rules).WithReplica();
        await using var client = node.Connect(_authority.Issue("unlisted"));

        Assert.Equal(Outcome.Failed, (await client.SendAsync(new Get("k"))).Outcome);

        await node.SaysAsync("the certificate CN=unlisted is no user's (paxi.access.users.*.certificate)");
    }
}

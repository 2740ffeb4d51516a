using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Xunit;

namespace Paxi.Actors.Tests.Security;

/// <summary>What is said of a certificate or key that will not do.</summary>
[Trait("Category", "medium")]
public sealed class OwnCertificateTests : IDisposable
{
    private static readonly string[] Hosts = ["127.0.0.1"];

    private readonly TestAuthority _authority = new();

    public void Dispose() => _authority.Dispose();

    [Theory]
    [InlineData("does not allow this usage")]
    [InlineData("was not issued by a CA in paxi.tls.authority")]
    [InlineData("has expired")]
    [InlineData("is not valid for the host 127.0.0.1")]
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
                "does not allow this usage" => _authority.Issue("bad", use: TestAuthority.ClientOnly),
                "has expired" => _authority.Issue("bad", isExpired: true),
                "is not valid for the host 127.0.0.1" => _authority.Issue("bad", "127.0.0.2"),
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
            $"paxi.tls.key = {other.Key}: the key in it does not match the certificate {own.Certificate}, or is incomplete", ErrorWith(other.Key));

        string ErrorWith(string? key) => Assert.Throws<ConfigurationException>(
            () => TestAuthority.Files(new PaxiTlsOptions { Certificate = own.Certificate, Key = key })).Message;
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void Files_with_byte_order_marks_are_read_also_when_concatenated(string encoding)
    {
        using var other = new TestAuthority();
        var own = _authority.Issue("own");
        foreach (var path in (string[])[own.Certificate!, own.Key!, own.Authority!, other.Root])
        {
            File.WriteAllText(path, File.ReadAllText(path) + "\r\n", Encoding.GetEncoding(encoding));
        }

        File.WriteAllBytes(own.Authority!, [.. File.ReadAllBytes(other.Root), .. File.ReadAllBytes(own.Authority!)]);

        Assert.Null(TestAuthority.Files(own).NewOwnWarning(Hosts));
    }

    [Theory]
    [InlineData("RSA PRIVATE KEY", "Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\n", "openssl pkcs8 -topk8")]
    [InlineData("OPENSSH PRIVATE KEY", "", "ssh-keygen -p -m PKCS8")]
    [InlineData("SOMETHING", "", "openssl pkey -inform DER")]
    public void A_key_in_another_format_is_told_how_to_convert(string label, string headers, string command)
    {
        var own = _authority.Issue("own");
        File.WriteAllText(own.Key!, $"-----BEGIN {label}-----\n{headers}AAAA\n-----END {label}-----\n");

        var error = Assert.Throws<ConfigurationException>(() => TestAuthority.Files(own));

        Assert.Contains(command, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_key_of_another_type_is_named()
    {
        var own = _authority.Issue("own");
        using var signer = ECDsa.Create();
        var name = new X500DistinguishedName("CN=own");
        var edwards = new PublicKey(new Oid("1.3.101.112"), null, new AsnEncodedData(new byte[32]));
        using var certificate = new CertificateRequest(name, edwards, HashAlgorithmName.SHA256).Create(
            name, X509SignatureGenerator.CreateForECDsa(signer), DateTimeOffset.UnixEpoch, DateTimeOffset.UtcNow, [1]);
        File.WriteAllText(own.Certificate!, certificate.ExportCertificatePem());

        var error = Assert.Throws<ConfigurationException>(() => TestAuthority.Files(own));

        Assert.Contains("a key of type Ed25519, which is not supported", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(5, 1)]
    [InlineData(90, 18)]
    [InlineData(3650, 30)]
    public void The_notice_before_expiry_depends_on_the_validity_period(int validDays, int noticeDays)
    {
        using var key = ECDsa.Create();
        var end = DateTimeOffset.UnixEpoch.AddDays(validDays);
        using var certificate = new CertificateRequest("CN=a", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, end);

        var expiry = Actors.Security.CertificateExpiry.Of("authority", certificate);

        Assert.Equal((end, end.AddDays(-noticeDays)), (expiry.NotAfter, expiry.WarnAfter));
    }

    [Theory]
    [InlineData("reader")]
    [InlineData("unlisted")]
    [Trait("Category", "processes")]
    public async Task A_replica_that_may_not_replicate_is_told_so(string name)
    {
        const string Rules = """
            paxi.access.users {
              replicas { certificate = replica, may = [replicate] }
              reader { certificate = reader, may = [read] }
            }
            """;
        int[] ports = [.. Paxi.TestKit.Ports.FreePorts.Take(2)];
        await using var first = new SecureNode(_authority.Issue("replica"), Rules, ports).WithReplica();
        await using var second = new SecureNode(_authority.Issue(name), Rules, ports, index: 1).WithReplica();

        await second.SaysAsync("lacks the permission replicate");

        var line = second.Lines("lacks the permission replicate")[0];
        Assert.StartsWith($"127.0.0.1:{ports[0]} says: ", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_peer_whose_certificate_is_no_users_is_logged_by_its_subject()
    {
        await using var node = new SecureNode(_authority.Issue("replica"), RuledReplica.Rules).WithReplica();
        await using var client = node.Connect(_authority.Issue("unlisted"));

        Assert.Equal(Outcome.Failed, (await client.SendAsync(new Get("k"))).Outcome);

        await node.SaysAsync("the certificate CN=unlisted matches no user (paxi.access.users.*.certificate)");
    }
}

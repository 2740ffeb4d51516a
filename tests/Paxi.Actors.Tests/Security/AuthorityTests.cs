using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Paxi.Actors.Hosting;
using Paxi.Actors.Security;
using Xunit;

namespace Paxi.Actors.Tests.Security;

/// <summary>Whom a file <c>paxi.tls.authority</c> trusts, if it lists intermediate CAs.</summary>
public sealed class AuthorityTests : IDisposable
{
    private const string Untrusted = "was not issued by a CA in paxi.tls.authority";

    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-authority").FullName;
    private readonly Issued _root = Ca("root", null);
    private readonly Issued _issuing;
    private readonly Issued _sibling;

    public AuthorityTests() => (_issuing, _sibling) = (Ca("issuing", _root), Ca("sibling", _root));

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task An_intermediate_CA_trusts_what_it_issued()
    {
        var (leaf, below) = (Leaf(_issuing), Ca("below", _issuing));

        await AssertAsync(null, [_issuing], leaf);
        await AssertAsync(null, [_issuing], leaf, _issuing, _root);
        await AssertAsync(null, [_sibling, _issuing], Leaf(below), below);
    }

    [Fact]
    public async Task It_trusts_neither_a_sibling_nor_its_root()
    {
        await AssertAsync(Untrusted, [_issuing], Leaf(_sibling), _sibling, _issuing, _root);
        await AssertAsync(Untrusted, [_issuing], Leaf(_root), _issuing, _root);
    }

    [Fact]
    public async Task It_trusts_no_chain_that_merely_contains_it_or_its_name()
    {
        var (namesake, selfSigned) = (Ca("issuing", Ca("root", null)), Ca("issuing", null));
        var below = Ca("below", namesake);

        await AssertAsync(Untrusted, [_issuing], Leaf(namesake));
        await AssertAsync(Untrusted, [_issuing], Leaf(below), below);
        await AssertAsync(Untrusted, [_issuing], Leaf(namesake), namesake);
        await AssertAsync(Untrusted, [_issuing], Leaf(selfSigned), selfSigned);

        // With a bad signature inside the chain that is sent, OpenSSL may end the handshake before Paxi is asked.
        await AssertAsync("", [_issuing], Leaf(namesake), _issuing);
        await AssertAsync("", [_issuing], Leaf(below), below, _issuing);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task Validity_constraints_usages_and_names_still_count()
    {
        var (expired, last) = (Ca("expired", _root, days: -1), Ca("last", _root, pathLength: 0));
        var (tooDeep, user) = (Ca("below", last), Issue("user", _issuing, 9, []));
        var forMail = new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.4")], false);
        var permitsOnlyTen = new X509Extension(
            "2.5.29.30", Convert.FromHexString("300EA00C300A87080A000000FF000000"), true);
        var constrained = Issue("constrained", _root, 9, [Constraints(null), permitsOnlyTen]);

        await AssertAsync("has expired", [_issuing], Leaf(_issuing, days: -1));
        await AssertAsync("has expired", [expired], Leaf(expired));
        await AssertAsync("", [last], Leaf(tooDeep), tooDeep);
        await AssertAsync("", [_issuing], Leaf(user), user);
        await AssertAsync("", [user], Leaf(user));
        await AssertAsync("", [constrained], Leaf(constrained));
        await AssertAsync("does not allow this usage", [_issuing], Issue("mail", _issuing, 9, [Loopback(), forMail]));
        var nameless = Files([_issuing], Issue("nameless", _issuing, 9, []));
        Assert.Contains("is not valid for the host 127.0.0.1", nameless.NewOwnWarning(["127.0.0.1"]), StringComparison.Ordinal);
        var (byClient, _) = await HandshakeAsync(Files([_issuing], Leaf(_issuing)), nameless);
        Assert.Contains("is not valid for the host 127.0.0.1", byClient, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Beside_a_root_an_intermediate_CA_neither_restricts_nor_adds_trust()
    {
        await AssertAsync(null, [_root, _issuing], Leaf(_issuing));
        await AssertAsync(null, [_root, _issuing], Leaf(_sibling), _sibling);
        await AssertAsync("whose root is missing", [Ca("other", null), _issuing], Leaf(_issuing));
    }

    private static X509BasicConstraintsExtension Constraints(int? pathLength) =>
        X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLength);

    private static X509Extension Loopback()
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        return names.Build();
    }

    private static Issued Ca(string name, Issued? issuer, int days = 9, int? pathLength = null) =>
        Issue(name, issuer, days, [Constraints(pathLength)]);

    private static Issued Leaf(Issued issuer, int days = 9) => Issue("leaf", issuer, days, [Loopback()]);

    /// <summary>Without key identifiers, so that chains are built by name and only the signature tells.</summary>
    private static Issued Issue(string name, Issued? issuer, int days, X509Extension[] extensions)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var signer = ECDsa.Create();
        signer.ImportFromPem(issuer?.Key ?? key.ExportPkcs8PrivateKeyPem());
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        Array.ForEach(extensions, request.CertificateExtensions.Add);
        using var made = request.Create(
            new X500DistinguishedName($"CN={issuer?.Name ?? name}"), X509SignatureGenerator.CreateForECDsa(signer),
            DateTimeOffset.UtcNow.AddDays(-9), DateTimeOffset.UtcNow.AddDays(days), Guid.NewGuid().ToByteArray());
        return new Issued(name, made.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
    }

    /// <returns>Why each side refused the other; null if it did not.</returns>
    private static async Task<(string? ByClient, string? ByServer)> HandshakeAsync(TlsFiles client, TlsFiles server)
    {
        (string? ByClient, string? ByServer) reasons = default;
        string? failure = null;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var socket = new TcpClient();
        await socket.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var accepted = await listener.AcceptTcpClientAsync();
        await Task.WhenAll(
            RunAsync(socket, tls => tls.AuthenticateAsClientAsync(
                client.ClientOptions("127.0.0.1", why => reasons.ByClient = why))),
            RunAsync(accepted, tls => tls.AuthenticateAsServerAsync(
                server.ServerOptions(true, why => reasons.ByServer = why))));
        return reasons == default ? (failure, failure) : reasons;

        async Task RunAsync(TcpClient end, Func<SslStream, Task> authenticate)
        {
            await using var tls = new SslStream(end.GetStream());
            try
            {
                await authenticate(tls);
            }
            catch (Exception fault) when (fault is AuthenticationException or IOException)
            {
                failure = fault.Message;
            }
        }
    }

    /// <summary>Checks the chain as a server's and as a client's, and as Akka's own transport does.</summary>
    /// <param name="objection">A part of the reason; null if it must be trusted.</param>
    private async Task AssertAsync(string? objection, Issued[] authority, params Issued[] chain)
    {
        var judge = Files(authority, Leaf(_root));
        var peer = Files([_root], chain);
        string?[] reasons =
        [
            (await HandshakeAsync(judge, peer)).ByClient,
            (await HandshakeAsync(peer, judge)).ByServer,
            Files(authority, chain).NewOwnWarning(["127.0.0.1"]),
        ];
        Assert.All(reasons, reason => Assert.True(
            objection is null ? reason is null : reason?.Contains(objection, StringComparison.Ordinal) == true,
            reason ?? "it is trusted"));
    }

    private TlsFiles Files(Issued[] authority, params Issued[] chain) => TestAuthority.Files(new PaxiTlsOptions
    {
        Certificate = Write(chain.Select(static one => one.Certificate).Append(chain[0].Key)),
        Authority = Write(authority.Select(static one => one.Certificate)),
    });

    private string Write(IEnumerable<string> parts)
    {
        var path = Path.Combine(_directory, $"{Guid.NewGuid()}.pem");
        File.WriteAllLines(path, parts);
        return path;
    }

    private sealed record Issued(string Name, string Certificate, string Key);
}

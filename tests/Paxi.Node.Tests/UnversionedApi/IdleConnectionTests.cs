using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using Paxi.Node.HttpCommon;
using Paxi.Node.Tests.Cli;
using Paxi.Node.WebServer;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

/// <summary>Connections to the port of gRPC that have made no call yet.</summary>
public sealed class IdleConnectionTests : CommandLineSpec
{
    [Theory]
    [InlineData("app")]
    [InlineData("somebody-else")]
    public async Task It_has_no_timeout_and_does_not_count_as_refused(string listed)
    {
        var certificate = WriteCertificate();
        var own = MachineSettings.Load(
            Write("own.hocon", $"paxi.access.users.app {{ certificate = {listed}, may = [read] }}"),
            new SettingsOverrides { Authority = certificate, Certificate = certificate });
        var alarms = new Alarms();
        var security = new RestSecurity(
            RestFixture.ControlOf(own.Access), own.Tls, new Refused("etcd", static _ => { }))
        {
            Limits = RestLimits.Default with { Time = alarms },
        };
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, endpoint =>
        {
            RestServer.Listen(endpoint, HttpProtocols.Http2, security);
            endpoint.Run(static connection => connection.Transport.Input.CopyToAsync(connection.Transport.Output));
        }));
        await using var server = builder.Build();
        await server.StartAsync();
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, new Uri(server.Urls.Single()).Port);
        await using var tls = new SslStream(socket.GetStream());
        await tls.AuthenticateAsClientAsync(own.Tls!.ClientOptions("127.0.0.1"));
        Assert.True(await EchoesAsync(tls));

        alarms.Ring();

        Assert.Equal((true, 0), (await EchoesAsync(tls), security.Refused.Count));
    }

    private static async Task<bool> EchoesAsync(Stream stream)
    {
        try
        {
            await stream.WriteAsync(new byte[1]);
            return await stream.ReadAsync(new byte[1]) == 1;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private string WriteCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=app", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var made = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        return Write("app.pem", $"{made.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n");
    }
}

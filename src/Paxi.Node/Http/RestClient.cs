using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Paxi.Actors.Security;
using Paxi.Node.Cli;

namespace Paxi.Node.Configuration;

/// <summary>How Paxi's own programs reach REST: with this machine's token, certificate and authority.</summary>
internal static class RestClient
{
    /// <summary>In the <see cref="Exception.Data"/> of a failed handshake: true when an authority was named.</summary>
    public const string AuthorityNamed = "paxi-authority-named";

    /// <param name="handler">With the caller's bounds; the client owns it.</param>
    /// <param name="tls">Null to believe the system's authorities and show no certificate.</param>
    public static HttpClient Create(SocketsHttpHandler handler, AccessRules access, TlsFiles? tls)
    {
        handler.AllowAutoRedirect = false;
        // Replicas are reached directly, as by Akka.Remote. A proxy of the environment would be asked for loopback too, and read the token.
        handler.UseProxy = false;
        if (tls is not null)
        {
            handler.ConnectCallback = (context, cancellation) => ConnectAsync(context, tls, cancellation);
        }

        var client = new HttpClient(handler);
        client.DefaultRequestHeaders.Authorization = access.OwnToken is { } token ? new AuthenticationHeaderValue("Bearer", token) : null;
        return client;
    }

    /// <summary>The line of a replica that does not let this caller do it; null for every other answer.</summary>
    public static string? Denial(HttpResponseMessage response, string body) =>
        response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
        && response.Headers.WwwAuthenticate.Any(static challenge => challenge.Scheme == "Bearer")
            ? ValueText.Show(Encoding.UTF8.GetBytes(body.Split('\n', 2)[0].Trim()), 300)
                + (response.StatusCode == HttpStatusCode.Unauthorized ? $" ({AccessRules.TokenVariable}, --token-file, --certificate)" : "")
            : null;

    /// <summary>The stream after a handshake with what the files hold now; it owns <paramref name="plain"/>.</summary>
    /// <exception cref="AuthenticationException">Why not, in a few words.</exception>
    public static async Task<SslStream> SecureAsync(Stream plain, string host, TlsFiles tls, CancellationToken cancellation)
    {
        var (secure, objection) = (new SslStream(plain), default(string));
        try
        {
            await secure.AuthenticateAsClientAsync(tls.ClientOptions(host, why => objection = why), cancellation);
            return secure;
        }
        catch (Exception fault)
        {
            await secure.DisposeAsync();
            if (fault is AuthenticationException)
            {
                throw new AuthenticationException(objection ?? "it does not speak TLS, or refuses this certificate")
                {
                    Data = { [AuthorityNamed] = tls.HasAuthority },
                };
            }

            throw;
        }
    }

    /// <summary>The handler takes a stream of TLS as it is. Its own options would be those of the first connection for ever.</summary>
    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, TlsFiles tls, CancellationToken cancellation)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellation);
            var plain = new NetworkStream(socket, ownsSocket: true);
            return context.InitialRequestMessage.RequestUri!.Scheme == Uri.UriSchemeHttps
                ? await SecureAsync(plain, context.DnsEndPoint.Host, tls, cancellation)
                : plain;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}

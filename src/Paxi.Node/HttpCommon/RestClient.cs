using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Node.Common;

namespace Paxi.Node.HttpCommon;

/// <summary>
/// Creates the REST clients of Paxi's own programs, with this machine's token, certificate and certificate authority.
/// </summary>
internal static class RestClient
{
    /// <summary>
    /// A key in the <see cref="Exception.Data"/> of a failed handshake: true if a certificate authority was configured.
    /// </summary>
    public const string AuthorityNamed = "paxi-authority-named";

    /// <param name="handler">A handler with the caller's limits, which the client then owns.</param>
    /// <param name="tls">Null to trust the system's certificate authorities and present no certificate.</param>
    /// <param name="connectTimeout">Starts when the host name is resolved. Null for none.</param>
    public static HttpClient Create(
        SocketsHttpHandler handler, AccessRules access, TlsFiles? tls, TimeSpan? connectTimeout = null)
    {
        handler.AllowAutoRedirect = false;
        // Replicas are contacted directly, as by Akka.Remote. A proxy from the environment would also be used for
        // loopback, and could read the token.
        handler.UseProxy = false;
        handler.ConnectCallback = (context, cancellation) =>
            ConnectAsync(context, tls, connectTimeout ?? Timeout.InfiniteTimeSpan, cancellation);
        var client = new HttpClient(new SocketFaultHandler(handler));
        client.DefaultRequestHeaders.Authorization = access.OwnToken is { } token
            ? new AuthenticationHeaderValue("Bearer", token)
            : null;
        return client;
    }

    /// <summary>
    /// The start of a replica's denial, and for 401 how to pass credentials; null for other responses.
    /// </summary>
    public static string? Denial(HttpResponseMessage response, string body) =>
        response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
        && response.Headers.WwwAuthenticate.Any(static challenge => challenge.Scheme == "Bearer")
            ? ValueText.Show(Encoding.UTF8.GetBytes(body.Split('\n', 2)[0].Trim()), 300)
                + (response.StatusCode == HttpStatusCode.Unauthorized
                    ? $" ({AccessRules.TokenVariable}, --token-file, --certificate)"
                    : "")
            : null;

    /// <summary>
    /// Performs a TLS handshake with the current content of the files. The returned stream owns
    /// <paramref name="plain"/>.
    /// </summary>
    /// <exception cref="AuthenticationException">The handshake failed. The message gives a short reason.</exception>
    public static async Task<SslStream> SecureAsync(
        Stream plain, string host, TlsFiles tls, CancellationToken cancellation)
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
                throw new AuthenticationException(objection ?? "it does not use TLS, or rejects this certificate")
                {
                    Data = { [AuthorityNamed] = tls.HasAuthority },
                };
            }

            throw;
        }
    }

    /// <summary>
    /// The handler would keep the TLS options of its first connection forever. The handshake is therefore done here, so
    /// that renewed certificates apply. The handler skips its own when it gets a TLS stream.
    /// </summary>
    private static async ValueTask<Stream> ConnectAsync(
        SocketsHttpConnectionContext context, TlsFiles? tls, TimeSpan timeout, CancellationToken cancellation)
    {
        var found = await NameResolver.Shared.ResolveAsync(context.DnsEndPoint.Host, cancellation);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(found, context.DnsEndPoint.Port, deadline.Token);
            var plain = new NetworkStream(socket, ownsSocket: true);
            return tls is not null && context.InitialRequestMessage.RequestUri!.Scheme == Uri.UriSchemeHttps
                ? await SecureAsync(plain, context.DnsEndPoint.Host, tls, deadline.Token)
                : plain;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            socket.Dispose();
            throw new SocketException((int)SocketError.TimedOut);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}

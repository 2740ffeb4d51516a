using System.Globalization;
using System.Net;
using System.Net.Http;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Paxi.Node.Common;

namespace Paxi.Node.HttpCommon;

/// <summary>
/// Sends REST requests to individual replicas. Every call is bounded in time and size and returns a result, even if the
/// replica is down.
/// </summary>
internal sealed class ReplicaApi : IDisposable
{
    public const string NoHttpAddress = "has no http-address in the configuration";
    public const string NotAReplica = "the server at this address is not a Paxi replica";

    /// <summary>
    /// The timeout of one call. A replica takes up to a second to collect its status if one of its roles does not
    /// answer.
    /// </summary>
    public static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Enough for a resolver that waits 5 s for each of two name servers that are down.</summary>
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(12);

    /// <summary>Enough for a history of the largest values, in base64.</summary>
    private const int MaxBodyBytes = 32 << 20;

    private const string NoNameServer = "no answer from DNS";

    private readonly HttpClient _client;

    /// <param name="client">An unused client, which this instance then owns.</param>
    /// <param name="timeout">Null for <see cref="CallTimeout"/>.</param>
    public ReplicaApi(HttpClient client, TimeSpan? timeout = null)
    {
        (_client, Timeout) = (client, timeout);
        (client.Timeout, client.MaxResponseContentBufferSize) = (timeout ?? CallTimeout, MaxBodyBytes);
    }

    /// <summary>Null unless the caller has chosen one.</summary>
    public TimeSpan? Timeout { get; }

    /// <summary>Whether the timeout of a call starts only when the host name is resolved.</summary>
    public bool ResolvesFirst { get; init; }

    /// <param name="replica">A replica with a REST address.</param>
    /// <param name="path">Path and query, escaped.</param>
    /// <param name="json">The body of a POST; null for a GET.</param>
    /// <exception cref="OperationCanceledException">The caller's own cancellation.</exception>
    public async Task<ReplicaAnswer<string>> SendAsync(
        ReplicaAddress replica, string path, string? json, CancellationToken cancellation)
    {
        try
        {
            var address = new Uri(replica.Rest!, path);
            if (ResolvesFirst)
            {
                await NameResolver.Shared.ResolveAsync(address.IdnHost, cancellation)
                    .WaitAsync(LookupTimeout, cancellation);
            }

            using var content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
            using var response = await (content is null
                ? _client.GetAsync(address, cancellation)
                : _client.PostAsync(address, content, cancellation));
            var (status, body) = (response.StatusCode, await response.Content.ReadAsStringAsync(cancellation));
            return RestClient.Denial(response, body) is { } denial ? new(replica.Id, AnswerKind.Denied, denial)
                : response.IsSuccessStatusCode ? new(replica.Id, KindOf(status), null, body)
                : new(replica.Id, KindOf(status), Refusal(status, body));
        }
        catch (TimeoutException)
        {
            return new(replica.Id, AnswerKind.LookupTimedOut, NoNameServer);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return new(replica.Id, AnswerKind.TimedOut, string.Create(
                CultureInfo.InvariantCulture, $"no answer within {_client.Timeout.TotalSeconds} s"));
        }
        catch (Exception problem) when (problem is HttpRequestException or SocketException)
        {
            // A replica that dies just after HttpClient has connected causes a bare SocketException.
            return new(replica.Id, KindOf(problem), Reason(problem));
        }
    }

    public void Dispose() => _client.Dispose();

    private static AnswerKind KindOf(HttpStatusCode status) => status switch
    {
        HttpStatusCode.Accepted => AnswerKind.InProgress,
        >= HttpStatusCode.OK and < HttpStatusCode.MultipleChoices => AnswerKind.Done,
        HttpStatusCode.Forbidden => AnswerKind.Forbidden,
        HttpStatusCode.Conflict => AnswerKind.Conflict,
        >= HttpStatusCode.InternalServerError => AnswerKind.Unknown,
        _ => AnswerKind.Failed,
    };

    private static AnswerKind KindOf(Exception problem) => SocketFault(problem)?.SocketErrorCode switch
    {
        SocketError.TimedOut => AnswerKind.ConnectTimedOut,
        SocketError.TryAgain => AnswerKind.LookupTimedOut,
        _ when problem is HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
            AnswerKind.Failed,
        _ => problem.InnerException is IOException ? AnswerKind.Unknown : AnswerKind.Failed,
    };

    private static SocketException? SocketFault(Exception problem) =>
        problem as SocketException ?? problem.InnerException as SocketException;

    private static string Refusal(HttpStatusCode status, string body)
    {
        var line = body.Split('\n', 2)[0].Trim();
        return line.Length > 0
            ? ValueText.Show(Encoding.UTF8.GetBytes(line), status == HttpStatusCode.Conflict ? 1000 : 200)
            : string.Create(CultureInfo.InvariantCulture, $"HTTP status {(int)status}");
    }

    /// <summary>A short reason why the connection failed.</summary>
    public static string Reason(Exception problem) =>
        SocketFault(problem) is { } socket
            ? socket.SocketErrorCode switch
            {
                SocketError.ConnectionRefused => "connection refused",
                SocketError.HostNotFound or SocketError.NoData => "unknown host",
                SocketError.TryAgain => NoNameServer,
                SocketError.TimedOut => "no answer in time",
                SocketError.HostUnreachable or SocketError.NetworkUnreachable => "unreachable",
                _ => socket.SocketErrorCode.ToString(),
            }
            : (problem as AuthenticationException ?? problem.InnerException as AuthenticationException) is { } tls
            ? $"TLS: {ValueText.Escape(tls.Message)}"
                + (problem is HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError }
                    && tls.Data[RestClient.AuthorityNamed] is not true ? "; add --authority" : "")
            : problem.InnerException is IOException ? "connection closed"
            : ValueText.Escape(problem.Message);
}

using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Http;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Node.Configuration;

namespace Paxi.Node.Cli;

/// <summary>What a replica answered by REST, or why it did not.</summary>
/// <param name="Body">The answer's body; null when there was no good answer.</param>
/// <param name="Problem">Why there was none, in a few words; null when there was.</param>
internal sealed record RestAnswer(ReplicaId Id, string? Body, string? Problem)
{
    /// <summary>The replica does not take this from here: nothing was done.</summary>
    public bool IsForbidden { get; init; }

    /// <summary>The caller lacks a right, which <see cref="Problem"/> names: nothing was done.</summary>
    public bool IsDenied { get; init; }

    /// <summary>It was asked and has not answered in time.</summary>
    public bool IsLate { get; init; }

    /// <summary>The request may have arrived, and what became of it is not known.</summary>
    public bool IsUndecided { get; init; }

    /// <summary>Itself, for a verb that ends with the first denial.</summary>
    /// <exception cref="DeniedException">It is one.</exception>
    public RestAnswer UnlessDenied() => IsDenied ? throw new DeniedException(Problem!) : this;
}

/// <summary>Asks single replicas by REST. Every call is bounded in time and size and ends in an answer; nothing is thrown for a replica that is down.</summary>
internal sealed class ReplicaApi : IDisposable
{
    /// <summary>For one call. A replica takes up to a second to gather its status when a role of it does not answer.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <summary>A history of the longest values kept, in base64.</summary>
    private const int MaxBodyBytes = 32 << 20;

    private readonly HttpClient _client;

    /// <param name="client">Not used yet; from now on this one's.</param>
    public ReplicaApi(HttpClient client) =>
        (_client, client.Timeout, client.MaxResponseContentBufferSize) = (client, Patience, MaxBodyBytes);

    /// <summary>Asks all of them at the same time; the answers are in the order of the replicas.</summary>
    /// <exception cref="DeniedException">All that are there deny it.</exception>
    public async Task<ImmutableArray<RestAnswer>> GetAllAsync(
        IEnumerable<ReplicaAddress> replicas, Func<ReplicaId, string> path, CancellationToken cancellation)
    {
        var answers = await Task.WhenAll(replicas.Select(replica => GetAsync(replica, path(replica.Id), cancellation)));
        return answers.All(static answer => answer is { Body: null, IsLate: false })
            ? [.. answers.Select(static answer => answer.UnlessDenied())]
            : [.. answers];
    }

    /// <param name="replica">Whom to ask.</param>
    /// <param name="path">Path and query, escaped.</param>
    /// <exception cref="OperationCanceledException">The caller's own cancellation.</exception>
    public async Task<RestAnswer> GetAsync(ReplicaAddress replica, string path, CancellationToken cancellation)
    {
        if (replica.Rest is null)
        {
            return new RestAnswer(replica.Id, null, "has no http-address in the configuration");
        }

        try
        {
            using var response = await _client.GetAsync(new Uri(replica.Rest, path), cancellation);
            var body = await response.Content.ReadAsStringAsync(cancellation);
            return response.IsSuccessStatusCode
                ? new RestAnswer(replica.Id, body, null)
                : RestClient.Denial(response, body) is { } denial ? new RestAnswer(replica.Id, null, denial) { IsDenied = true }
                : new RestAnswer(replica.Id, null, Refusal(response.StatusCode, body))
                {
                    IsForbidden = response.StatusCode == HttpStatusCode.Forbidden,
                    IsUndecided = response.StatusCode >= HttpStatusCode.InternalServerError,
                };
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return new RestAnswer(replica.Id, null, string.Create(CultureInfo.InvariantCulture, $"no answer within {Patience.TotalSeconds} s"))
            {
                IsLate = true,
                IsUndecided = true,
            };
        }
        catch (Exception problem) when (problem is HttpRequestException or SocketException)
        {
            // A replica that dies just when HttpClient has connected shows as the bare SocketException.
            return new RestAnswer(replica.Id, null, Reason(problem))
            {
                IsUndecided = problem.InnerException is IOException
                    && problem is not HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError },
            };
        }
    }

    public void Dispose() => _client.Dispose();

    private static string Refusal(HttpStatusCode status, string body)
    {
        var line = body.Split('\n', 2)[0].Trim();
        return line.Length > 0 ? ValueText.Show(Encoding.UTF8.GetBytes(line), 200) : string.Create(CultureInfo.InvariantCulture, $"HTTP status {(int)status}");
    }

    /// <summary>Why there was no connection, in a few words.</summary>
    public static string Reason(Exception problem) => (problem as SocketException ?? problem.InnerException as SocketException) is { } socket
        ? socket.SocketErrorCode switch
        {
            SocketError.ConnectionRefused => "connection refused",
            SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData => "unknown host",
            SocketError.HostUnreachable or SocketError.NetworkUnreachable => "unreachable",
            _ => socket.SocketErrorCode.ToString(),
        }
        : (problem as AuthenticationException ?? problem.InnerException as AuthenticationException) is { } tls
        ? $"TLS: {ValueText.Escape(tls.Message)}"
            + (problem is HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError }
                && tls.Data[RestClient.AuthorityNamed] is not true ? "; name an --authority" : "")
        : problem.InnerException is IOException ? "connection closed"
        : ValueText.Escape(problem.Message);
}

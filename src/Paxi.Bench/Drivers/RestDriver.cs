using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Bench.Loads;
using Paxi.Bench.Measurement;
using Paxi.Bench.Workloads;
using Paxi.Node.HttpCommon;

namespace Paxi.Bench.Drivers;

/// <summary>
/// Sends <c>GET</c> and <c>PUT /{key}</c> like the original Paxi's client, with one connection per client. Each client
/// uses one replica, and tries the next ones in its zone's failover order while that replica refuses connections.
/// </summary>
internal sealed class RestDriver : IDriver
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

    private readonly HttpClient _http;

    /// <summary>The failover orders, indexed by zone and then by the replica that a client tries first.</summary>
    private readonly Uri[][][] _zones;

    /// <param name="isSpread">Whether client c is in zone c % zones, and prefers that zone's replicas.</param>
    /// <exception cref="ConfigurationException">No replica serves REST.</exception>
    public RestDriver(PaxiSettings settings, int clients, bool isSpread = false, ReplicaId? first = null)
    {
        _zones = [.. ZoneReplicas.Of(settings, isSpread, first).Select(zone => Orders(settings, zone))];
        if (Array.Exists(_zones, static zone => zone.Length == 0))
        {
            throw new ConfigurationException(
                $"{settings.Source}: --transport http needs HTTP addresses; set http-address for each replica");
        }

        _http = RestClient.Create(
            new SocketsHttpHandler { MaxConnectionsPerServer = clients, UseProxy = false, UseCookies = false }, settings.Access, settings.Tls);
        _http.Timeout = RequestTimeout;
    }

    public async ValueTask<LoadResult> SendAsync(int client, LoadOperation operation)
    {
        if (operation.Parts is not null)
        {
            return LoadResult.Failed("REST has no transactions");
        }

        var zone = _zones[client % _zones.Length];
        LoadResult? refused = null;
        foreach (var replica in zone[client / _zones.Length % zone.Length])
        {
            if (await AskAsync(replica, operation).ConfigureAwait(false) is var result && result.IsAnswer)
            {
                return result.Result;
            }

            refused ??= result.Result;
        }

        return refused!.Value;
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return default;
    }

    /// <returns><c>IsAnswer</c> is false if no connection was made, so it is safe to try another replica.</returns>
    private async ValueTask<(bool IsAnswer, LoadResult Result)> AskAsync(Uri replica, LoadOperation operation)
    {
        using var request = RequestFor(replica, operation);
        try
        {
            using var response = await _http.SendAsync(request).ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false);
            return (true, ToResult(response.StatusCode, body, operation));
        }
        catch (OperationCanceledException)
        {
            return (true, LoadResult.Unknown("no answer"));
        }
        catch (HttpRequestException fault) when (fault.HttpRequestError
            is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError
            || fault.InnerException is AuthenticationException)
        {
            return (false, LoadResult.Failed(fault.Message));
        }
        catch (Exception fault) when (fault is HttpRequestException or SocketException)
        {
            // HttpClient throws an unwrapped SocketException if the replica dies just after it has connected.
            return (true, LoadResult.Unknown(fault.Message));
        }
    }

    private static HttpRequestMessage RequestFor(Uri replica, LoadOperation operation)
    {
        // The path of such a key would be a route of the versioned API.
        if (ApiVersion.Serves(operation.Key))
        {
            var command = JsonSerializer.SerializeToUtf8Bytes(new { operation.Key, operation.Value });
            return new HttpRequestMessage(HttpMethod.Post, replica) { Content = new ByteArrayContent(command) };
        }

        var uri = new Uri(replica, Uri.EscapeDataString(operation.Key));
        return new HttpRequestMessage(operation.IsRead ? HttpMethod.Get : HttpMethod.Put, uri)
        {
            Content = operation.Value is { } value ? new ByteArrayContent(value) : null,
        };
    }

    /// <summary>For each replica of the zone that serves REST, the failover order that begins with it.</summary>
    private static Uri[][] Orders(PaxiSettings settings, ImmutableArray<ReplicaId> zone) =>
    [
        .. zone.Select((id, index) => (id, index)).Where(first => settings.Find(first.id).Rest is not null).Select(first =>
            ZoneReplicas.Order(settings, [.. zone[first.index..], .. zone[..first.index]], 0).Select(id => settings.Find(id).Rest).OfType<Uri>().ToArray()),
    ];

    /// <summary>
    /// Converts a response to a result. The REST API cannot distinguish an absent value from an empty one, so an empty
    /// read counts as absent, and the previous value that a write returns is ignored.
    /// </summary>
    private static LoadResult ToResult(HttpStatusCode status, byte[] body, LoadOperation operation)
    {
        if (status == HttpStatusCode.OK)
        {
            // A plain null would be converted implicitly to an empty ReadOnlyMemory.
            return LoadResult.Done(operation.IsRead && body.Length > 0 ? body : default(ReadOnlyMemory<byte>?));
        }

        var error = string.Create(CultureInfo.InvariantCulture, $"HTTP {(int)status}: {System.Text.Encoding.UTF8.GetString(body).Trim()}");
        return (int)status is >= 400 and < 500 || operation.IsRead ? LoadResult.Failed(error) : LoadResult.Unknown(error);
    }
}

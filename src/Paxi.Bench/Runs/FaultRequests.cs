using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using Paxi.Bench.Processes;
using Paxi.Node.HttpCommon;

namespace Paxi.Bench.Runs;

/// <summary>Sends the REST requests that inject faults and find their targets.</summary>
/// <param name="timeout">How long to wait for a starting replica or a new leader.</param>
/// <param name="settings">Supplies the token and the certificates; null for none.</param>
internal sealed class FaultRequests(TimeSpan timeout, PaxiSettings? settings = null) : IDisposable
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    private readonly HttpClient _http = Connect(settings);

    /// <summary>Waits until each replica accepts connections.</summary>
    /// <exception cref="BenchException">The wait timed out.</exception>
    public Task WaitAsync(IEnumerable<ReplicaAddress> replicas, CancellationToken cancellation) => Task.WhenAll(replicas.Select(replica =>
        UntilAsync(() => TakesConnectionsAsync(replica.Rest!, cancellation),
            $"cannot inject the fault: replica {replica.Id} does not accept connections", cancellation)));

    /// <summary>Sends the same request to each replica.</summary>
    /// <param name="query">Path and parameters.</param>
    /// <exception cref="BenchException">A replica refused the request or did not answer.</exception>
    public Task SendAsync(IEnumerable<ReplicaAddress> replicas, string query, CancellationToken cancellation) => Task.WhenAll(replicas.Select(async replica =>
    {
        try
        {
            using var answer = await _http.GetAsync(new Uri(replica.Rest!, query), cancellation);
            if (!answer.IsSuccessStatusCode)
            {
                throw new BenchException($"replica {replica.Id} refused the fault: {(await answer.Content.ReadAsStringAsync(cancellation)).Trim()}");
            }
        }
        catch (Exception silent) when (IsSilence(silent, cancellation))
        {
            throw new BenchException($"replica {replica.Id} did not respond to the fault request: {silent.Message}");
        }
    }));

    /// <summary>Polls the replicas in turn until a reply names a running replica, and returns that one.</summary>
    /// <param name="running">Returns the replicas that are currently running.</param>
    /// <param name="path">The REST path to request.</param>
    /// <param name="property">The JSON property of the reply that holds the replica ID.</param>
    /// <param name="otherwise">The error message for a timeout.</param>
    /// <exception cref="BenchException">No reply named a running replica in time.</exception>
    public async Task<ReplicaId> FindAsync(Func<IReadOnlyList<ReplicaAddress>> running, string path, string property, string otherwise, CancellationToken cancellation)
    {
        ReplicaId found = default;
        await UntilAsync(async () =>
        {
            foreach (var replica in running())
            {
                if (await NamedByAsync(replica.Rest!, path, property, cancellation) is { } named && running().Any(one => one.Id == named))
                {
                    found = named;
                    return true;
                }
            }

            return false;
        }, otherwise, cancellation);
        return found;
    }

    public void Dispose() => _http.Dispose();

    private static HttpClient Connect(PaxiSettings? settings)
    {
        var http = RestClient.Create(new SocketsHttpHandler { UseProxy = false }, settings?.Access ?? AccessRules.Off, settings?.Tls);
        http.Timeout = RequestTimeout;
        return http;
    }

    private async Task UntilAsync(Func<Task<bool>> isThere, string otherwise, CancellationToken cancellation)
    {
        var started = Stopwatch.GetTimestamp();
        while (!await isThere())
        {
            if (Stopwatch.GetElapsedTime(started) > timeout)
            {
                throw new BenchException(otherwise);
            }

            await Task.Delay(Poll, cancellation);
        }
    }

    private static async Task<bool> TakesConnectionsAsync(Uri rest, CancellationToken cancellation)
    {
        try
        {
            using var connection = new TcpClient();
            await connection.ConnectAsync(rest.Host, rest.Port, cancellation);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private async Task<ReplicaId?> NamedByAsync(Uri rest, string path, string property, CancellationToken cancellation)
    {
        try
        {
            using var answer = JsonDocument.Parse(await _http.GetStringAsync(new Uri(rest, path), cancellation));
            return ReplicaId.TryParse(answer.RootElement.GetProperty(property).GetString(), null, out var id) ? id : null;
        }
        catch (Exception silent) when (silent is JsonException || IsSilence(silent, cancellation))
        {
            // The caller tries the next replica.
            return null;
        }
    }

    private static bool IsSilence(Exception fault, CancellationToken cancellation) =>
        fault is HttpRequestException or SocketException || (fault is TaskCanceledException && !cancellation.IsCancellationRequested);
}

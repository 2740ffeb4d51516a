using System.Net;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Discovery;

/// <summary>
/// Checks whether a replica's description of its cluster may be outdated. The machine of a replaced, moved or removed
/// replica keeps describing the cluster as it was, and only its health check reveals that.
/// </summary>
internal static class ReadinessProbe
{
    private static readonly TimeSpan s_connectTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Returns false for a voter whose health check cannot be reached.</summary>
    /// <param name="rest">The replica's HTTP address; null if it has none.</param>
    public static async Task<bool> IsUnreadyAsync(
        ClusterInfo info, Uri? rest, MachineSettings own, CancellationToken cancellation)
    {
        var lacksVote = info.Epoch is null || !info.HasVote(info.From);
        if (lacksVote || rest is null)
        {
            return lacksVote;
        }

        // The check needs no permission, and an advertised address may be unencrypted.
        using var client = RestClient.Create(new SocketsHttpHandler(), own.Access, own.Tls, s_connectTimeout);
        client.DefaultRequestHeaders.Authorization = null;
        try
        {
            using var response = await client.GetAsync(
                new Uri(rest, "/health"), HttpCompletionOption.ResponseHeadersRead, cancellation);
            return response.StatusCode == HttpStatusCode.ServiceUnavailable;
        }
        catch (Exception fault) when (fault is HttpRequestException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            return false;
        }
    }
}

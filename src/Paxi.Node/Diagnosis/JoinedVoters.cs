using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Node.Cli;
using Paxi.Node.Rest;
using Paxi.Remoting.Discovery;

namespace Paxi.Node.Diagnosis;

/// <summary>Finds the voters that the configuration file lacks, which would otherwise count as missing.</summary>
internal static class JoinedVoters
{
    /// <summary>Adds those voters. It asks all replicas again, so that their lags are comparable.</summary>
    public static async Task<ClusterStatus> IncludeAsync(
        ClusterStatus status, ReplicaApi rest, CancellationToken cancellation)
    {
        var replicas = await FindAllAsync(status, rest, cancellation);
        return replicas.Length == status.Replicas.Length ? status : ClusterStatus.Combine(
            status.Algorithm, replicas, await rest.GetAllAsync(replicas, static _ => "/status", cancellation));
    }

    /// <summary>The replicas of the status, followed by those voters.</summary>
    public static async Task<ImmutableArray<ReplicaAddress>> FindAllAsync(
        ClusterStatus status, ReplicaApi rest, CancellationToken cancellation)
    {
        var listed = status.Replicas.Select(static line => line.Replica).ToImmutableArray();
        if (status.NewestEpoch is not { } newest
            || newest.Voters.Except(listed.Select(static replica => replica.Id.ToString())).ToArray()
                is not [_, ..] unlisted)
        {
            return listed;
        }

        var answer = await rest.GetAsync(newest.Replica, ClusterInfoEndpoint.Path, cancellation);
        if (answer.Body is null || ClusterInfo.Parse(answer.Body) is not { } info)
        {
            return listed;
        }

        return listed.AddRange(info.Replicas.Where(
            replica => unlisted.Contains(replica.Id.ToString()) && !IsDowngrade(newest.Replica, replica)));
    }

    /// <summary>A user whose file has HTTPS addresses does not expect the token to be sent unencrypted.</summary>
    private static bool IsDowngrade(ReplicaAddress listed, ReplicaAddress joined) =>
        listed.Rest?.Scheme != Uri.UriSchemeHttp && joined.Rest?.Scheme == Uri.UriSchemeHttp;
}

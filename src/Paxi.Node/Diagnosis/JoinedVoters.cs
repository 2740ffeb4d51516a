using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Node.Administration;

namespace Paxi.Node.Diagnosis;

/// <summary>
/// Finds the voters that the configuration file lacks or lists at a previous address. They would otherwise count as
/// missing.
/// </summary>
internal static class JoinedVoters
{
    /// <summary>Only old machines may answer at first, so the voters that they name are asked too.</summary>
    private const int MaxRounds = 2;

    /// <summary>Adds those voters. It asks all replicas again, so that their lags are comparable.</summary>
    public static async Task<ClusterStatus> IncludeAsync(
        ClusterStatus status, AdminClient admin, CancellationToken cancellation)
    {
        for (var round = 0; round < MaxRounds; round++)
        {
            var replicas = await FindAllAsync(status, admin, cancellation);
            if (replicas.SequenceEqual(status.Replicas.Select(static line => line.Replica)))
            {
                break;
            }

            status = ClusterStatus.Combine(
                status.Algorithm, replicas, await admin.AskAllAsync(replicas, AdminCalls.Status, cancellation));
        }

        return status;
    }

    /// <summary>The replicas of the status at their current addresses, followed by the other voters.</summary>
    public static async Task<ImmutableArray<ReplicaAddress>> FindAllAsync(
        ClusterStatus status, AdminClient admin, CancellationToken cancellation)
    {
        var listed = status.Replicas.Select(static line => line.Replica).ToImmutableArray();

        // An old address may lead to another cluster, so only the cluster of most answers counts.
        var ids = status.Replicas.Select(static line => line.Epoch.ClusterId).OfType<string>().ToList();
        var own = status.Replicas
            .Where(line => ids.Count == 0 || 2 * ids.Count(id => id == line.Epoch.ClusterId) > ids.Count).ToList();

        // A process left running after its replica has moved can know the newest epoch too, but it hears no voters.
        var newest = own.Where(static line => line.Epoch.Number is not null)
            .MaxBy(static line => (line.Epoch.Number, line.Health is null, line.Heard?.Length));
        var sought = newest?.Epoch.Voters.Except(
            own.Where(static line => line.Health is null).Select(static line => line.Id));
        if (newest is null || !sought!.Any())
        {
            return listed;
        }

        var answer = await admin.AskAsync(newest.Replica, AdminCalls.Configuration, cancellation);
        if (answer.Value is not { } info)
        {
            return listed;
        }

        // A file without REST addresses reaches the other voters over Akka.Remote too.
        var replicas = info.Replicas.Select(replica =>
            newest.Replica.Rest is null && info.ServesRestores ? replica with { Rest = null } : replica);
        var found = replicas.Where(replica => sought!.Contains(replica.Id)
            && !listed.Any(known => (known.Id, known.Remote) == (replica.Id, replica.Remote))
            && !IsDowngrade(newest.Replica, replica)).ToList();
        return [.. listed.Select(known => found.Find(one => one.Id == known.Id) ?? known).Union(found)];
    }

    /// <summary>A user whose file has HTTPS addresses does not expect the token to be sent unencrypted.</summary>
    private static bool IsDowngrade(ReplicaAddress listed, ReplicaAddress joined) =>
        listed.Rest?.Scheme != Uri.UriSchemeHttp && joined.Rest?.Scheme == Uri.UriSchemeHttp;
}

using Paxi.Actors.Clients;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Node.Embedded;

namespace Paxi.Node.Cli;

/// <summary>Chooses the description of a client's cluster among the answers of the replicas in its file.</summary>
internal static class ClusterDiscovery
{
    /// <param name="clusterId">Null if the client knows none.</param>
    /// <exception cref="PaxiFailedException">No replica of that cluster has answered.</exception>
    public static async Task<ClusterInfo> FirstAsync(IEnumerable<Task<ClusterInfo>> answers, string? clusterId)
    {
        var problems = new SortedSet<string>(StringComparer.Ordinal);
        for (var pending = answers.ToList(); pending.Count > 0;)
        {
            var answer = await Task.WhenAny(pending);
            pending.Remove(answer);
            try
            {
                var info = await answer;
                var found = DeploymentIdentity.Show(info.Deployment);
                if (clusterId is null ? info.Epoch is not null : found == clusterId)
                {
                    return info;
                }

                problems.Add(clusterId is null
                    ? $"{info.From} has not started yet"
                    : $"cluster ID mismatch: {info.From} has {found}");
            }
            catch (AdminException problem)
            {
                problems.Add(problem.Message);
            }
        }

        throw new PaxiFailedException(Replies.Failed("the cluster did not report its protocol "
            + $"({string.Join("; ", problems)}); set its algorithm in the configuration file, or use --at"));
    }
}

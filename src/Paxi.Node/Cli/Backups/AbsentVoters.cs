using Paxi.Node.Diagnosis;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>
/// Warns before a restore about voters that have never joined the new cluster. If such a voter starts with the old
/// cluster's data, the new cluster stops serving (see ForeignPeers.cs).
/// </summary>
internal static class AbsentVoters
{
    public static async Task WarnAsync(CliContext context, IClusterAccess cluster, CancellationToken cancellation)
    {
        if (cluster.IsForwarded)
        {
            return;
        }

        try
        {
            var status = await ClusterStatus.ReadAsync(cluster.Settings, cluster.Admin, cancellation);
            if (status.Answering == 0)
            {
                context.Error.WriteLine("warning: The quota and the voters cannot be checked, because no replica "
                    + "reports its status. `paxi status` shows the reason.");
            }

            var newest = status.Replicas.Select(static line => line.Epoch).MaxBy(static epoch => epoch.Number);
            foreach (var voter in newest?.NeverJoined ?? [])
            {
                context.Error.WriteLine($"warning: The voter {voter} has never joined this cluster, which stops "
                    + $"serving if {voter} starts with the data of the old one. Start it with an empty data directory, "
                    + $"or run `paxi remove {voter}`.");
            }
        }
        catch (DeniedException)
        {
            // A user who may write only some keys cannot read the status.
        }
    }
}

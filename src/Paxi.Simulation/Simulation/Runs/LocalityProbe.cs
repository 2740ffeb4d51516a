using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.TestKit.Simulation;

/// <summary>Checks that clients return to their own zone after a failover, if objects have owners.</summary>
internal sealed class LocalityProbe(RunContext run)
{
    /// <summary>
    /// Whether the workload's clients give up before a read can succeed. Over wide-area links, one that is forwarded to
    /// an owner that is still being chosen takes up to five round trips.
    /// </summary>
    private bool ReadsTimeOut =>
        run.Plan.Conditions.IsFar && run.Workload.Timeout < 10 * FaultPlanGenerator.FarthestDelay;

    /// <summary>Each client whose zone is healthy keeps reading until a replica of that zone serves it.</summary>
    public bool ClientsReturn(IEnumerable<(SimulatedClient Client, int Zone)> clients)
    {
        if (!run.Cluster.Protocol.Promises.Owners || run.ZoneSizes.Length == 1
            || run.Workload.CustomCommands is not null
            || ReadsTimeOut)
        {
            return true;
        }

        var away = new SortedDictionary<int, string>();
        foreach (var (client, zone) in clients.Where(home => IsHealthy(home.Zone)))
        {
            // A workload may have placed the client far from its first replica, so that another answers sooner.
            run.Cluster.Network.Endpoint(client.Name).Zone = zone;
            away[client.Number] = $"client {client.Name} gets no answer";
            Read(client, zone);
        }

        return run.Reach(() => away.Count == 0, () => away.First().Value);

        void Read(SimulatedClient client, int zone) => client.Send(ReadIn(zone), reply =>
        {
            if (reply is { Outcome: Outcome.Done, Leader: var replica })
            {
                if (replica.Zone == zone)
                {
                    away.Remove(client.Number);
                    return;
                }

                run.Cluster.Coverage["reads by clients outside their zones"]++;
                away[client.Number] = $"client {client.Name} has not returned to zone {zone} from replica {replica}";
            }

            run.World.ScheduleOnce(ProbeClients.RetryInterval, () => Read(client, zone));
        });
    }

    /// <summary>Each zone has its own key, because contention could cause a timeout and a failover.</summary>
    private static Get ReadIn(int zone) => new($"home {zone}") { Mode = ReadMode.Log };

    private bool IsHealthy(int zone) => run.Known.Where(replica => replica.Zone == zone)
        .All(replica => !run.Broken.Contains(replica) && run.Cluster.Epochs.Newest.Voters.Contains(replica));
}

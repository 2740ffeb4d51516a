using System.Text.Json.Nodes;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// When a new process first passes <c>/health</c>, it has reached a peer, votes, has the preloaded keys and serves
/// watches. An operator stops the next replica at that moment, so a correct answer later is not enough.
/// </summary>
internal sealed class ReadinessCheck(ClusterUnderTest cluster, int keys)
{
    public const string Title = "ready means proven";

    /// <summary>Examines each process of each replica once, until it is stopped.</summary>
    public async Task RunAsync(Verdicts verdicts, CancellationToken stop)
    {
        var examinations = new Dictionary<(Replica, int), Task>();
        for (; !stop.IsCancellationRequested; await Task.Delay(200, CancellationToken.None))
        {
            foreach (var replica in cluster.All.Where(replica => replica.IsRunning))
            {
                if (replica.Starts is var start && !examinations.ContainsKey((replica, start)))
                {
                    examinations[(replica, start)] = ExamineAsync(replica, start, verdicts, stop);
                }
            }
        }

        await Task.WhenAll(examinations.Values);
    }

    /// <summary>Returns what a replica lacks although it passes <c>/health</c>, apart from watches, or null.</summary>
    /// <exception cref="HttpRequestException">It does not pass, or passes only for its own zone so far.</exception>
    public async Task<string?> FindLackAsync(Replica replica)
    {
        if (await replica.RequestVoterHeaderAsync() == "false")
        {
            return "has no vote";
        }

        if (replica.IsIsolatedSinceStart && cluster.Sandbox.Network.Router is not null)
        {
            return "has reached no peer";
        }

        // With fz = 0, a zone is ready for its own keys while those of another zone cannot be recovered.
        var mustBeComplete = cluster.HasQuorum || !cluster.Topology.HasIndependentZones;
        if (mustBeComplete && cluster.Topology.HasIndependentZones && await IsZoneAloneAsync(replica))
        {
            throw new HttpRequestException($"{replica.Id} has yet to reach the zones that have just started.");
        }

        var held = await replica.MetricAsync("paxi_keys");
        await replica.RequestAsync("/health");
        return mustBeComplete && held < keys ? $"has {held} of {keys} keys" : null;
    }

    private static async Task<bool> StartsWatchAsync(PaxiClient client, CancellationToken stop)
    {
        try
        {
            return await client.WatchBatchesAsync(KeyRange.Prefix("unused/"), new(), stop).AnyAsync(stop);
        }
        catch (PaxiException)
        {
            return false;
        }
    }

    private async Task<bool> IsZoneAloneAsync(Replica replica)
    {
        var status = JsonNode.Parse(await replica.RequestAsync("/status"));
        var suspected = ((string?)status?["roles"]?["peers"]?["suspected"])?.Split(',') ?? [];
        var others = cluster.All.Where(other => other.Zone != replica.Zone && !other.IsChanging).ToList();
        return others.Count > 0 && others.TrueForAll(other => suspected.Contains(other.Id));
    }

    private async Task ExamineAsync(Replica replica, int start, Verdicts verdicts, CancellationToken stop)
    {
        while (IsCurrent() && !stop.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(200, stop);
                var lack = await FindLackAsync(replica) ?? await FindWatchLackAsync(replica, stop);
                if (lack is not null && IsCurrent())
                {
                    verdicts.Add(new Finding(Title, $"{replica.Id} passes /health, but {lack}"));
                }

                return;
            }
            catch (Exception fault) when (Sandbox.IsOutage(fault))
            {
                // A replica that is not ready promises nothing.
            }
        }

        bool IsCurrent() => replica.Starts == start && replica.State != NodeState.Down;
    }

    /// <summary>Another event can delay a watch at any moment, so this allows for the length of one outage.</summary>
    private async Task<string?> FindWatchLackAsync(Replica replica, CancellationToken stop)
    {
        await using var client = replica.Connect();
        var (since, states) = (cluster.Sandbox.Now, cluster.ToString());
        for (; !await StartsWatchAsync(client, stop); await Task.Delay(200, stop))
        {
            await replica.RequestAsync("/health");
            if (!cluster.MustServe || replica.State != NodeState.Intact || states != cluster.ToString())
            {
                (since, states) = (cluster.Sandbox.Now, cluster.ToString());
            }
            else if (cluster.Sandbox.Now - since > OutageCheck.Limit)
            {
                return $"has started no watch for {(cluster.Sandbox.Now - since).TotalSeconds:0} s";
            }
        }

        return null;
    }
}

using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.TestKit.Simulation;

/// <summary>Checks that every healthy replica serves writes and reads of the key-value store.</summary>
internal sealed class AvailabilityProbe(RunContext run, ProbeClients probes)
{
    public bool WriteEverywhere()
    {
        var missing = run.Healthy.ToHashSet();
        string? refusal = null;
        foreach (var replica in run.Healthy)
        {
            var client = probes.Add([replica]);
            probes.SendUntilDone(
                client,
                () => new Set($"fresh {replica}", Encoding.UTF8.GetBytes($"{client.Number}.{probes.NextNumber()}")),
                () => missing.Remove(replica), why => refusal = why);
        }

        return run.Reach(() => missing.Count == 0, () =>
            $"no write has succeeded at {string.Join(", ", missing.Order())} ({refusal})");
    }

    public bool ReadEverything()
    {
        var client = probes.Add(run.Healthy);
        var missing = run.Workload.Keys;
        string? refusal = null;
        for (var key = 0; key < run.Workload.Keys; key++)
        {
            var command = new Get($"k{key}") { Mode = run.Cluster.Protocol.Promises.ReadModes[0] };
            probes.SendUntilDone(client, () => command, () => missing--, why => refusal = why);
        }

        return run.Reach(() => missing == 0, () => $"{missing} keys could not be read ({refusal})");
    }

    /// <summary>
    /// Reads the locks and the created keys, as <see cref="ReadEverything"/> reads the others. After its owner has
    /// crashed, an object with its own log completes its last slots only at its next request.
    /// </summary>
    public bool ReadOtherKeys()
    {
        if (!(run.HasLocks || run.Plan.CreatesKeys) || !run.Cluster.Protocol.Promises.HasKeyLogs)
        {
            return true;
        }

        var client = probes.Add(run.Healthy);
        var missing = new SortedSet<string>(
            run.Cluster.Ledger.Positions.Select(static position => position.Key), StringComparer.Ordinal);
        foreach (var key in missing.ToArray())
        {
            Read(key);
        }

        return run.Reach(() => missing.Count == 0, () => $"{string.Join(", ", missing)} could not be read");

        void Read(string key) => client.SendOutsideHistory(new Get(key) { Mode = ReadMode.Log }, reply =>
        {
            if (reply.Outcome == Outcome.Done)
            {
                missing.Remove(key);
            }
            else
            {
                run.World.ScheduleOnce(ProbeClients.RetryInterval, () => Read(key));
            }
        });
    }

    /// <summary>Checks that each replica serves every read mode, even if earlier reads were lost.</summary>
    public bool ReadEverywhere()
    {
        var missing = new SortedSet<(ReplicaId Replica, ReadMode Mode)>();
        string? refusal = null;
        foreach (var replica in run.Healthy)
        {
            var client = probes.Add([replica]);
            foreach (var mode in run.Cluster.Protocol.Promises.ReadModes)
            {
                missing.Add((replica, mode));
                probes.SendUntilDone(
                    client, () => new Get("k0") { Mode = mode }, () => missing.Remove((replica, mode)),
                    why => refusal = why);
            }
        }

        return run.Reach(() => missing.Count == 0, () =>
            $"no read has succeeded as "
            + $"{string.Join(", ", missing.Select(read => $"{read.Mode} at {read.Replica}"))} ({refusal})");
    }
}

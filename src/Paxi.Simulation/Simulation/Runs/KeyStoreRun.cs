using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>The part of <see cref="WorkloadKind.Store"/> that uses the revisions and leases of single keys.</summary>
internal sealed class KeyStoreRun(RunContext run, ProbeClients probes)
{
    private const int KeyWriters = 4;
    private const int KeyLeaseHolders = 4;

    /// <summary>When each key's last put or renewal was executed. A delayed one may follow its timeout.</summary>
    private readonly Dictionary<string, TimeSpan> _leaseWrittenAt = [];

    /// <summary>Null unless the run has such clients.</summary>
    private KeyStoreContext? _keys;

    /// <summary>Null unless the run watches keys that have their own logs.</summary>
    private KeyWatchRun? _keyWatches;

    public List<IRunClient> StartClients(List<SimulatedClient> actors, SeededRandom random, Func<bool> tryBegin)
    {
        var clients = new List<IRunClient>();
        var beginsAt = random.Next(2) == 0 ? TimeSpan.Zero : FaultPlan.Horizon * (random.NextDouble() / 6);
        _keys = new KeyStoreContext(run.Workload, run.Cluster, tryBegin, beginsAt);
        run.Cluster.Checks.Add(_keys.Revisions);
        run.Cluster.Checks.Add(_keys.Expiry);
        run.Cluster.Lives.Erased +=
            key => _keys.Revisions.Erased(key, run.Cluster.Epochs.Newest.Generation.RevisionFloor);
        run.Cluster.Ledger.ExecutedFirst += NoteLeaseWrite;
        _keyWatches = new KeyWatchRun(_keys, [.. run.Known], run.Options);
        for (var index = 0; index < KeyWriters; index++)
        {
            var writer = new KeyRevisionClient(_keys, actors[index % actors.Count], random.Fork($"{index}"), index);
            clients.Add(writer);
            writer.Continue();
        }

        for (var index = 0; index < KeyLeaseHolders; index++)
        {
            var holder = new KeyLeaseHolder(_keys, actors, random.Fork($"tenant {index}"), index);
            clients.Add(holder);
            holder.Start();
        }

        return clients;
    }

    /// <summary>Checks that all watchers catch up, and then receive a put and a delete of each key.</summary>
    public bool WatchesCatchUp()
    {
        if (_keyWatches is not { } watches)
        {
            return true;
        }

        // Revisions cannot be enabled while a voter is unreachable.
        if (watches.HaveStarted || (run.Broken.IsEmpty
            && run.Reach(() => watches.HaveStarted, static () => "a watch has not begun")))
        {
            new KeyWatchTrials(run, probes, watches).Run();
        }

        watches.Stop();
        return !run.IsOver;
    }

    /// <summary>
    /// Checks, once the cluster is healthy, that all leased keys expire within the bound in KeyExpirer.cs. The first
    /// pass of reads settles writes whose outcome was unknown, which start their time to live only then.
    /// </summary>
    public bool LeasesExpire()
    {
        if (_keys is not { Expiry.Keys: [_, ..] keys })
        {
            return true;
        }

        var start = run.World.Now;
        if (ReadLeasedKeys(keys) is null)
        {
            return false;
        }

        var others = TimeSpan.FromSeconds(1.1 + (0.25 * run.Cluster.Nodes.Length));
        var drift = 1 + (run.Cluster.Settings.GetLong("lease.max-drift") / 1e6);
        var bound = (KeyLeaseHolder.MaxTimeToLive * drift) + others + (2 * (run.World.Now - start));
        List<string>? left;
        string? late;
        do
        {
            // The bound counts from the execution of each key's own last write, and no client sends any more.
            start = run.World.Now;
            run.RunFor(bound);
            left = ReadLeasedKeys(keys);
            late = left?.Find(key => _leaseWrittenAt.GetValueOrDefault(key) <= start);
        }
        while (left is [_, ..] && late is null);

        if (late is not null)
        {
            run.Cluster.Checks.Report(
                SimulationRun.KeysExpire, _keys.Expiry.Source, $"{late} has not expired; its last put or renewal was "
                + $"executed at {_leaseWrittenAt.GetValueOrDefault(late).TotalMilliseconds:0} ms");
        }

        run.Cluster.Coverage["keys with a lease"] += keys.Count;
        return left is [];
    }

    private void NoteLeaseWrite(UInt128 digest, byte[] body)
    {
        var command =
            SingleKeys.IsAdmitted(body) ? StoreCommandReader.Read(StoreBodies.Unwrapped(body).ToArray()) : null;
        if ((command is Conditional { Then: [var only] } ? only : command) is Put { Lease: not 0 } put)
        {
            _leaseWrittenAt[put.Key] = run.World.Now;
        }
    }

    /// <returns>The keys that have a value; null if one could not be read.</returns>
    private List<string>? ReadLeasedKeys(List<string> keys)
    {
        var (client, present, missing) = (probes.Add(run.Healthy), new List<string>(), keys.Count);
        string? refusal = null;
        keys.ForEach(Read);
        return run.Reach(() => missing == 0, () => $"{missing} keys could not be read ({refusal})")
            ? present
            : null;

        void Read(string key) => client.SendOutsideHistory(new Get(key) { Mode = ReadMode.Log }, reply =>
        {
            if (reply.Outcome != Outcome.Done)
            {
                refusal = reply.Error;
                run.World.ScheduleOnce(ProbeClients.RetryInterval, () => Read(key));
                return;
            }

            missing--;
            present.AddRange(reply.Value is null ? [] : [key]);
        });
    }
}

using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Revisions;
using Paxi.Actors.Store;
using Paxi.TestKit.StoreRuns;

namespace Paxi.TestKit.Simulation;

/// <summary>The part of <see cref="WorkloadKind.Store"/> that uses the revisions and leases of single keys.</summary>
public sealed partial class SimulationRun
{
    /// <summary>The name under which a run reports a key that outlives its time to live.</summary>
    internal const string KeysExpire = "keys expire in time";

    private const int KeyWriters = 4;
    private const int KeyTenants = 4;

    /// <summary>Null unless the run has such clients.</summary>
    private KeyScene? _keys;

    /// <summary>When a put or renewal with a lease was last executed. A delayed one may follow its timeout.</summary>
    private TimeSpan _leaseWrittenAt;

    private void StartKeyClients(List<SimulatedClient> actors, SeededRandom random)
    {
        var beginsAt = random.Next(2) == 0 ? TimeSpan.Zero : FaultPlan.Horizon * (random.NextDouble() / 6);
        _keys = new KeyScene(_workload, _cluster, MayBegin, beginsAt);
        _cluster.Checks.Add(_keys.Revisions);
        _cluster.Checks.Add(_keys.Expiry);
        _cluster.Ledger.ExecutedFirst += NoteLeaseWrite;
        WatchKeys(_keys);
        for (var index = 0; index < KeyWriters; index++)
        {
            var writer = new KeyRevisionClient(_keys, actors[index % actors.Count], random.Fork($"{index}"), index);
            _clients.Add(writer);
            writer.Continue();
        }

        for (var index = 0; index < KeyTenants; index++)
        {
            var tenant = new KeyTenant(_keys, actors, random.Fork($"tenant {index}"), index);
            _clients.Add(tenant);
            tenant.Start();
        }
    }

    /// <summary>
    /// Every replica has served, so all keys must be gone within the bound of docs/per-object-store.md. The first pass
    /// of reads settles writes whose outcome was unknown, which start their time to live only then.
    /// </summary>
    private bool KeyLeasesEnd()
    {
        if (_keys is not { Expiry.Keys: [_, ..] keys })
        {
            return true;
        }

        var start = World.Now;
        if (ReadLeasedKeys(keys) is null)
        {
            return false;
        }

        var others = TimeSpan.FromSeconds(1.1 + (0.25 * _cluster.Nodes.Length));
        var drift = 1 + (_cluster.Settings.GetLong("lease.max-drift") / 1e6);
        var bound = (KeyTenant.LongestTimeToLive * drift) + others + (2 * (World.Now - start));
        List<string>? left;
        do
        {
            // The bound counts from the execution of the last write, and no client sends any more.
            start = World.Now;
            Advance(static () => false, bound);
            left = ReadLeasedKeys(keys);
        }
        while (left is [_, ..] && _leaseWrittenAt > start);

        if (left is [var first, ..])
        {
            _cluster.Checks.Report(KeysExpire, _keys.Expiry.Source, $"{left.Count} keys have not expired, as {first}; "
                + $"the last write with a lease was at {_leaseWrittenAt.TotalMilliseconds:0} ms");
        }

        _cluster.Coverage["keys with a lease"] += keys.Count;
        return left is [];
    }

    private void NoteLeaseWrite(UInt128 digest, byte[] body)
    {
        if (SingleKeys.IsAdmitted(body) && StoreCommandReader.Read(StoreBodies.Unwrapped(body).ToArray())
            is Put { Lease: not 0 } or Conditional { Then: [Put { Lease: not 0 }] })
        {
            _leaseWrittenAt = World.Now;
        }
    }

    /// <returns>The keys that have a value; null if one could not be read.</returns>
    private List<string>? ReadLeasedKeys(List<string> keys)
    {
        var (client, present, missing) = (LateClient(Whole), new List<string>(), keys.Count);
        string? refusal = null;
        keys.ForEach(Read);
        return Reach(() => missing == 0, _options.LivenessBound, () => $"{missing} keys could not be read ({refusal})")
            ? present
            : null;

        void Read(string key) => client.SendOutsideHistory(new Get(key) { Mode = ReadMode.Log }, reply =>
        {
            if (reply.Outcome != Outcome.Done)
            {
                refusal = reply.Error;
                World.ScheduleOnce(s_pause, () => Read(key));
                return;
            }

            missing--;
            present.AddRange(reply.Value is null ? [] : [key]);
        });
    }
}

using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.StoreRuns;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The part of <see cref="WorkloadKind.Store"/> that watches the keys of <see cref="KeyRevisionClient"/>.
/// </summary>
internal sealed class KeyWatchRun
{
    private static readonly string[] s_keys = ["rev0", "rev1", "rev2"];
    private static readonly TimeSpan s_retryInterval = TimeSpan.FromMilliseconds(200);

    private readonly KeyScene _scene;
    private readonly KeyWatchCheck _check = new();
    private readonly List<KeyWatcher> _watchers = [];

    /// <summary>The state of each key after the last call of <see cref="Ask"/>, as far as it is answered.</summary>
    private readonly Dictionary<string, StoreResult> _newest = [];
    private bool _wasWritten;
    private int _writes;

    /// <param name="replicas">Those that clients know. A watcher in each zone asks that zone first.</param>
    /// <param name="distort">Plants a bug.</param>
    public KeyWatchRun(
        KeyScene scene, IReadOnlyList<ReplicaId> replicas, Func<StoreCommand, WatchBatch, WatchBatch>? distort)
    {
        _scene = scene;
        scene.Cluster.Checks.Add(_check);
        foreach (var zone in replicas.Select(static replica => replica.Zone).Distinct().Order().Take(3))
        {
            var number = _watchers.Count;
            var client = scene.Cluster.AddClient(replicas.OrderBy(replica => replica.Zone != zone), zone: zone);
            var range = number == 2 ? KeyRange.Of(s_keys[0]) : KeyRange.Prefix("rev");
            _watchers.Add(new KeyWatcher(
                scene.Cluster, client, range,
                (command, batch) => Take(number, distort?.Invoke(command, batch) ?? batch)));
            scene.Cluster.World.ScheduleOnce(scene.BeginsAt, _watchers[^1].Continue);
        }
    }

    public bool HaveBegun => _watchers.TrueForAll(static watcher => watcher.HasBegun);

    /// <summary>Learns the newest revision of each key. All other clients must have ended.</summary>
    /// <param name="writes">Whether it writes each key. Every watcher must then hear of it.</param>
    public void Ask(SimulatedClient client, bool writes)
    {
        _newest.Clear();
        _wasWritten = writes;
        Array.ForEach(s_keys, Send);

        void Send(string key) => client.SendOutsideHistory(
            writes ? new Put(key, Encoding.UTF8.GetBytes($"last{++_writes}")) : new Scan(KeyRange.Of(key)),
            reply =>
            {
                if (reply.Outcome == Outcome.Done)
                {
                    _newest[key] = reply.Store!;
                }
                else
                {
                    _scene.Cluster.World.ScheduleOnce(s_retryInterval, () => Send(key));
                }
            });
    }

    /// <summary>What a watcher still lacks since <see cref="Ask"/>; null for nothing.</summary>
    public string? Lack()
    {
        if (_newest.Count < s_keys.Length)
        {
            return "the watched keys cannot be read or written";
        }

        for (var number = 0; number < _watchers.Count; number++)
        {
            foreach (var key in s_keys)
            {
                // A key that it has never heard of may not have changed since the watch began.
                var last = _check.LastOf(number, key);
                if (last < _newest[key].Revision && (last > 0 || _wasWritten)
                    && !(_newest[key] is ScanResult { Entries: [] } && _check.MayHaveMissed(number, key))
                    && _watchers[number].Range.Contains(Encoding.UTF8.GetBytes(key)))
                {
                    return $"watcher {number} has heard revision {last} of {key}, which is at {_newest[key].Revision}";
                }
            }
        }

        return null;
    }

    public void Stop() => _watchers.ForEach(static watcher => watcher.IsStopped = true);

    private void Take(int watcher, WatchBatch batch)
    {
        var coverage = _scene.Cluster.Coverage;
        if (batch.HasGap)
        {
            coverage["watches of keys that resumed"]++;
            _check.HeardGap(watcher);
        }

        foreach (var change in batch.Changes)
        {
            coverage["changes of keys watched"]++;
            coverage["gaps in watches of keys"] += change.HasGap ? 1 : 0;
            _check.Heard(watcher, change);
            _scene.Revisions.Saw(change.Key, change.Revision, change.Entry?.Text, least: 0);
        }
    }
}

using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The part of <see cref="WorkloadKind.Store"/> that watches the keys of <see cref="KeyRevisionClient"/>.
/// </summary>
internal sealed class KeyWatchRun
{
    /// <summary>It is written only at the start of the run, so it usually has no revision.</summary>
    private const string IdleKey = "rev-idle";

    private static readonly string[] s_keys = ["rev0", "rev1", "rev2"];
    private static readonly TimeSpan s_retryInterval = TimeSpan.FromMilliseconds(200);

    private readonly KeyStoreContext _context;
    private readonly KeyHistory _history = new([.. s_keys, IdleKey]);
    private readonly KeyWatchCheck _check;
    private readonly RunOptions _options;
    private readonly List<KeyWatcher> _watchers = [];

    /// <summary>The state of each key after the last call of <see cref="Ask"/>, as far as it is answered.</summary>
    private readonly Dictionary<string, StoreResult> _newest = [];

    /// <summary>The index in each key's history when <see cref="Ask"/> was last called.</summary>
    private readonly Dictionary<string, int> _askedAt = [];
    private bool _wasWritten;
    private bool _isStopped;
    private int _writes;

    /// <param name="replicas">The replicas that clients know. Each watcher tries its own zone first.</param>
    public KeyWatchRun(KeyStoreContext context, IReadOnlyList<ReplicaId> replicas, RunOptions options)
    {
        (_context, _check, _options) = (context, new KeyWatchCheck(_history), options);
        context.Cluster.Checks.Add(_check);
        context.Cluster.Ledger.ExecutedFirst += (_, command) => _history.Execute(command);
        context.Cluster.Lives.Erased += _history.Erase;
        context.Cluster.AddClient(replicas).SendOutsideHistory(new Set(IdleKey, "idle"u8.ToArray()), static _ => { });
        foreach (var zone in replicas.Select(static replica => replica.Zone).Distinct().Order().Take(3))
        {
            var number = _watchers.Count;
            var watcher = Add(
                [.. replicas.OrderBy(replica => replica.Zone != zone)],
                number == 2 ? KeyRange.Of(s_keys[0]) : KeyRange.Prefix("rev"));
            watcher.Starting = () => NoteStart(number, watcher.Replica);
            context.Cluster.World.ScheduleOnce(context.BeginsAt, watcher.Continue);
        }
    }

    public enum Probe
    {
        Read,
        Put,
        Delete,
    }

    public bool HaveStarted => _watchers.TrueForAll(static watcher => watcher.HasStarted);

    /// <summary>Whether the commands of <see cref="Ask"/> are done.</summary>
    public bool IsAnswered => _newest.Count == s_keys.Length;

    /// <summary>The replica that serves the last watcher; null if the watchers poll.</summary>
    public ReplicaId? Serving => _watchers[^1].Replica;

    /// <summary>Starts another watcher, which must report nothing that has happened so far.</summary>
    /// <param name="replicas">In the order in which it asks them.</param>
    public void StartWatcher(IReadOnlyList<ReplicaId> replicas)
    {
        NoteStart(_watchers.Count, replica: null);
        Add(replicas, KeyRange.Prefix("rev")).Continue();
    }

    /// <summary>Learns the newest revision of each key. All other clients must have ended.</summary>
    /// <param name="probe">What it does to each key. Every watcher must receive a put or a delete.</param>
    public void Ask(SimulatedClient client, Probe probe)
    {
        _newest.Clear();
        _wasWritten = probe != Probe.Read;
        foreach (var key in s_keys)
        {
            _askedAt[key] = _history.Newest(key);
            SendUntilDone(client, probe, key, result => _newest[key] = result);
        }
    }

    /// <summary>Describes a change that a watcher still lacks after <see cref="Ask"/>, or returns null.</summary>
    public string? Lack()
    {
        if (!IsAnswered)
        {
            return "the watched keys cannot be read or written";
        }

        for (var number = 0; number < _watchers.Count; number++)
        {
            foreach (var key in s_keys)
            {
                // A key that it has never heard of may not have changed since the watch began.
                var (last, newest) = (_check.LastOf(number, key), _newest[key]);

                // A write with an unknown outcome can create a key after the probe has found it absent.
                if (last > 0 && newest.Revision <= 0 && !_check.IsDeleted(number, key)
                    && !_history.HasValueSince(key, _askedAt[key]))
                {
                    return $"watcher {number} has not received the delete of {key}, which a sweep has erased";
                }

                // A delayed write may have deleted the key before the watch began, so that the probe changed nothing.
                if (last < newest.Revision && (last > 0 || (_wasWritten && _check.HasChanged(number, key)))
                    && !(newest is ScanResult { Entries: [] } && _check.MayHaveMissed(number, key, newest.Revision))
                    && _watchers[number].Range.Contains(Encoding.UTF8.GetBytes(key)))
                {
                    return $"watcher {number} has received revision {last} of {key}, which is at {newest.Revision}";
                }
            }
        }

        return null;
    }

    public void Stop()
    {
        _isStopped = true;
        _watchers.ForEach(static watcher => watcher.IsStopped = true);
    }

    private KeyWatcher Add(IReadOnlyList<ReplicaId> replicas, KeyRange range)
    {
        var (number, client) = (_watchers.Count, _context.Cluster.AddClient(replicas, zone: replicas[0].Zone));
        _watchers.Add(new KeyWatcher(_context.Cluster, client, range, Receive) { Misread = _options.MisreadWatch });
        return _watchers[number];

        void Receive(StoreCommand command, WatchBatch batch) =>
            Take(number, client, _options.DistortWatch?.Invoke(command, batch) ?? batch);
    }

    /// <param name="replica">The replica at whose state the watch starts; null for the newest state.</param>
    private void NoteStart(int watcher, ReplicaId? replica)
    {
        foreach (var key in _history.Keys)
        {
            _check.Starts(watcher, key, replica is not { } id ? _history.Newest(key)
                : _context.Cluster.Ledger.StoreOf(id) is { } store ? _history.Find(key, store) : 0);
        }
    }

    private void SendUntilDone(SimulatedClient client, Probe probe, string key, Action<StoreResult> done)
    {
        StoreCommand command = probe switch
        {
            Probe.Read => new Scan(KeyRange.Of(key)) { Mode = ReadMode.Log },
            Probe.Put => new Put(key, Encoding.UTF8.GetBytes($"last{++_writes}")),
            _ => new DeleteRange(KeyRange.Of(key)),
        };
        client.SendOutsideHistory(command, reply =>
        {
            if (reply.Outcome == Outcome.Done)
            {
                done(reply.Store!);
            }
            else if (!_isStopped)
            {
                _context.Cluster.World.ScheduleOnce(s_retryInterval, () => SendUntilDone(client, probe, key, done));
            }
        });
    }

    private void Take(int watcher, SimulatedClient client, WatchBatch batch)
    {
        var coverage = _context.Cluster.Coverage;
        if (batch.HasGap)
        {
            coverage["watches of keys that resumed"]++;
            foreach (var key in s_keys.Where(key => _check.IsDeleted(watcher, key)))
            {
                // A read shows no revision if a sweep has erased the delete that the gap covers.
                SendUntilDone(client, Probe.Read, key, result => _check.GapCovers(
                    watcher, key, result.Revision > 0 ? result.Revision : _history.LastErasedRevision(key)));
            }
        }

        foreach (var change in batch.Changes)
        {
            coverage["changes of keys watched"]++;
            coverage["gaps in watches of keys"] += change.HasGap ? 1 : 0;
            coverage["changes without a revision watched"] += change.Revision == 0 ? 1 : 0;
            if (!_check.IsErasedDelete(watcher, change))
            {
                _context.Revisions.Saw(change.Key, change.Revision, change.Entry?.Text, min: 0);
            }

            _check.Received(watcher, change);
        }
    }
}

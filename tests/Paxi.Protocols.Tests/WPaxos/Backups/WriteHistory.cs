using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Sessions;
using Paxi.Actors.StateMachines;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;

namespace Paxi.Protocols.Tests.WPaxos.Backups;

/// <summary>
/// Records the writes in the order in which the simulator's reference store applies them, and checks backups against
/// them. It uses neither the slots nor the transaction records on which a backup relies.
/// </summary>
internal sealed class WriteHistory(IReadOnlyList<string> keys, Func<SimulatedCluster> cluster) : Check
{
    /// <summary>For each write, the keys that it has changed or read, with their values afterwards.</summary>
    private readonly List<Dictionary<string, string?>> _writes = [keys.ToDictionary(key => key, _ => (string?)null)];
    private readonly Dictionary<string, string?> _current = [];
    private readonly Dictionary<string, string[]> _keysOfValues = [];

    public override string Name => "backups";

    public override string Source => "docs/operations/backup.md";

    /// <summary>The number of writes so far, which include all that were acknowledged.</summary>
    public int Count => _writes.Count;

    /// <summary>A write of a unique value, for a command that names these keys.</summary>
    public Set Write(string key, string[] named)
    {
        var value = $"v{_keysOfValues.Count}";
        _keysOfValues.Add(value, named);
        return new Set(key, Encoding.UTF8.GetBytes(value));
    }

    public override void TookEffect(ReplicaId replica, string log, long slot, Batch batch, SlotEffects effects)
    {
        if (!effects.IsFirst || keys.Where(key => Read(key) != _current.GetValueOrDefault(key)).ToList()
            is not [_, ..] changed)
        {
            return;
        }

        changed.ForEach(key => _current[key] = Read(key));
        var named = changed.Select(Read).OfType<string>().SelectMany(value => _keysOfValues[value]);
        _writes.Add(changed.Union(named).ToDictionary(key => key, Read));
    }

    /// <summary>
    /// Looks for the smallest set of writes that results in the backup. It must have the first writes, and with each
    /// write all earlier ones of the same keys. Returns null if there is such a set.
    /// </summary>
    public string? FindViolation(IReadOnlyDictionary<string, string> backup, int writesBefore)
    {
        var last = keys.ToDictionary(key => key, _ => 0);
        var included = new HashSet<int>(Enumerable.Range(0, writesBefore));
        while (true)
        {
            var needed = new HashSet<string>();
            for (var index = _writes.Count - 1; index >= 0; index--)
            {
                if (included.Contains(index) || needed.Overlaps(_writes[index].Keys))
                {
                    foreach (var key in _writes[index].Keys.Where(needed.Add))
                    {
                        last[key] = index;
                    }
                }
            }

            if (keys.FirstOrDefault(key => _writes[last[key]][key] != backup.GetValueOrDefault(key)) is not { } wrong)
            {
                return null;
            }

            var saved = backup.GetValueOrDefault(wrong);
            var next = _writes.FindIndex(last[wrong], write => write.TryGetValue(wrong, out var was) && was == saved);
            if (next < 0)
            {
                return $"{wrong} is {saved ?? "absent"}, but must have write {last[wrong]} or a later one; "
                    + $"the backup began at write {writesBefore}";
            }

            included.Add(next);
        }
    }

    private string? Read(string key)
    {
        var versions = IWrappedMachine.StoreWithin(cluster().Ledger.Reference)!.VersionsOf(new ObjectKey(key));
        return versions.IsAbsent ? null : Encoding.UTF8.GetString(versions.Newest);
    }
}

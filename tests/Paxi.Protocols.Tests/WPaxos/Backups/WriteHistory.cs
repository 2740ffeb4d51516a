using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;

namespace Paxi.Protocols.Tests.WPaxos.Backups;

/// <summary>
/// Records the writes in the order in which the simulator's reference store applies them, and checks backups against
/// them and against what the clients saw. It uses neither the slots nor the records on which a backup relies.
/// </summary>
internal sealed class WriteHistory(IReadOnlyList<string> keys, Func<SimulatedCluster> cluster) : Check
{
    /// <summary>For each write, the keys that it has changed or read, with their values afterwards.</summary>
    private readonly List<Dictionary<string, string?>> _writes = [keys.ToDictionary(key => key, _ => (string?)null)];
    private readonly Dictionary<string, string?> _current = [];
    private readonly Dictionary<string, string[]> _keysOfValues = [];

    /// <summary>The indexes of the writes, in the order of their acknowledgements.</summary>
    private readonly List<int> _acknowledged = [];

    /// <summary>For each write, how many were acknowledged before it began.</summary>
    private readonly List<int> _predecessors = [0];
    private readonly List<Call> _unacknowledged = [];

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

    /// <summary>Sends a delete, or a command that is or begins with a <see cref="Write"/>.</summary>
    public void Send(SimulatedClient client, Command command, Action then)
    {
        var first = command is Transact transaction ? transaction.Commands[0] : (KeyCommand)command;
        var value = first is Set set ? Encoding.UTF8.GetString(set.Value.Span) : null;
        var call = new Call(first.Key, value, _acknowledged.Count);
        _unacknowledged.Add(call);
        client.Send(command, reply =>
        {
            if (reply.Outcome == Outcome.Done)
            {
                _unacknowledged.Remove(call);
                _acknowledged.Add(call.Write);
            }

            then();
        });
    }

    internal override void TookEffect(ReplicaId replica, string log, long slot, Batch batch, SlotEffects effects)
    {
        if (!effects.IsFirst || keys.Where(key => Read(key) != _current.GetValueOrDefault(key)).ToList()
            is not [_, ..] changed)
        {
            return;
        }

        changed.ForEach(key => _current[key] = Read(key));
        var named = changed.Select(Read).OfType<string>().SelectMany(value => _keysOfValues[value]);

        // Concurrent deletes of a key cannot be told apart. The write then began no earlier than the first of them.
        var callers = _unacknowledged.FindAll(call => changed.Contains(call.Key) && Read(call.Key) == call.Value);
        callers.RemoveAll(call => call.Value is null && named.Any());
        _predecessors.Add(callers.Min(static call => call.Predecessors));
        if (callers is [var only])
        {
            only.Write = _writes.Count;
        }

        _writes.Add(changed.Union(named).ToDictionary(key => key, Read));
    }

    /// <summary>
    /// Looks for the smallest set of writes that results in the backup. It must have the first writes, and with each
    /// write all earlier ones of the same keys. Returns null if there is such a set.
    /// </summary>
    /// <param name="isOneInstant">If so, each write also needs those that were acknowledged before it began.</param>
    public string? FindViolation(IReadOnlyDictionary<string, string> backup, int writesBefore, bool isOneInstant)
    {
        var last = keys.ToDictionary(key => key, _ => 0);
        var included = new HashSet<int>(Enumerable.Range(0, writesBefore));
        while (true)
        {
            var needed = new HashSet<string>();
            var predecessors = 0;
            for (var index = _writes.Count - 1; index >= 0; index--)
            {
                if (included.Contains(index) || needed.Overlaps(_writes[index].Keys))
                {
                    // These have lower indexes, so this pass still reaches them.
                    for (; isOneInstant && predecessors < _predecessors[index]; predecessors++)
                    {
                        included.Add(_acknowledged[predecessors]);
                    }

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

    /// <param name="value">Null for a delete.</param>
    private sealed class Call(string key, string? value, int predecessors)
    {
        public string Key => key;

        public string? Value => value;

        public int Predecessors => predecessors;

        /// <summary>The index of its write; 0 if none is known.</summary>
        public int Write { get; set; }
    }
}

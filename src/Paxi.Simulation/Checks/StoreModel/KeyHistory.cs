using System.Buffers;
using System.Text;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Every state that some keys have had. It executes the decided commands in a store of its own, so it depends on no
/// replica's feed and on no client.
/// </summary>
internal sealed class KeyHistory
{
    private readonly KeyValueStore _store = new();
    private readonly Dictionary<string, List<(long Revision, string? Value)>> _states;

    /// <param name="keys">No command may name one of them together with another key.</param>
    public KeyHistory(IEnumerable<string> keys)
    {
        _store.OrderEachObject();
        _states = keys.ToDictionary(static key => key, static _ => new List<(long, string?)> { (0, null) });
    }

    public IEnumerable<string> Keys => _states.Keys;

    /// <summary>Takes each command that takes effect, in the order of each key.</summary>
    public void Execute(byte[] command)
    {
        var keys = new List<ObjectKey>();
        try
        {
            _store.ListObjects(command, keys);
            if (keys.RemoveAll(key => !_states.ContainsKey(key.ToString())) > 0)
            {
                return;
            }

            _store.Execute(command, new ArrayBufferWriter<byte>());
        }
        catch (InvalidCommandException)
        {
            return;
        }

        foreach (var key in keys.Select(static key => key.ToString()))
        {
            if (StateIn(_store, key) is var state && state != _states[key][^1])
            {
                _states[key].Add(state);
            }
        }
    }

    /// <summary>A sweep has erased the key, which has no revision from then on.</summary>
    public void Erase(string key)
    {
        if (_states.TryGetValue(key, out var states) && states[^1] != (0, null))
        {
            _store.ReadObject(new ObjectKey(key), default);
            states.Add((0, null));
        }
    }

    /// <summary>The index of the first erased delete from that index and revision on; -1 if there is none.</summary>
    public int FindErased(string key, long revision, int from)
    {
        var states = _states.GetValueOrDefault(key) ?? [];
        return Enumerable.Range(0, states.Count).Skip(from).SkipLast(1).FirstOrDefault(
            index => states[index].Revision >= Math.Max(revision, 1) && states[index + 1] == (0, null), -1);
    }

    /// <summary>The revision of the last delete that a sweep has erased; 0 if there is none.</summary>
    public long LastErasedRevision(string key) =>
        _states[key].LastIndexOf((0, null)) is > 0 and var erased ? RevisionAt(key, erased - 1) : 0;

    public long RevisionAt(string key, int index) => _states[key][index].Revision;

    /// <summary>The index of the key's current state.</summary>
    public int Newest(string key) => _states[key].Count - 1;

    /// <summary>Whether the key has a value that was written after the state of that index.</summary>
    public bool HasValueSince(string key, int index) => Newest(key) > index && _states[key][^1].Value is not null;

    /// <summary>The index of the first such state from that index on; -1 if there is none.</summary>
    /// <param name="value">Null for an absent key.</param>
    public int Find(string key, long revision, string? value, int from) =>
        _states.TryGetValue(key, out var states) ? states.IndexOf((revision, value), from) : -1;

    /// <summary>The lowest index that the key's state in a replica's store can have.</summary>
    public int Find(string key, KeyValueStore store) => Math.Max(0, _states[key].IndexOf(StateIn(store, key)));

    private static (long Revision, string? Value) StateIn(KeyValueStore store, string name)
    {
        var key = new ObjectKey(name);
        var metadata = store.RevisionOf(key);
        return (metadata.Mod, metadata.Version == 0 ? null : Encoding.UTF8.GetString(store.VersionsOf(key).Newest));
    }
}

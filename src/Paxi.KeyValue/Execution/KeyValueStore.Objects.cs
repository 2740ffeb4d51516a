using System.Buffers;
using System.Text.Unicode;
using Paxi.Actors.Revisions;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

// The objects of the store are its keys. The state of one:
//
//   object := versions, as in the snapshot; nothing when the key is absent
public sealed partial class KeyValueStore : IObjectStateMachine
{
    /// <inheritdoc/>
    public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects)
    {
        if (StoreBodies.CodeOf(command) == StoreCode.MarkedConditional)
        {
            foreach (var key in SingleKeys.Of(command).Keys)
            {
                objects.Add(key);
            }

            return;
        }

        var reader = new KeyValueReader(command);
        if (!reader.IsTransaction)
        {
            // The second call checks that nothing follows.
            reader.Next();
            var key = new ObjectKey(reader.Key);
            reader.Next();
            objects.Add(key);
            return;
        }

        var keys = new SortedSet<ObjectKey>();
        while (reader.Next())
        {
            keys.Add(new ObjectKey(reader.Key));
        }

        foreach (var key in keys)
        {
            objects.Add(key);
        }
    }

    /// <inheritdoc/>
    public bool TouchesAll(ReadOnlySpan<byte> command) =>
        StoreBodies.CodeOf(command) is not (StoreCode.None or StoreCode.MarkedConditional);

    /// <inheritdoc/>
    public void WriteObject(ObjectKey key, IBufferWriter<byte> state)
    {
        if (_keys.Find(key.Span, out var versions) >= 0)
        {
            versions.Write(state);
        }
    }

    /// <inheritdoc/>
    public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state)
    {
        if (_mvcc is not null)
        {
            throw new InvalidOperationException("a store with revisions is restored as a whole, not key by key");
        }

        if (key.Length is 0 or > MaxKeyBytes || !Utf8.IsValid(key.Span))
        {
            // No command of the store can name such a key, so the object is always absent.
            if (!state.IsEmpty)
            {
                throw new WireFormatException("an object of the store is a key: UTF-8 within the limit");
            }

            return;
        }

        if (state.IsEmpty)
        {
            _keys.Replace(key.Span, default);
            return;
        }

        var reader = new PartReader();
        var versions = new VersionsReader(MaxVersions);
        reader.Begin(state);
        if (!versions.TryRead(reader) || reader.Unread > 0)
        {
            throw new WireFormatException(
                "an object of the store is as many versions as it says, and nothing behind them");
        }

        _keys.Replace(key.Span, versions.Versions);
    }

    /// <summary>Copies of all keys; to be read before the next command.</summary>
    internal IEnumerable<ObjectKey> Keys()
    {
        for (var walk = _keys.Between([], [], isEndless: true); walk.TryNext(descends: false, out var number);)
        {
            yield return new ObjectKey(_keys.KeyOf(number));
        }
    }

    /// <summary>A copy of the value of a key that is present, and its lease or 0.</summary>
    internal (byte[] Value, long Lease) Newest(ObjectKey key)
    {
        var number = _keys.Find(key.Span, out var versions);
        return (versions.Newest.ToArray(), _mvcc?.StateOf(number).Facts.Lease ?? 0);
    }

    /// <inheritdoc/>
    public void OrderEachObject() => (_maxContentBytes, _hasNoOrder) = (long.MaxValue, true);
}

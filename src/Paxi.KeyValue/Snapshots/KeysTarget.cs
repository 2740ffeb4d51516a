using System.Text.Unicode;
using Paxi.Actors.Revisions;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>Reads the snapshot of a key-value store.</summary>
/// <param name="maxVersions">How many versions of a key are kept.</param>
/// <param name="take">Takes all keys at the end, and their revisions where they have begun.</param>
internal sealed class KeysTarget(int maxVersions, Action<StoredKeys, RevisedKeys?> take) : ItemsTarget
{
    private readonly StoredKeys _keys = new();
    private readonly VersionsReader _versions = new(maxVersions);

    /// <summary>Not known before the first item.</summary>
    private long? _left;

    /// <summary>Read, and its versions not yet; else empty.</summary>
    private readonly WireWriter _key = new(KeyValueLimits.MaxKeyBytes);
    private int _last = -1;

    /// <summary>Reads all behind the mark of a store with revisions.</summary>
    private RevisedSnapshotReader? _revised;

    protected override bool IsWhole => _revised?.IsWhole ?? _left == 0;

    protected override bool TryItem(PartReader reader)
    {
        if (_revised is not null)
        {
            return _revised.TryItem(reader);
        }

        if (_left is null)
        {
            return TryBegin(reader);
        }

        if ((_key.Length == 0 && !TryKey(reader)) || !_versions.TryRead(reader))
        {
            return false;
        }

        _last = _keys.Add(_key.WrittenSpan, _versions.Versions);
        _key.Clear();
        _left--;
        return true;
    }

    protected override void Take() => take(_revised?.Store.Keys ?? _keys, _revised?.Store);

    private bool TryBegin(PartReader reader)
    {
        var start = reader.Position;
        if (reader.TryByte(out var first) && first == RevisedSnapshot.Mark[0])
        {
            if (!reader.TryByte(out var second))
            {
                reader.Position = start;
                return false;
            }

            if (second == RevisedSnapshot.Mark[1])
            {
                _revised = new RevisedSnapshotReader(maxVersions);
                return true;
            }
        }

        reader.Position = start;
        _left = reader.TryVarInt(out var count) ? count : null;
        return _left is not null;
    }

    private bool TryKey(PartReader reader)
    {
        if (!reader.TryBytes(KeyValueLimits.MaxKeyBytes, out var key))
        {
            return false;
        }

        // No key is empty, so the first one is above the empty one as well.
        if (key.SequenceCompareTo(_last < 0 ? default : _keys.KeyOf(_last)) <= 0 || !Utf8.IsValid(key))
        {
            throw new WireFormatException("a snapshot's keys are UTF-8 within the limit and ascend");
        }

        _key.Raw(key);
        return true;
    }
}

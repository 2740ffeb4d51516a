using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Reads the snapshot of a key-value store in parts, as they arrive. The first bytes select the format: plain,
/// <see cref="MvccSnapshot"/> or <see cref="RetentionSnapshot"/>.
/// </summary>
/// <param name="maxVersions">How many versions of a key are kept.</param>
/// <param name="take">
/// Receives the keys, the MVCC state if revisions are enabled, and the retention, once all is read.
/// </param>
internal sealed class KeysTarget(int maxVersions, Action<StoredKeys, MvccStore?, Retention> take) : ItemsTarget
{
    private readonly StoredKeys _keys = new();
    private VersionsReader _versions = new(maxVersions);

    /// <summary>Null unless the snapshot is a <see cref="RetentionSnapshot"/>.</summary>
    private Retention? _retention;

    /// <summary>How many keys are left to read, or null before the first item.</summary>
    private long? _keysLeft;

    /// <summary>The key whose versions are being read. Otherwise empty.</summary>
    private readonly WireWriter _key = new(KeyValueLimits.MaxLargeKeyBytes);
    private int _lastKey = -1;

    /// <summary>Reads the rest of the snapshot if it has the mark of a store with revisions.</summary>
    private MvccSnapshotReader? _mvcc;

    protected override bool IsComplete => _mvcc?.IsComplete ?? _keysLeft == 0;

    /// <summary>With a retention record all versions are kept, because a trim may still be in progress.</summary>
    private int RetainedVersions => _retention is null ? maxVersions : int.MaxValue;

    private EntryLimits Limits => _retention?.Level >= FeatureLevel.Extended ? EntryLimits.Extended : EntryLimits.Large;

    protected override bool TryItem(PartReader reader)
    {
        if (_mvcc is not null)
        {
            return _mvcc.TryItem(reader);
        }

        if (_keysLeft is null)
        {
            return TryBegin(reader);
        }

        if ((_key.Length == 0 && !TryKey(reader)) || !_versions.TryRead(reader))
        {
            return false;
        }

        _lastKey = _keys.Add(_key.WrittenSpan, _versions.Versions);
        _key.Clear();
        _keysLeft--;
        return true;
    }

    protected override void Take() =>
        take(_mvcc?.Store.Keys ?? _keys, _mvcc?.Store, _retention ?? new Retention());

    private bool TryBegin(PartReader reader)
    {
        var start = reader.Position;
        if (reader.TryByte(out var first) && first == MvccSnapshot.Mark[0])
        {
            if (!reader.TryByte(out var second))
            {
                reader.Position = start;
                return false;
            }

            if (second == MvccSnapshot.Mark[1])
            {
                var isRead = TryForm(reader);
                reader.Position = isRead ? reader.Position : start;
                return isRead;
            }
        }

        reader.Position = start;
        _keysLeft = reader.TryVarInt(out var count) ? count : null;
        return _keysLeft is not null;
    }

    private bool TryForm(PartReader reader)
    {
        var start = reader.Position;
        if (!reader.TryVarInt(out var form))
        {
            return false;
        }

        if (form == RetentionSnapshot.Form && _retention is null)
        {
            _retention = RetentionSnapshot.TryReadHead(reader);
            _versions = new VersionsReader(RetainedVersions);
            return _retention is not null;
        }

        reader.Position = start;
        _mvcc = new MvccSnapshotReader(RetainedVersions, Limits);
        return true;
    }

    private bool TryKey(PartReader reader)
    {
        if (!reader.TryBytes(KeyValueLimits.MaxLargeKeyBytes, out var key))
        {
            return false;
        }

        // No key is empty, so the first one is above the empty one as well.
        if (key.SequenceCompareTo(_lastKey < 0 ? default : _keys.KeyOf(_lastKey)) <= 0
            || !Limits.AllowsBytesOf(key))
        {
            throw new WireFormatException("a snapshot's keys are UTF-8 within the limit and ascend");
        }

        _key.Raw(key);
        return true;
    }
}

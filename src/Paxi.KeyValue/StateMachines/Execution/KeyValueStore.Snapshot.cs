using System.Buffers;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

// The snapshot: every key with its versions, by the bytes of the key, so that equal stores write equal bytes.
//
//   snapshot := count varint, (key, versions){count}
//   versions := count varint from 1, value{count}, the newest first
//
// Once revisions are enabled, the format is that of MvccSnapshot. A RetentionSnapshot wraps either format.
public sealed partial class KeyValueStore : IPartedStateMachine
{
    /// <summary>The size of a snapshot, which is accurate if the values are large.</summary>
    internal long EstimatedSnapshotBytes => _keys.Bytes + (_mvcc?.History.Changes.Bytes ?? 0);

    /// <summary>Rises with each key that a command writes. Without revisions, only new keys count.</summary>
    internal long WriteCount => _mvcc?.History.Changes.End ?? _keys.Count;

    /// <inheritdoc/>
    public void WriteSnapshot(IBufferWriter<byte> snapshot)
    {
        if (Retention.Level >= FeatureLevel.Retention)
        {
            RetentionSnapshot.WriteHead(Retention, snapshot);
        }

        if (_mvcc is null)
        {
            _keys.Write(snapshot);
        }
        else
        {
            MvccSnapshot.Write(_mvcc, snapshot);
        }
    }

    /// <summary>
    /// Replaces the state with a snapshot. Only the newest <see cref="MaxVersions"/> of each key are kept. A snapshot
    /// that exceeds <see cref="MaxContentBytes"/> is still accepted.
    /// </summary>
    /// <exception cref="WireFormatException">The bytes are not a valid snapshot. The store is unchanged.</exception>
    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot)
    {
        using var target = BeginRestore();
        target.Add(snapshot);
        target.Complete();
    }

    /// <inheritdoc/>
    /// <remarks>Its memory use is bounded by the writes that happen until it is disposed of.</remarks>
    public ISnapshotParts BeginSnapshot()
    {
        ISnapshotParts parts = _mvcc is null ? _keys.Capture() : new MvccSnapshot(_mvcc);
        return Retention.Level >= FeatureLevel.Retention ? new RetentionSnapshot(Retention, parts) : parts;
    }

    /// <inheritdoc cref="ReadSnapshot"/>
    public ISnapshotTarget BeginRestore() => new KeysTarget(_configuredVersions, Restored);
}

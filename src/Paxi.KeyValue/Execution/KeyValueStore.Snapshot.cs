using System.Buffers;
using Paxi.Actors.Revisions;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

// The snapshot: every key with its versions, by the bytes of the key, so that equal stores write equal bytes.
//
//   snapshot := count varint, (key, versions){count}
//   versions := count varint from 1, value{count}, the newest first
//
// Once revisions have begun it is a MvccSnapshot. A RetentionSnapshot wraps either form.
public sealed partial class KeyValueStore : IPartedStateMachine
{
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
    /// Keeps the newest <see cref="MaxVersions"/> of a snapshot that has more. It is taken even where it is over
    /// <see cref="MaxContentBytes"/>.
    /// </summary>
    /// <exception cref="WireFormatException">The bytes are no snapshot; the store is as it was.</exception>
    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot)
    {
        using var target = BeginRestore();
        target.Add(snapshot);
        target.Complete();
    }

    /// <inheritdoc/>
    /// <remarks>What it takes is bounded by what is written until it is disposed of.</remarks>
    public ISnapshotParts BeginSnapshot()
    {
        ISnapshotParts parts = _mvcc is null ? _keys.Freeze() : new MvccSnapshot(_mvcc);
        return Retention.Level >= FeatureLevel.Retention ? new RetentionSnapshot(Retention, parts) : parts;
    }

    /// <inheritdoc cref="ReadSnapshot"/>
    public ISnapshotTarget BeginRestore() => new KeysTarget(_configuredVersions, Restored);
}

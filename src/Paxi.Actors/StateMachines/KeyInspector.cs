using Akka.Actor;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Reads the revision and the lock record of an object that is a key of the key-value store, and decides from them
/// whether a sweep (the erasure of deleted keys and released locks) may erase it.
/// </summary>
/// <param name="store">Null for a custom state machine, whose objects are never erased.</param>
internal sealed class KeyInspector(IObjectStateMachine machine, KeyValueStore? store, SessionsByObject sessions)
{
    /// <summary>How far one sweep can raise the lower bound of fencing tokens, if that is ahead of the clock.</summary>
    private const long MaxFenceStep = 1 << 16;

    /// <summary>The epoch's lower bound for new fencing tokens, and the clock; null to erase any token.</summary>
    public (long Floor, ITimeProvider Clock)? FenceLimit { get; set; }

    /// <inheritdoc cref="ObjectStates.ErasableBytes"/>
    public int? ErasableBytes(ObjectKey key)
    {
        if (store is null || (key == SingleKeys.RetentionObject && store.KeyRetention.Limits.IsSet))
        {
            return null;
        }

        var versions = store.VersionsOf(key);
        var isUnused = versions.IsAbsent
            || (LockOf(key, state: null) is { IsHeld: false } released && IsErasableToken(released.Fence));

        // An object that has evicted sessions cannot tell which of their commands it has executed.
        if (!isUnused || sessions.HasEvictedSessions(key))
        {
            return null;
        }

        var valueBytes = versions.IsAbsent ? 0 : key.Length + versions.Size;
        var revisionBytes = store.RecordOf(key).Metadata.Mod > 0 ? KeyRevisions.RecordBytes + key.Length : 0;
        return sessions.BytesOf(key) - sessions.ResultBytes(key) + valueBytes + revisionBytes;
    }

    /// <inheritdoc cref="ObjectStates.HasErasableValue"/>
    public bool HasErasableValue(ObjectKey key) =>
        store?.RevisionOf(key) is { Mod: > 0, Version: > 0, Lease: 0 }
        && !LockWrites.IsLockKey(key.Span, lease: 0)
        && !sessions.HasEvictedSessions(key);

    /// <inheritdoc cref="ObjectStates.RemainsOf"/>
    public ObjectRemains RemainsOf(ObjectKey key)
    {
        // To a watch, the erasure of a value or a released lock is a delete with the next revision.
        var metadata = RecordOf(key, state: null).Metadata;
        return new ObjectRemains(
            metadata.Mod + (metadata.Version > 0 ? 1 : 0), LockOf(key, state: null)?.Fence ?? 0,
            sessions.Unpacked(key).HighestNumbers());
    }

    /// <summary>Reads from an encoded state, or from the store if that is null. So does <see cref="LockOf"/>.</summary>
    public KeyRecord RecordOf(ObjectKey key, byte[]? state) =>
        state is null ? store?.RecordOf(key) ?? default : DecodeRecord(state, out _);

    public LockRecord? LockOf(ObjectKey key, byte[]? state)
    {
        if (store is null || !LockWrites.IsStateKey(key.Span))
        {
            return null;
        }

        if (state is null)
        {
            var versions = store.VersionsOf(key);
            return versions.IsAbsent ? null : LockRecord.ParseHeader(versions.Newest, out _);
        }

        DecodeRecord(state, out var newest);
        return LockRecord.ParseHeader(newest.Span, out _);
    }

    /// <param name="newest">The key's value; empty if it has none.</param>
    private KeyRecord DecodeRecord(byte[] state, out ReadOnlyMemory<byte> newest)
    {
        newest = default;
        if (store is null || state.Length <= ObjectStateCodec.ChecksumBytes)
        {
            return default;
        }

        try
        {
            var reader = new WireReader(state.AsMemory(..^ObjectStateCodec.ChecksumBytes));
            ObjectSessions.Read(ref reader, sessions.MaxSessions);
            var record = KeyRevisions.ReadHeader(
                IWrappedMachine.StateWithin(machine, reader.Raw(reader.Remaining)), out var versions);
            reader = new WireReader(versions);
            newest = versions.IsEmpty || reader.VarUInt() == 0 ? default : reader.Bytes();
            return record;
        }
        catch (WireFormatException)
        {
            // ReadObject reports the damage when the state is used.
            return default;
        }
    }

    /// <summary>
    /// An erased lock's fencing token becomes the lower bound of all new tokens, and a client can write any token. So
    /// the token must not exceed <see cref="ClockFloor"/>, from which a restored cluster continues. If the bound is
    /// already ahead of the clock, every new token is too, and a small step above the bound is allowed instead.
    /// </summary>
    private bool IsErasableToken(long fence)
    {
        if (FenceLimit is not var (floor, clock))
        {
            return true;
        }

        return ClockFloor.IsAhead(floor, clock.Now) ? fence - floor <= MaxFenceStep : fence <= ClockFloor.At(clock.Now);
    }
}

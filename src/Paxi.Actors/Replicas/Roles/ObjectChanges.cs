using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Reports the changes of keys to watchers, for a protocol that promises <see cref="ProtocolPromises.WatchesKeys"/>.
/// The role that executes calls <see cref="Before"/> and <see cref="After"/> around each decided slot and each state
/// that it installs, but not around speculative execution. Both do nothing while there are no watchers.
/// </summary>
/// <param name="context">The context of the replica.</param>
/// <param name="machine">The state machine that holds the objects.</param>
internal sealed class ObjectChanges(ReplicaContext context, IStateMachine machine)
{
    private readonly ChangeFeed? _feed = context.StoreMonitor?.Feed;
    private readonly KeyValueStore? _store = IWrappedMachine.StoreWithin(machine);
    private readonly long _settingFloor = context.Settings.GetLong(StoreBodies.RevisionFloorSetting);
    private readonly long _creationFloor = context.Epoch.Generation.RevisionFloor;

    private readonly Dictionary<ObjectKey, StateBefore> _statesBefore = [];

    /// <summary>The object of the last call of <see cref="Before"/>.</summary>
    private ObjectKey _changing;

    /// <summary>During <see cref="After"/>: the key's last published state, or else its state before.</summary>
    private (long Revision, ReadOnlyMemory<byte> Encoded) _previous;

    /// <summary>Whether the replica has watchers now.</summary>
    public bool IsWatched => _feed is { IsOpen: true } && _store is not null;

    /// <summary>
    /// Whether the replica has caught up since it started. After this is set to false, the replica redirects its
    /// watchers until it is set to true. If it is never set, the replica always serves them. It spans epochs.
    /// </summary>
    public bool HasCaughtUp
    {
        get => _feed is { Progress: FeedProgress.CaughtUp };
        set => _feed?.Progress = value ? FeedProgress.CaughtUp : FeedProgress.Behind;
    }

    /// <summary>
    /// Reports the writes that the slot has made so far. They are read from the key's versions, so this must precede a
    /// command that drops those.
    /// </summary>
    private Action ReportSoFar => field ??= () =>
    {
        After(_changing);
        Before(_changing);
    };

    /// <summary>Makes watches report a gap and rescan. Call it when many objects change, as by a snapshot.</summary>
    public void ReportGap()
    {
        if (IsWatched)
        {
            _feed!.RecordGap();
        }
    }

    /// <summary>Records the object's state before a possible change.</summary>
    public void Before(ObjectKey key)
    {
        if (IsWatched)
        {
            var metadata = _store!.RevisionOf(key);
            var valueWithoutRevision =
                metadata is { Mod: 0, Version: > 0 } ? _store.VersionsOf(key).Newest.ToArray() : null;
            var encoded = _feed!.KeepsPrevious && metadata is { Mod: > 0, Version: > 0 }
                ? Encode(new KeyState(metadata, _store.VersionsOf(key).Newest))
                : null;
            _statesBefore[key] = new StateBefore(metadata, valueWithoutRevision, encoded, _store.ExecutedChanges);
            _changing = key;
            _store.DroppingVersions = ReportSoFar;
        }
        else if (_statesBefore.Count > 0)
        {
            _statesBefore.Clear();
        }
    }

    /// <summary>Reports how the object has changed since <see cref="Before"/>.</summary>
    public void After(ObjectKey key)
    {
        _store?.DroppingVersions = null;
        if (_statesBefore.Count == 0 || !_statesBefore.Remove(key, out var known))
        {
            return;
        }

        _previous = (known.Metadata.Mod, known.Encoded);
        PublishSince(key, known);
        _previous = default;
    }

    private static byte[] Encode(KeyState state)
    {
        var encoded = new byte[state.Size];
        state.Put(encoded);
        return encoded;
    }

    private void PublishSince(ObjectKey key, StateBefore known)
    {
        var (before, valueWithoutRevision, _, changes) = known;
        var after = _store!.RevisionOf(key);
        if (after == default && before is { Mod: > 0, Version: > 0 })
        {
            // A value or a released lock was erased. The floor of new keys leaves room for this revision.
            Publish(key, new KeyMetadata(0, before.Mod + 1, 0, 0), default);
            return;
        }

        var versions = _store.VersionsOf(key);
        var value = versions.IsAbsent ? default : versions.Newest;

        var first = FirstRevision(after);
        if (before == default)
        {
            // The key's first revision is just above this generation's floor, an earlier floor, or zero.
            first = Math.Max(first, Math.Min(_creationFloor, after.Create - 1));
        }

        var missed = after.Mod - Math.Max(before.Mod, first);
        if (missed > 1 && !versions.IsAbsent)
        {
            PublishMissed(key, before, after, first, wereExecuted: missed <= _store.ExecutedChanges - changes);
        }

        if (missed > 0
            || (before.Mod == 0 && (before.Version != after.Version || !value.SequenceEqual(valueWithoutRevision))))
        {
            Publish(key, after, value);
        }
    }

    /// <summary>
    /// The revision of the value that a key had when its revisions were enabled: 1, or the floor (the lower bound of
    /// revisions; see <see cref="KeyFloors"/>). A command carries the floor of the replica that admitted it. An
    /// installed state carries none, so the local floors are considered too.
    /// </summary>
    private long FirstRevision(KeyMetadata metadata)
    {
        var local = Math.Max(FloorIfReached(_settingFloor), FloorIfReached(ClockFloor.OfExistingKeys(_creationFloor)));
        return Math.Max(FloorIfReached(_store!.LastRevisionFloor), local);

        long FloorIfReached(long floor) => floor <= metadata.Mod ? Math.Max(floor, 1) : 1;
    }

    /// <summary>
    /// Reports the changes between two states of a key, as far as their numbers prove them. Revisions that are missing
    /// prove nothing, because the key may have jumped to a floor that this replica does not know.
    /// </summary>
    /// <param name="wereExecuted">Whether this replica has executed a change for each missing revision.</param>
    private void PublishMissed(ObjectKey key, KeyMetadata before, KeyMetadata after, long first, bool wereExecuted)
    {
        var missed = after.Mod - Math.Max(before.Mod, first);
        if (before.Version > 0 && after.Create == (before.Mod == 0 ? first : before.Create))
        {
            PublishEarlierValues(key, after, missed <= after.Version - before.Version ? missed : 0);
            return;
        }

        // Without a revision, nothing shows whether the key is still the same.
        if (before is { Mod: 0, Version: > 0 })
        {
            return;
        }

        if (missed > after.Version && (before.Version > 0 || wereExecuted))
        {
            Publish(key, new KeyMetadata(0, after.Create - 1, 0, 0), default);
        }
        else if (missed > after.Version && before == default)
        {
            // A watcher notices missing revisions only in a key that it knows.
            ReportGap();
        }

        var writes = Math.Min(missed, after.Version);
        var hasJumped = missed > after.Version && after.Mod - after.Create >= after.Version;
        PublishEarlierValues(key, after, hasJumped ? 0 : writes);
    }

    /// <summary>Reports the retained earlier values of a key, because a slot may write it several times.</summary>
    /// <param name="writes">The number of writes at consecutive revisions, including the newest.</param>
    private void PublishEarlierValues(ObjectKey key, KeyMetadata newest, long writes)
    {
        var writer = new WireWriter();
        _store!.VersionsOf(key).Write(writer.Buffer);
        var reader = new WireReader(writer.WrittenMemory);
        var values = new ReadOnlyMemory<byte>[Math.Min(writes, (long)reader.VarUInt())];
        for (var age = 0; age < values.Length; age++)
        {
            values[age] = reader.Bytes();
        }

        for (var age = values.Length - 1; age > 0; age--)
        {
            Publish(key, new KeyMetadata(newest.Create, newest.Mod - age, newest.Version - age, 0), values[age].Span);
        }
    }

    /// <summary>Encodes the change as <see cref="StoreResultReader"/> reads it, without a previous state.</summary>
    private void Publish(ObjectKey key, KeyMetadata metadata, ReadOnlySpan<byte> value)
    {
        var state = new KeyState(metadata, value);
        var change =
            new byte[KeyMetadata.SizeOf(metadata.Mod) + BufferWriting.SizeOfBytes(key.Length) + state.Size + 1];
        var rest = change.AsSpan(BufferWriting.PutVarUInt(change, (ulong)metadata.Mod));
        state.Put(rest[PackedVersions.Put(rest, key.Span)..]);

        // If revisions are missing in between, the state that this change replaced is not known.
        _feed!.Add(key.Span, change, _previous.Revision + 1 == metadata.Mod ? _previous.Encoded : default);
        _previous = _feed.KeepsPrevious && !state.IsAbsent
            ? (metadata.Mod, change.AsMemory(change.Length - 1 - state.Size, state.Size))
            : default;
    }

    /// <param name="ValueWithoutRevision">Kept for a key without a revision, as nothing else reveals a change.</param>
    /// <param name="Encoded">The state of a key with a value and a revision, if watches want previous values.</param>
    private readonly record struct StateBefore(
        KeyMetadata Metadata, byte[]? ValueWithoutRevision, byte[]? Encoded, long ExecutedChanges);
}

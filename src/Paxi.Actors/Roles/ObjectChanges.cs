using Paxi.Actors.Revisions;
using Paxi.Actors.StateMachines;
using Paxi.Actors.StoreGates;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Reports the changes of keys to watchers, for a protocol that promises <see cref="ProtocolPromises.WatchesKeys"/>.
/// The role that executes calls <see cref="Before"/> and <see cref="After"/> around each decided slot and each state
/// that it installs, and never for a command that it only tries. Both do nothing while nobody watches.
/// </summary>
/// <param name="context">Its <see cref="ReplicaContext.OwnStateMachine"/> holds the objects.</param>
public sealed class ObjectChanges(ReplicaContext context)
{
    private readonly ChangeFeed? _feed = context.StoreWatch?.Feed;
    private readonly KeyValueStore? _store = IWrappedMachine.StoreWithin(context.OwnStateMachine);

    /// <summary>Null if the feed was closed.</summary>
    private KeyFacts? _before;

    /// <summary>The value of a key that has no revision yet, in which case only the value shows a change.</summary>
    private byte[]? _uncounted;

    /// <summary>The object may be about to change.</summary>
    public void Before(ObjectKey key)
    {
        _before = _feed is { IsOpen: true } ? _store?.RevisionOf(key) : null;
        _uncounted = _before is { Mod: 0, Version: > 0 } ? _store!.VersionsOf(key).Newest.ToArray() : null;
    }

    /// <summary>The object of the last call of <see cref="Before"/> has its new state.</summary>
    public void After(ObjectKey key)
    {
        if (_before is not { } before)
        {
            return;
        }

        var after = _store!.RevisionOf(key);
        var versions = _store.VersionsOf(key);
        var value = versions.IsAbsent ? default : versions.Newest;

        // Revision 1 is the value that a key had when its count began.
        var missed = after.Mod - Math.Max(before.Mod, 1);
        if (missed > 1 && !versions.IsAbsent)
        {
            AddEarlier(key, after, versions, missed);
        }

        if (missed > 0
            || (before.Mod == 0 && (before.Version != after.Version || !value.SequenceEqual(_uncounted))))
        {
            Add(key, after, value);
        }

        (_before, _uncounted) = (null, null);
    }

    /// <summary>
    /// A slot may write a key several times. The earlier values are reported as far as they are kept.
    /// </summary>
    private void AddEarlier(ObjectKey key, KeyFacts newest, Versions versions, long missed)
    {
        if (missed > newest.Version)
        {
            Add(key, new KeyFacts(0, newest.Create - 1, 0, 0), default);
        }

        var writer = new WireWriter();
        versions.Write(writer.Buffer);
        var reader = new WireReader(writer.WrittenMemory);
        var values = new ReadOnlyMemory<byte>[Math.Min(Math.Min(missed, newest.Version), (long)reader.VarUInt())];
        for (var age = 0; age < values.Length; age++)
        {
            values[age] = reader.Bytes();
        }

        for (var age = values.Length - 1; age > 0; age--)
        {
            Add(key, new KeyFacts(newest.Create, newest.Mod - age, newest.Version - age, 0), values[age].Span);
        }
    }

    /// <summary>Encodes the change as <see cref="StoreResultReader"/> reads it, without a previous state.</summary>
    private void Add(ObjectKey key, KeyFacts facts, ReadOnlySpan<byte> value)
    {
        var state = new KeyState(facts, value);
        var change = new byte[KeyFacts.SizeOf(facts.Mod) + BufferWriting.SizeOfBytes(key.Length) + state.Size + 1];
        var rest = change.AsSpan(BufferWriting.PutVarUInt(change, (ulong)facts.Mod));
        state.Put(rest[PackedVersions.Put(rest, key.Span)..]);
        _feed!.Add(key.Span, change);
    }
}

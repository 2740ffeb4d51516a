using System.Buffers;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.TestKit.Tests.StoreRuns;

public enum KeyBug
{
    None,
    DeleteForgetsRevision,
    PlainWriteKeepsRevision,
    ExpiryIgnoresRenewals,
    RenewedKeysNeverExpire,
}

/// <summary>The store of a per-object protocol with one defect, which is the same on every replica.</summary>
internal sealed class PlantedKeyStore(KeyValueStore store, KeyBug bug) : IObjectStateMachine, IWrappedMachine
{
    public IStateMachine Inner => store;

    public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        var keys = new List<ObjectKey>();
        store.ListObjects(command, keys);
        var (key, inner) = (keys[0], StoreBodies.Unwrapped(command)[0]);
        var before = store.RevisionOf(key);
        store.Execute(inner == (byte)StoreCode.ExpireKey ? Twisted(command) : command, result);
        if (bug == KeyBug.DeleteForgetsRevision && store.RevisionOf(key).Version == 0)
        {
            store.ReadObject(key, default);
        }
        else if (bug == KeyBug.PlainWriteKeepsRevision && inner == (byte)KeyValueOperation.Set
            && before is { Mod: > 0, Version: > 0 })
        {
            Replace(key, before);
        }
    }

    public bool IsReadOnly(ReadOnlySpan<byte> command) => store.IsReadOnly(command);

    public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => store.Conflicts(left, right);

    public void WriteSnapshot(IBufferWriter<byte> snapshot) => store.WriteSnapshot(snapshot);

    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => store.ReadSnapshot(snapshot);

    public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects) =>
        store.ListObjects(command, objects);

    public void WriteObject(ObjectKey key, IBufferWriter<byte> state) => store.WriteObject(key, state);

    public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state) => store.ReadObject(key, state);

    public void OrderEachObject() => store.OrderEachObject();

    private byte[] Twisted(ReadOnlySpan<byte> command)
    {
        var expire = (ExpireKey)StoreCommandReader.Read(StoreBodies.Unwrapped(command).ToArray());
        var renewals = bug switch
        {
            KeyBug.ExpiryIgnoresRenewals => store.RecordOf(expire.Key).Renewals,
            KeyBug.RenewedKeysNeverExpire => 0,
            _ => expire.Renewals,
        };
        var body = new WireWriter();
        StoreCommandWriter.Write(expire with { Renewals = renewals }, body);
        return StoreBodies.Keyed(body.WrittenSpan);
    }

    private void Replace(ObjectKey key, KeyMetadata facts)
    {
        var (state, changed) = (new ArrayBufferWriter<byte>(), new ArrayBufferWriter<byte>());
        store.WriteObject(key, state);
        KeyRevisions.ReadHeader(state.WrittenMemory, out var versions);
        var header = new KeyRevisions();
        header.Replace(key.Bytes, new KeyRecord(facts));
        header.WriteHeader(key.Span, isPresent: true, changed);
        changed.Write(versions.Span);
        store.ReadObject(key, changed.WrittenMemory);
    }
}

using System.Buffers;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.TestKit.Tests.StoreRuns;

public enum StoreBug
{
    None,
    FastClock,
    SlowClock,
    MissingChange,
    CompactsTooFar,
    IgnoredCondition,
    PutTwice,
    RevisionLostInSnapshot,
}

/// <summary>The key-value store with one defect, the same on every replica: so no comparison of replicas finds it.</summary>
internal sealed class PlantedStore(KeyValueStore store, StoreBug bug) : IStateMachine, IWrappedMachine
{
    private bool _isRestored;

    public IStateMachine Inner => store;

    public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        if (StoreBodies.CodeOf(command) is StoreCode.None or StoreCode.MarkedBegin)
        {
            store.Execute(command, result);
            return;
        }

        var asked = StoreCommandReader.Read(command.ToArray());
        var answer = Run(Twisted(asked));
        switch (bug, asked)
        {
            case (StoreBug.PutTwice, Put):
                Run(asked);
                break;
            case (StoreBug.RevisionLostInSnapshot, Scan) when _isRestored && (answer[0] & 0x7F) > 1:
                answer[0]--;
                break;
        }

        result.Write(answer);
    }

    public bool IsReadOnly(ReadOnlySpan<byte> command) => store.IsReadOnly(command);

    public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => store.Conflicts(left, right);

    public void WriteSnapshot(IBufferWriter<byte> snapshot) => store.WriteSnapshot(snapshot);

    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot)
    {
        store.ReadSnapshot(snapshot);
        _isRestored = true;
    }

    private StoreCommand Twisted(StoreCommand command) => (bug, command) switch
    {
        (StoreBug.FastClock, Tick tick) => tick with { Elapsed = tick.Elapsed * 1.25 },
        (StoreBug.SlowClock, Tick tick) => tick with { Elapsed = tick.Elapsed / 8 },
        (StoreBug.MissingChange, ReadChanges { WantsPrevious: false } read) when read.FromRevision % 16 == 0
            && read.FromRevision < store.Notification.Revision => read with { FromRevision = read.FromRevision + 1 },
        (StoreBug.CompactsTooFar, Compact compact) when compact.Revision < store.Notification.Revision =>
            new Compact(compact.Revision + 1),
        (StoreBug.IgnoredCondition, Conditional { Then: [Put put] } all)
            when put.Key.StartsWith("under/", StringComparison.Ordinal) =>
            all with { When = [] },
        _ => command,
    };

    private byte[] Run(StoreCommand command)
    {
        var (body, result) = (new WireWriter(), new ArrayBufferWriter<byte>());
        StoreCommandWriter.Write(command, body);
        store.Execute(body.WrittenSpan, result);
        return result.WrittenSpan.ToArray();
    }
}

using System.Buffers;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Wraps a replica's state machine and reports to the ledger what takes effect. Its snapshots start with a digest of
/// everything that took effect, so the ledger can check that a restored replica holds exactly what the snapshot claims
/// to cover.
/// </summary>
internal class ObservedStateMachine(ExecutionLedger ledger, ReplicaExecution execution, IStateMachine inner)
    : IObjectStateMachine, IWrappedMachine
{
    public IStateMachine Inner { get; } = inner;

    /// <summary>Whether the state machine serialized the last restored snapshot to the same bytes.</summary>
    public bool IsFaithful { get; private set; } = true;

    public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        // An invalid command throws here, and so is not recorded.
        Inner.Execute(command, result);
        if (!Inner.IsReadOnly(command))
        {
            ledger.TakeEffect(execution, command);
        }
    }

    public bool IsReadOnly(ReadOnlySpan<byte> command) => Inner.IsReadOnly(command);

    public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => Inner.Conflicts(left, right);

    public void WriteSnapshot(IBufferWriter<byte> snapshot)
    {
        snapshot.Write(Header().Span);
        Inner.WriteSnapshot(snapshot);
    }

    /// <summary>The bytes that precede the wrapped state machine's snapshot.</summary>
    protected ReadOnlyMemory<byte> Header()
    {
        var header = new WireWriter();
        header.VarInt(execution.Chains.Count);
        foreach (var (log, chain) in execution.Chains)
        {
            header.Text(log);
            header.UInt64((ulong)(chain >> 64));
            header.UInt64((ulong)chain);
        }

        return header.WrittenMemory;
    }

    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => Read(snapshot, Inner.ReadSnapshot);

    /// <summary>Reads a snapshot with its header.</summary>
    /// <param name="snapshot">The header and the state.</param>
    /// <param name="restore">Restores the wrapped state machine from the bytes after the header.</param>
    protected void Read(ReadOnlyMemory<byte> snapshot, Action<ReadOnlyMemory<byte>> restore)
    {
        var reader = new WireReader(snapshot);
        var chains = new List<(string Log, UInt128 Chain)>();
        for (var left = reader.Count(17); left > 0; left--)
        {
            chains.Add((reader.Text(), new UInt128(reader.UInt64(), reader.UInt64())));
        }

        var own = snapshot[reader.Position..];
        restore(own);
        IsFaithful = ExecutionLedger.SnapshotOf(Inner).Span.SequenceEqual(own.Span);
        execution.Pending.Clear();
        execution.Chains.Clear();
        foreach (var (log, chain) in chains)
        {
            execution.Chains.Add(log, chain);
        }
    }

    /// <summary>The objects of a command by their names; none where the state machine has no objects.</summary>
    public IReadOnlyList<string> ObjectsOf(ReadOnlySpan<byte> command)
    {
        if (Inner is not IObjectStateMachine objects)
        {
            return [];
        }

        var keys = new List<ObjectKey>();
        try
        {
            objects.ListObjects(command, keys);
        }
        catch (InvalidCommandException) when (StoreBodies.CodeOf(command) != StoreCode.None)
        {
            // The command needs a total order and applies to the whole store, so it has no objects.
        }

        return [.. keys.Select(key => key.ToString())];
    }

    /// <summary>
    /// Throws if the wrapped state machine has no objects. Protocols for which objects are optional then treat the
    /// command as they would without this wrapper.
    /// </summary>
    public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects) =>
        (Inner as IObjectStateMachine ?? throw new InvalidCommandException($"{Inner.GetType().Name} has no objects"))
            .ListObjects(command, objects);

    public bool TouchesAll(ReadOnlySpan<byte> command) =>
        Inner is IObjectStateMachine objects && objects.TouchesAll(command);

    public bool TryOverwrite(ReadOnlySpan<byte> command, IBufferWriter<byte> result) =>
        Objects.TryOverwrite(command, result);

    public bool Removes(ReadOnlySpan<byte> command) => Objects.Removes(command);

    public void OrderEachObject()
    {
        (Inner as IObjectStateMachine)?.OrderEachObject();
        ledger.OrderEachObject();
    }

    public void WriteObject(ObjectKey key, IBufferWriter<byte> state)
    {
        var chain = execution.Chains.GetValueOrDefault(key.ToString());
        var header = new WireWriter();
        header.UInt64((ulong)(chain >> 64));
        header.UInt64((ulong)chain);
        state.Write(header.WrittenSpan);
        Objects.WriteObject(key, state);
    }

    public ReadOnlyMemory<byte> InnerState(ReadOnlyMemory<byte> state) => state[Math.Min(state.Length, 16)..];

    public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state)
    {
        var chain = UInt128.Zero;
        var own = state;
        if (!state.IsEmpty)
        {
            var reader = new WireReader(state);
            chain = new UInt128(reader.UInt64(), reader.UInt64());
            own = state[reader.Position..];
        }

        Objects.ReadObject(key, own);
        var again = new ArrayBufferWriter<byte>();
        Objects.WriteObject(key, again);
        IsFaithful = again.WrittenSpan.SequenceEqual(own.Span);
        if (ledger.Histories is null)
        {
            // This is skipped if objects move between logs, because they can arrive in the middle of a slot.
            execution.Pending.Clear();
        }
        else if (!IsFaithful)
        {
            ledger.Histories.Misread(key.ToString());
        }

        execution.Chains[key.ToString()] = chain;
    }

    private IObjectStateMachine Objects => Inner as IObjectStateMachine
        ?? throw new NotSupportedException($"{Inner.GetType().Name} has no objects");
}

using System.Buffers;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Records which commands took effect on which replica and in which slot. It gives every replica an instrumented state
/// machine, and stores for each slot what the first replica to execute it saw. It also runs a reference state machine,
/// which executes each command once, in order, and never crashes. Every replica must converge to that reference. A
/// protocol must report a slot as executed before it takes a snapshot that covers it.
/// </summary>
internal sealed class ExecutionLedger
{
    /// <summary>
    /// A protocol that never reports executed slots is not tracked. This many effects are kept until that is clear.
    /// </summary>
    private const int MaxPending = 1 << 16;

    private readonly Func<IStateMachine> _createMachine;
    private readonly SortedDictionary<ReplicaId, ReplicaExecution> _replicas = [];

    /// <summary>The execution of each log on each replica, if each log has its own state machine.</summary>
    private readonly SortedDictionary<(string Log, ReplicaId Replica), ReplicaExecution> _executionsByLog = new(
        Comparer<(string Log, ReplicaId Replica)>.Create(static (left, right) =>
            string.CompareOrdinal(left.Log, right.Log) is not 0 and var order
                ? order
                : left.Replica.CompareTo(right.Replica)));
    private readonly SortedDictionary<string, IStateMachine> _references = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Log, long Slot), (UInt128[] Bodies, UInt128 Chain)> _slots = [];
    private readonly Dictionary<string, UInt128> _chains = [];
    private readonly SortedDictionary<string, long> _positions = new(StringComparer.Ordinal);
    private readonly ArrayBufferWriter<byte> _discarded = new();

    /// <summary>The digests of the effective commands of each executed instance, and their hash.</summary>
    private readonly Dictionary<Instance, (UInt128[] Bodies, UInt128 Chain)> _instances = [];

    /// <summary>
    /// The multi-object commands that took effect in the log of their first object, each paired with a log in which no
    /// replica has executed it yet.
    /// </summary>
    private readonly HashSet<(UInt128 Command, string Log)> _partlyExecuted = [];

    private readonly TriedTransactions _dryRuns = new();

    public ExecutionLedger(Func<IStateMachine> machine)
    {
        _createMachine = machine;
        Reference = machine();
    }

    /// <summary>Executes every command that took effect anywhere, once, in the order of the first executions.</summary>
    public IStateMachine Reference { get; }

    /// <summary>Tracks each object if the protocol moves objects between logs; otherwise null.</summary>
    internal ObjectHistoryCheck? Histories { get; init; }

    /// <summary>Replicas that get another state machine than the reference, from their next start on.</summary>
    internal SortedDictionary<ReplicaId, Func<IStateMachine>> Machines { get; } = [];

    /// <summary>Whether the protocol reports what it executes.</summary>
    public bool IsFollowed => _slots.Count + _instances.Count > 0;

    /// <summary>
    /// Whether every multi-object command that took effect on one of its objects has taken effect on all of them.
    /// </summary>
    public bool IsWhole => _partlyExecuted.Count == 0;

    /// <summary>
    /// Called with the digest of each command of a slot that is executed for the first time, in order.
    /// </summary>
    public event Action<UInt128>? TookEffectFirst;

    /// <summary>Raised just before <see cref="TookEffectFirst"/>, with the command's bytes too.</summary>
    internal event Action<UInt128, byte[]>? ExecutedFirst;

    /// <summary>
    /// Raised once, at the first call of <see cref="IObjectStateMachine.OrderEachObject"/> on any replica.
    /// </summary>
    internal event Action? OrdersEachObject;

    /// <summary>Raised when a replica starts and creates its state machine.</summary>
    public event Action<ReplicaId>? Restarted;

    /// <summary>Creates an empty, observed state machine for a replica that starts.</summary>
    public IStateMachine Create(ReplicaId replica)
    {
        var execution = new ReplicaExecution(this, Machines.GetValueOrDefault(replica, _createMachine)());
        _replicas[replica] = execution;
        foreach (var part in _executionsByLog.Keys.Where(part => part.Replica == replica).ToArray())
        {
            _executionsByLog.Remove(part);
        }

        Restarted?.Invoke(replica);
        return execution.Machine;
    }

    /// <summary>
    /// Creates the state machine of one log, for a replica that has one per log. Call it after
    /// <see cref="Create(ReplicaId)"/>, which signals that the replica has started.
    /// </summary>
    public IStateMachine Create(ReplicaId replica, string log)
    {
        var execution = new ReplicaExecution(this, Machines.GetValueOrDefault(replica, _createMachine)());
        _executionsByLog[(log, replica)] = execution;
        if (!_references.ContainsKey(log))
        {
            _references.Add(log, _createMachine());
        }

        return execution.Machine;
    }

    /// <summary>The last slot of each log that any replica ever executed.</summary>
    public IReadOnlyCollection<KeyValuePair<string, long>> Positions => _positions;

    /// <summary>
    /// The last slot of each log that the replica's state machine holds, in the order of the logs' names.
    /// </summary>
    public IReadOnlyList<KeyValuePair<string, long>> PositionsOf(ReplicaId replica) =>
        [
            .. (_replicas.GetValueOrDefault(replica)?.Positions ?? []).Concat(
                _executionsByLog.Where(part => part.Key.Replica == replica).SelectMany(part => part.Value.Positions)),
        ];

    /// <summary>The logs that have a state machine of their own; none where a replica has one for everything.</summary>
    public IReadOnlyList<string> Parts => [.. _references.Keys];

    /// <summary>The snapshot of one replica's state machine; null before it has one.</summary>
    /// <param name="log">The log whose state machine is meant; null if all logs share one.</param>
    public ReadOnlyMemory<byte>? SnapshotOf(ReplicaId replica, string? log = null)
    {
        var execution = log is null
            ? _replicas.GetValueOrDefault(replica)
            : _executionsByLog.GetValueOrDefault((log, replica));

        // A bare null would become the empty memory.
        return execution is null ? default(ReadOnlyMemory<byte>?) : SnapshotOf(execution.Machine.Inner);
    }

    /// <summary>The replica's key-value store, or null if each log has its own state machine.</summary>
    internal KeyValueStore? StoreOf(ReplicaId replica) =>
        _references.Count == 0 && _replicas.TryGetValue(replica, out var execution)
            ? IWrappedMachine.StoreWithin(execution.Machine)
            : null;

    /// <summary>The reference state machine of that log. See <see cref="Reference"/>.</summary>
    public IStateMachine ReferenceOf(string? log) => log is null ? Reference : _references[log];

    internal static ReadOnlyMemory<byte> SnapshotOf(IStateMachine machine)
    {
        var buffer = new ArrayBufferWriter<byte>();
        machine.WriteSnapshot(buffer);
        return buffer.WrittenMemory;
    }

    private static ReadOnlySpan<byte> StateOf(IStateMachine machine, string name)
    {
        var buffer = new ArrayBufferWriter<byte>();
        ((IObjectStateMachine)machine).WriteObject(new ObjectKey(name), buffer);
        return buffer.WrittenSpan;
    }

    internal void OrderEachObject()
    {
        OrdersEachObject?.Invoke();
        OrdersEachObject = null;
    }

    /// <summary>Removes a key that a new epoch has erased from the reference.</summary>
    internal void Erase(string key)
    {
        _positions.Remove(key);
        IWrappedMachine.StoreWithin(Reference)!.ReadObject(new ObjectKey(key), default);
    }

    /// <summary>Forgets the replica's positions in the logs of these keys, but not its state machine.</summary>
    internal void Forget(ReplicaId replica, IEnumerable<string> keys)
    {
        foreach (var key in keys)
        {
            _replicas.GetValueOrDefault(replica)?.Positions.Remove(key);
        }
    }

    /// <summary>Records that the replica has executed the slot, and returns the slot's effects.</summary>
    /// <param name="life">A distinct name for the log if it has restarted after its key was erased.</param>
    internal SlotEffects Executed(ReplicaId replica, string log, long slot, string? life = null)
    {
        life ??= log;
        var execution = ExecutionOf(replica, log);

        // If objects move between logs, no log belongs to an object, even if they have the same name.
        var effects = execution.Take(Histories is null ? log : "");
        UInt128[] bodies = [.. effects.Where(effect => effect.IsNew).Select(effect => effect.Effect.Digest)];
        UInt128[] chained = [.. effects.Select(effect => effect.Effect.Digest)];
        execution.Advance(log, slot, Histories is null ? chained : []);
        Histories?.Follow(replica, log, slot, effects.Select(static effect => effect.Effect),
            isFirst: !_slots.ContainsKey((life, slot)));
        if (_slots.TryGetValue((life, slot), out var known))
        {
            return new SlotEffects(bodies, known.Bodies, IsFirst: false);
        }

        _positions[log] = Math.Max(slot, _positions.GetValueOrDefault(log));
        var chain = Chain(_chains.GetValueOrDefault(life), chained);
        _chains[life] = chain;
        _slots.Add((life, slot), (bodies, chain));
        if (effects.Count == 0)
        {
            NoteInstalled(execution, log);
        }

        foreach (var (effect, isNew) in effects)
        {
            TrackPartlyExecuted(effect, log, isNew);
            if (isNew)
            {
                TakeEffectFirst(_references.GetValueOrDefault(log) ?? Reference, effect);
            }
        }

        return new SlotEffects(bodies, bodies, IsFirst: true);
    }

    /// <inheritdoc cref="IReplicaObserver.Tried"/>
    internal void Tried(ReplicaId replica, UInt128 attempt, int position, Batch command)
    {
        _dryRuns.Add(attempt, position, command, [.. _replicas[replica].Pending]);
        _replicas[replica].Pending.Clear();
    }

    /// <summary>Lets the dry run of an attempt take effect. Call it when its commit is first executed.</summary>
    /// <returns>Each of its transactions with its effects.</returns>
    internal List<(Batch Command, SlotEffects Effects)> Committed(ReplicaId replica, string log, UInt128 attempt)
    {
        var transactions = _dryRuns.Take(attempt);
        foreach (var effect in transactions.SelectMany(static one => one.Effects))
        {
            _partlyExecuted.UnionWith(effect.Objects.Select(name => (effect.Digest, name)));
            TakeEffectFirst(Reference, effect);
        }

        NoteInstalled(ExecutionOf(replica, log), log);
        return transactions.ConvertAll(static one =>
        {
            var bodies = Array.ConvertAll(one.Effects, static effect => effect.Digest);
            return (one.Command, new SlotEffects(bodies, bodies, IsFirst: true));
        });
    }

    /// <summary>A replica may install an object's resulting state instead of executing the command.</summary>
    private void NoteInstalled(ReplicaExecution execution, string log)
    {
        if (_partlyExecuted.Any(entry => entry.Log == log)
            && StateOf(execution.Machine.Inner, log).SequenceEqual(StateOf(Reference, log)))
        {
            _partlyExecuted.RemoveWhere(entry => entry.Log == log);
        }
    }

    /// <summary>
    /// Records that the replica has executed the instance. Instances have no total order, so their count serves as the
    /// log position, and the sum of their digests as the hash chain.
    /// </summary>
    internal SlotEffects Executed(ReplicaId replica, Instance instance)
    {
        var execution = _replicas[replica];
        var effects = execution.Pending.ToArray();
        var bodies = Array.ConvertAll(effects, static effect => effect.Digest);
        var chain = Chain(new UInt128(instance.Owner.Packed, (ulong)instance.Index), bodies);
        execution.Pending.Clear();
        execution.Positions[""] = execution.Positions.GetValueOrDefault("") + 1;
        execution.Chains[""] = execution.Chains.GetValueOrDefault("") + (bodies.Length > 0 ? chain : 0);
        if (!_instances.TryAdd(instance, (bodies, bodies.Length > 0 ? chain : 0)))
        {
            return new SlotEffects(bodies, _instances[instance].Bodies, IsFirst: false);
        }

        _positions[""] = _instances.Count;
        Array.ForEach(effects, effect => TakeEffectFirst(Reference, effect));
        return new SlotEffects(bodies, bodies, IsFirst: true);
    }

    private void TakeEffectFirst(IStateMachine reference, PendingEffect effect)
    {
        _discarded.ResetWrittenCount();
        try
        {
            reference.Execute(effect.Body, _discarded);
        }
        catch (InvalidCommandException)
        {
            // A log's reference lacks the objects that moved to it. Any other cause shows in the final states.
        }

        ExecutedFirst?.Invoke(effect.Digest, effect.Body);
        TookEffectFirst?.Invoke(effect.Digest);
    }

    private void TrackPartlyExecuted(PendingEffect effect, string log, bool isNew)
    {
        if (effect.Objects.Count < 2 || !effect.Objects.Contains(log))
        {
            return;
        }

        if (!isNew)
        {
            _partlyExecuted.Remove((effect.Digest, log));
            return;
        }

        foreach (var other in effect.Objects)
        {
            if (other != log)
            {
                _partlyExecuted.Add((effect.Digest, other));
            }
        }
    }

    /// <summary>Records that the replica has restored a snapshot that covers the slot.</summary>
    /// <param name="life">A distinct name for the log if it has restarted after its key was erased.</param>
    internal RestoredState Restored(ReplicaId replica, string log, long slot, string? life = null)
    {
        life ??= log;
        var execution = ExecutionOf(replica, log);
        execution.Pending.Clear();
        execution.Positions[log] = slot;
        UInt128? expected = _slots.TryGetValue((life, slot), out var known) ? known.Chain : null;
        if (Histories is not null)
        {
            // The snapshot holds only objects, and each of them is checked at its next write.
            return new RestoredState(expected ?? UInt128.One, expected, IsFaithful: true);
        }

        return new RestoredState(execution.Chains.GetValueOrDefault(log), expected, execution.Machine.IsFaithful);
    }

    /// <summary>Records that the replica has restored a snapshot that covers these instances.</summary>
    internal RestoredState Restored(ReplicaId replica, InstanceSet executed)
    {
        var execution = _replicas[replica];
        execution.Pending.Clear();
        execution.Positions.Clear();
        var expected = UInt128.Zero;
        foreach (var (_, known) in _instances.Where(known => executed.Contains(known.Key)))
        {
            execution.Positions[""] = execution.Positions.GetValueOrDefault("") + 1;
            expected += known.Chain;
        }

        return new RestoredState(execution.Chains.GetValueOrDefault(""), expected, execution.Machine.IsFaithful);
    }

    private ReplicaExecution ExecutionOf(ReplicaId replica, string log) =>
        _executionsByLog.GetValueOrDefault((log, replica)) ?? _replicas[replica];

    internal void TakeEffect(ReplicaExecution execution, ReadOnlySpan<byte> body)
    {
        if (execution.Pending.Count >= MaxPending)
        {
            if (IsFollowed)
            {
                throw new InvalidOperationException(
                    $"more than {MaxPending} commands took effect and no slot was reported as executed");
            }

            execution.Pending.Clear();
        }

        var effect = new PendingEffect(BatchView.DigestOf(body), body.ToArray(), execution.Machine.ObjectsOf(body));
        execution.Pending.Add(effect);
        if (Histories is not null)
        {
            effect.Found = ObjectHistoryCheck.Extend(execution, effect);
        }
    }

    internal static UInt128 Chain(UInt128 chain, UInt128[] bodies)
    {
        foreach (var body in bodies)
        {
            var hash = default(World.TraceHash);
            hash.Add((ulong)chain);
            hash.Add((ulong)(chain >> 64));
            hash.Add((ulong)body);
            hash.Add((ulong)(body >> 64));
            chain = hash.Value;
        }

        return chain;
    }
}

/// <summary>The state machine of one replica and what it has executed, from one start until the next.</summary>
internal sealed class ReplicaExecution
{
    public ReplicaExecution(ExecutionLedger ledger, IStateMachine machine) =>
        Machine = machine is IPartedStateMachine parted
            ? new ObservedPartedStateMachine(ledger, this, parted)
            : new ObservedStateMachine(ledger, this, machine);

    public ObservedStateMachine Machine { get; }

    /// <summary>The effective commands that are not yet reported as executed in all of their logs.</summary>
    public List<PendingEffect> Pending { get; } = [];

    /// <summary>For each log, a hash chain of all effective commands, including those in snapshots.</summary>
    public SortedDictionary<string, UInt128> Chains { get; } = new(StringComparer.Ordinal);

    public SortedDictionary<string, long> Positions { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Takes the pending commands of a slot of this log. With a log for each object, a multi-object command is returned
    /// for each of its logs, but is new only in the first object's, whether the logs execute it together or separately.
    /// A log that is not named after an object takes all pending commands.
    /// </summary>
    public IReadOnlyList<(PendingEffect Effect, bool IsNew)> Take(string log)
    {
        if (Pending.Count == 0)
        {
            return [];
        }

        var isOfObjects = Pending.Exists(effect => effect.Objects.Contains(log));
        var taken = new List<(PendingEffect, bool)>();
        foreach (var effect in Pending)
        {
            if (!isOfObjects)
            {
                taken.Add((effect, !effect.IsReported));
                effect.Left.Clear();
            }
            else if (effect.Left.Remove(log))
            {
                taken.Add((effect, !effect.IsReported && effect.Objects[0] == log));
                effect.IsReported |= effect.Objects[0] == log;
            }
        }

        Pending.RemoveAll(effect => effect.Left.Count == 0);
        return taken;
    }

    public void Advance(string log, long slot, UInt128[] bodies)
    {
        Positions[log] = slot;
        if (bodies.Length > 0)
        {
            Chains[log] = ExecutionLedger.Chain(Chains.GetValueOrDefault(log), bodies);
        }
    }
}

/// <summary>A command that took effect on a replica.</summary>
internal sealed class PendingEffect(UInt128 digest, byte[] body, IReadOnlyList<string> objects)
{
    public UInt128 Digest => digest;

    public byte[] Body => body;

    /// <summary>The objects that the command touches, if the state machine can list them.</summary>
    public IReadOnlyList<string> Objects => objects;

    /// <summary>The objects in whose logs the effect has not been reported yet.</summary>
    public HashSet<string> Left { get; } = [.. objects];

    /// <summary>If objects move between logs, a digest of the earlier writes of each object.</summary>
    public UInt128[] Found { get; set; } = [];

    public bool IsReported { get; set; }
}

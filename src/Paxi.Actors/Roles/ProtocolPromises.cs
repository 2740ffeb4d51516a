using Paxi.Actors.Commands;

namespace Paxi.Actors.Replicas;

/// <summary>What a protocol promises to clients, and to those who judge it: the simulator's checks, faults and workload follow from it.</summary>
/// <param name="Linearizable">Whether every read mode but <see cref="ReadMode.Any"/> is.</param>
/// <param name="ReadModes">The read modes on offer.</param>
/// <param name="Transactions">Whether a transaction over several keys is atomic.</param>
/// <param name="Owners">Whether each object has an owner of its own, which is best near its clients.</param>
public sealed record ProtocolPromises(bool Linearizable, IReadOnlyList<ReadMode> ReadModes, bool Transactions, bool Owners = false)
{
    /// <summary>What the replicas agree on.</summary>
    public CommandOrder Order { get; init; } = CommandOrder.Slots;

    /// <summary>
    /// Whether objects go from one log to another, by <see cref="StateMachines.IObjectStateMachine.WriteObject"/>. Then
    /// each object is judged by its own history, and no state machine as a whole.
    /// </summary>
    public bool MovesObjects { get; init; }

    /// <summary>
    /// Whether every replica executes all commands in one order, on one state machine, and takes none back. Revisions, ranges,
    /// leases and watches of the key-value store need that.
    /// </summary>
    public bool OneLog { get; init; }

    /// <summary>
    /// Whether every replica executes the commands of every key, and reports them by <see cref="ObjectChanges"/>. A
    /// protocol with <see cref="Owners"/> then has watches.
    /// </summary>
    public bool WatchesKeys { get; init; }

    /// <summary>Whether each key has its own order, and so its own revisions.</summary>
    public bool HasKeyLogs => Owners && Transactions && !OneLog;

    /// <summary>For a protocol with slots: whether they are decided with no leader or owner at all, so that none is missed.</summary>
    public bool Leaderless { get; init; }

    /// <summary>Whether it has commands whose effect depends on what they find.</summary>
    public bool CompareAndSet { get; init; } = true;

    /// <summary>
    /// For a protocol that is not <see cref="Linearizable"/>: whether all replicas come to hold the same when nobody writes any more
    /// (<see cref="IReplicaObserver.Holds(ReplicaId, string, RegisterVersion)"/>).
    /// </summary>
    public bool Converges { get; init; }

    /// <summary>
    /// For a protocol that <see cref="Converges"/>: whether it takes <see cref="Clients.SiblingCommand"/>s, and loses no version that a later one has not
    /// replaced (<see cref="IReplicaObserver.Writes"/> and the calls around it).
    /// </summary>
    public bool Siblings { get; init; }

    /// <summary>For a protocol that is not <see cref="Linearizable"/>: what a client may rely on, whichever replicas it asks.</summary>
    public SessionGuarantees Guarantees { get; init; }

    /// <summary>
    /// Whether a write may come twice: a session table makes one effect of the copies, or <see cref="CommandStatus.Continue"/> does. Without it the gateway
    /// lets only the first copy through, and to a client that gets no answer the outcome is unknown.
    /// </summary>
    public bool TakesCopies { get; init; } = true;
}

/// <summary>
/// What a client sees of each object. Both suppose that of two versions the same one is the later everywhere. (Terry et al., Session Guarantees for Weakly
/// Consistent Replicated Data, 1994, section 2.)
/// </summary>
[Flags]
public enum SessionGuarantees
{
    None = 0,

    /// <summary>After its own write it reads that one or a later one.</summary>
    ReadYourWrites = 1,

    /// <summary>After a read it reads the same version or a later one.</summary>
    MonotonicReads = 2,
}

/// <summary>What the replicas of a protocol agree on, and so what its roles tell the <see cref="IReplicaObserver"/>.</summary>
public enum CommandOrder
{
    /// <summary>The command in each slot of a log, or of the log of each object: <see cref="IReplicaObserver.Decided(ReplicaId, string, long, Batch)"/> and the calls around it.</summary>
    Slots,

    /// <summary>
    /// Nothing: each object is a register, and of two versions the later one counts (<see cref="IReplicaObserver.Holds(ReplicaId, string, RegisterVersion)"/>,
    /// <see cref="IReplicaObserver.Serves"/>).
    /// </summary>
    None,

    /// <summary>
    /// For each <see cref="Instance"/> a batch and what it depends on, by which all execute: <see cref="IReplicaObserver.Committed"/> and the calls around it.
    /// </summary>
    Instances,
}

/// <summary>A version of a register; of two the greater one is the later.</summary>
/// <param name="Number">Higher than that of every version that its writer found; 0 for a register that was never written.</param>
/// <param name="Writer">Tells versions of the same number apart.</param>
public readonly record struct RegisterVersion(long Number, UInt128 Writer) : IComparable<RegisterVersion>
{
    public static bool operator <(RegisterVersion left, RegisterVersion right) => left.CompareTo(right) < 0;

    public static bool operator >(RegisterVersion left, RegisterVersion right) => left.CompareTo(right) > 0;

    public static bool operator <=(RegisterVersion left, RegisterVersion right) => left.CompareTo(right) <= 0;

    public static bool operator >=(RegisterVersion left, RegisterVersion right) => left.CompareTo(right) >= 0;

    public int CompareTo(RegisterVersion other) => Number != other.Number ? Number.CompareTo(other.Number) : Writer.CompareTo(other.Writer);

    public override string ToString() => $"{Number}.{Writer:x}";
}

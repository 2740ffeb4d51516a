using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

/// <summary>
/// The guarantees that a protocol gives to clients. The simulator derives its checks, faults and workload from them.
/// </summary>
/// <param name="Linearizable">Whether every read mode except <see cref="ReadMode.Any"/> is linearizable.</param>
/// <param name="ReadModes">The supported read modes.</param>
/// <param name="Transactions">Whether a transaction over several keys is atomic.</param>
/// <param name="Owners">Whether each object has its own owner, ideally near its clients.</param>
public sealed record ProtocolPromises(
    bool Linearizable, IReadOnlyList<ReadMode> ReadModes, bool Transactions, bool Owners = false)
{
    /// <summary>How the protocol orders commands.</summary>
    public CommandOrder Order { get; init; } = CommandOrder.Slots;

    /// <summary>
    /// Whether the votes, promises and leaders that the roles report follow the rules of Paxos, so that the simulator
    /// checks them. With false the reports only guide faults and explain failures. With null, the default, the rules
    /// apply if the roles report any vote (<c>Accepted</c>).
    /// </summary>
    public bool? PaxosVotes { get; init; }

    /// <summary>
    /// Whether objects move between logs, through <see cref="StateMachines.IObjectStateMachine.WriteObject"/>. If so,
    /// the history of each object is checked separately, and no state machine is checked as a whole.
    /// </summary>
    public bool MovesObjects { get; init; }

    /// <summary>
    /// Whether the protocol has a total order: every replica executes all commands in one order, on one state machine,
    /// and never rolls one back. Revisions, ranges, leases and watches of the key-value store require this.
    /// </summary>
    public bool OneLog { get; init; }

    /// <summary>
    /// Whether every replica learns the changes of every key, and reports them by <see cref="ObjectChanges"/>. The
    /// replicas of a protocol with <see cref="Owners"/> then push changes to watchers, which otherwise poll.
    /// </summary>
    internal bool WatchesKeys { get; init; }

    /// <summary>
    /// Whether every replica stores every key once, which <see cref="OneLog"/> implies. The quota then treats a replica
    /// that stays fuller than the majority as lagging.
    /// </summary>
    public bool StoresEveryKey { get; init; }

    /// <summary>
    /// Whether each key is decided by the quorums of its placement rule (<see cref="ReplicaContext.KeyQuorums"/>).
    /// A rule replaces <see cref="IProtocol.CreateQuorums"/> with a grid, so that method must return the grid too.
    /// </summary>
    internal bool PlacementRules { get; init; }

    /// <summary>
    /// Whether sweeps erase dead keys. The epochs then store floors for revisions and fencing tokens.
    /// </summary>
    internal bool ErasesKeys { get; init; }

    /// <summary>Whether the replicas can record transactions during a backup, so that it splits none.</summary>
    internal bool RecordsTransactions { get; init; }

    /// <summary>
    /// Whether its epochs have a feature level, which <c>paxi upgrade finish</c> raises. Counters need one.
    /// </summary>
    public bool HasLevels { get; init; }

    /// <summary>
    /// Whether the owner of an object answers <see cref="ReadMode.Leader"/> under a lease, where
    /// <see cref="ReplicaContext.AllowsOwnerLeases"/>. The gateway then passes such reads to the proposer.
    /// </summary>
    internal bool OwnerLeases { get; init; }

    /// <summary>
    /// Whether a protocol with a log for each key limits old versions: its proposers use <see cref="KeyFloors"/>, and
    /// every replica stores every key and runs a <see cref="KeyTrimmer"/>.
    /// </summary>
    internal bool LimitsVersions { get; init; }

    /// <summary>The highest level of the key-value store for which the protocol has a use.</summary>
    internal FeatureLevel StoreLevel => LimitsVersions ? FeatureLevel.WriteLimits : FeatureLevel.Extended;

    /// <summary>Whether each key has its own order, and so its own revisions.</summary>
    public bool HasKeyLogs => Owners && Transactions && !OneLog;

    /// <summary>Whether a lock is a record in a single key, which the replicas expire.</summary>
    internal bool HasKeyLocks => Transactions && !OneLog;

    /// <summary>Whether the protocol decides slots without a leader or owner, so that none is expected.</summary>
    public bool Leaderless { get; init; }

    /// <summary>Whether it supports conditional commands, whose effect depends on the current state.</summary>
    public bool CompareAndSet { get; init; } = true;

    /// <summary>
    /// For a protocol that is not <see cref="Linearizable"/>: whether all replicas converge to the same state once
    /// writes stop (<see cref="IReplicaObserver.Holds(ReplicaId, string, RegisterVersion)"/>).
    /// </summary>
    public bool Converges { get; init; }

    /// <summary>
    /// For a protocol that <see cref="Converges"/>: whether it accepts <see cref="Clients.SiblingCommand"/>s, and keeps
    /// every version until a later one replaces it (see <see cref="IReplicaObserver.Writes"/>).
    /// </summary>
    public bool Siblings { get; init; }

    /// <summary>
    /// The session guarantees of a protocol that is not <see cref="Linearizable"/>. They hold across replicas.
    /// </summary>
    public SessionGuarantees Guarantees { get; init; }

    /// <summary>
    /// Whether the protocol tolerates duplicate writes, through a session table or
    /// <see cref="CommandStatus.Continue"/>. If not, the gateway admits only the first attempt, and the outcome is
    /// unknown to a client that gets no reply.
    /// </summary>
    public bool TakesCopies { get; init; } = true;

    /// <summary>
    /// Whether a connected quorum keeps serving while other replicas stay down, slow or partly connected, and its
    /// writes soon stop waiting for timeouts. The simulator's swarm then includes the faults <c>degraded</c> and
    /// <c>large</c>.
    /// </summary>
    public bool ServesWithQuorum { get; init; }
}

/// <summary>
/// A client's session guarantees for each object. Both assume that all replicas order any two versions the same way.
/// (Terry et al., Session Guarantees for Weakly Consistent Replicated Data, 1994, section 2.)
/// </summary>
[Flags]
public enum SessionGuarantees
{
    None = 0,

    /// <summary>After a write, the client reads that version or a later one.</summary>
    ReadYourWrites = 1,

    /// <summary>After a read, the client reads the same version or a later one.</summary>
    MonotonicReads = 2,
}

/// <summary>
/// How a protocol orders commands, which determines what its roles report to the <see cref="IReplicaObserver"/>.
/// </summary>
public enum CommandOrder
{
    /// <summary>
    /// The replicas agree on the commands in each slot of one log, or of each object's log. The roles call
    /// <see cref="IReplicaObserver.Decided(ReplicaId, string, long, Batch)"/> and the related methods.
    /// </summary>
    Slots,

    /// <summary>
    /// The replicas agree on no order. Each object is a register, in which the later version wins. The roles call
    /// <see cref="IReplicaObserver.Holds(ReplicaId, string, RegisterVersion)"/> and
    /// <see cref="IReplicaObserver.Serves"/>.
    /// </summary>
    None,

    /// <summary>
    /// The replicas agree on the batch and the dependencies of each <see cref="Instance"/>, which determine the
    /// execution order. The roles call <see cref="IReplicaObserver.Committed"/> and the related methods.
    /// </summary>
    Instances,
}

/// <summary>A version of a register. A greater version is a later one.</summary>
/// <param name="Number">A counter above all that the writer has seen; 0 for a register that was never written.</param>
/// <param name="Writer">The writer's ID, which breaks ties between equal numbers.</param>
public readonly record struct RegisterVersion(long Number, UInt128 Writer) : IComparable<RegisterVersion>
{
    public static bool operator <(RegisterVersion left, RegisterVersion right) => left.CompareTo(right) < 0;

    public static bool operator >(RegisterVersion left, RegisterVersion right) => left.CompareTo(right) > 0;

    public static bool operator <=(RegisterVersion left, RegisterVersion right) => left.CompareTo(right) <= 0;

    public static bool operator >=(RegisterVersion left, RegisterVersion right) => left.CompareTo(right) >= 0;

    public int CompareTo(RegisterVersion other) =>
        Number != other.Number ? Number.CompareTo(other.Number) : Writer.CompareTo(other.Writer);

    public override string ToString() => $"{Number}.{Writer:x}";
}

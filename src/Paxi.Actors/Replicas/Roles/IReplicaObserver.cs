using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Observes each step that safety depends on, at the moment when it takes effect (after the sync, before the reply). It
/// is called on the role's thread and must not change anything. <c>log</c> names the log: "" if the protocol has a
/// single log, otherwise the object or group.
/// </summary>
public interface IReplicaObserver
{
    /// <summary>The placeholder for an object's name when names are not needed.</summary>
    const string UnnamedLog = "an object";

    /// <summary>False if the observer ignores all calls, so that a role can skip them.</summary>
    bool Watches => true;

    /// <summary>False if the observer ignores the names of logs, so that a role need not build them.</summary>
    bool NamesLogs => true;

    /// <summary>Returns the name of the object's log, for the <c>log</c> parameters.</summary>
    string LogOf(ObjectKey key) => NamesLogs ? key.ToString() : UnnamedLog;

    /// <summary>The replica's roles are starting in this epoch.</summary>
    void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums) { }

    /// <summary>The replica has removed an unresponsive voter, and the epoch without it has taken effect.</summary>
    void Removed(ReplicaId replica, ReplicaId voter) { }

    /// <summary>The log uses these quorums instead of the epoch's. Called before its roles start.</summary>
    void Placed(ReplicaId replica, string log, QuorumSystem quorums) { }

    /// <summary>The replica has found a state hash mismatch with the peer after the same commands.</summary>
    /// <param name="where">The log and its slot, or the object.</param>
    void Differs(ReplicaId replica, ReplicaId peer, string where) { }

    /// <summary>
    /// The replica has found that it and the peer have different histories: one of their journals is an old or
    /// duplicate copy, or they have executed different entries.
    /// </summary>
    void Disputes(ReplicaId replica, ReplicaId peer, string reason) { }

    /// <summary>The replica has dropped this many bytes of results from the sessions of its objects.</summary>
    void ResultsExpired(ReplicaId replica, long bytes) { }

    /// <summary>The replica proposes a sweep, in which this epoch erases the logs of these objects.</summary>
    void Sweeps(ReplicaId replica, long epoch, IReadOnlyList<ObjectKey> objects) { }

    /// <summary>The replica erases all its objects and their promises, because it had no vote in a sweep.</summary>
    void ErasesAll(ReplicaId replica) { }

    /// <summary>
    /// A role's state may have changed. The simulator keeps the object, and checks the <see cref="ReplicaInvariant"/>s
    /// of its type.
    /// </summary>
    /// <param name="state">A record, or the role itself.</param>
    void Changed(ReplicaId replica, object state) { }

    /// <summary>An acceptor's promise is durable.</summary>
    void Promised(ReplicaId replica, string log, Ballot ballot);

    /// <summary>An acceptor's vote is durable.</summary>
    void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch);

    /// <summary>
    /// A batch is durable at an acceptor that does not know its slot yet, in a protocol whose phase 1 can derive the
    /// slot. The batch counts as a vote of this ballot in a slot above <paramref name="after"/>.
    /// </summary>
    void Witnessed(ReplicaId replica, string log, long after, Ballot ballot, Batch batch) { }

    /// <summary>A replica has won phase 1 and leads.</summary>
    void Led(ReplicaId replica, string log, Ballot ballot);

    /// <summary>
    /// The leader makes its ballot a fast ballot from that slot on (Lamport, Fast Paxos): any replica may propose
    /// there, and only a fast quorum decides. Called before this is announced.
    /// </summary>
    void Opened(ReplicaId replica, string log, Ballot ballot, long firstSlot) { }

    /// <summary>A replica knows that this batch is decided in the slot.</summary>
    void Decided(ReplicaId replica, string log, long slot, Batch batch);

    /// <summary>A replica has applied the slot to its state machine.</summary>
    void Executed(ReplicaId replica, string log, long slot, Batch batch);

    /// <summary>
    /// A replica has restored a snapshot that covers everything up to and including <paramref name="slot"/>.
    /// </summary>
    void Restored(ReplicaId replica, string log, long slot);

    // These overloads report a slot that holds a record of a transaction over several logs. Its batch may be a no-op.

    /// <inheritdoc cref="Accepted(ReplicaId, string, long, Ballot, Batch)"/>
    void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch, SlotShare? share) =>
        Accepted(replica, log, slot, ballot, batch);

    /// <inheritdoc cref="Decided(ReplicaId, string, long, Batch)"/>
    void Decided(ReplicaId replica, string log, long slot, Batch batch, SlotShare? share) =>
        Decided(replica, log, slot, batch);

    /// <inheritdoc cref="Executed(ReplicaId, string, long, Batch)"/>
    void Executed(ReplicaId replica, string log, long slot, Batch batch, SlotShare? share) =>
        Executed(replica, log, slot, batch);

    /// <summary>
    /// The replica has just executed a transaction as a dry run, and will replicate only its changes. It takes effect
    /// if the commit of that attempt is decided.
    /// </summary>
    /// <param name="attempt">As in <see cref="SlotShare"/>.</param>
    /// <param name="position">The number of transactions that precede it in the attempt.</param>
    void Tried(ReplicaId replica, UInt128 attempt, int position, Batch command) { }

    // The following methods are for a protocol without a log (CommandOrder.None).

    /// <summary>
    /// This version of the register is durable at the replica. Called before this is announced, and at startup for each
    /// register on disk.
    /// </summary>
    void Holds(ReplicaId replica, string register, RegisterVersion version) { }

    /// <summary>The replica is about to answer a client's write or read with this version.</summary>
    void Serves(ReplicaId replica, string register, RegisterVersion version) { }

    /// <summary>
    /// The replica has durably removed a register whose last version, the given one, was a tombstone. All voters must
    /// have stored that version or a later one.
    /// </summary>
    void Forgets(ReplicaId replica, string register, RegisterVersion version) { }

    /// <summary>
    /// All durable versions of a register that may have several concurrent ones. They may be reported in any order, and
    /// are compared with those of other replicas only at the end.
    /// </summary>
    void Holds(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings) { }

    // The following methods are for a protocol with siblings, which reports each acknowledged write with Serves.

    /// <summary>Reports which voters store each register in this epoch. Called first at each start.</summary>
    void Spreads(ReplicaId replica, Spread spread) { }

    /// <summary>
    /// A client's write is assigned this version. It replaces the siblings that were read with the causal context, or
    /// all lower versions if there is no context.
    /// </summary>
    void Writes(
        ReplicaId replica, string register, RegisterVersion version, string? context, ReadOnlyMemory<byte> command)
    { }

    /// <summary>The replica is about to answer a read with these siblings and this context.</summary>
    void Shows(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings, string context) { }

    // The following methods are for a protocol that orders instances (CommandOrder.Instances).

    /// <summary>A replica's vote for the batch, with at least these dependencies, is durable.</summary>
    void Accepted(ReplicaId replica, Instance instance, Ballot ballot, Batch batch,
        IReadOnlyCollection<InstanceRange> dependencies)
    { }

    /// <summary>A replica knows that the instance is committed with this batch and these dependencies.</summary>
    void Committed(
        ReplicaId replica, Instance instance, Batch batch, IReadOnlyCollection<InstanceRange> dependencies)
    { }

    /// <summary>A replica has applied the instance to its state machine.</summary>
    void Executed(ReplicaId replica, Instance instance, Batch batch) { }

    /// <summary>A replica has restored a snapshot in which exactly these instances were executed.</summary>
    void Restored(ReplicaId replica, IReadOnlyCollection<InstanceRange> executed) { }
}

/// <summary>The kinds of record that a transaction over several logs writes to each of those logs.</summary>
public enum SlotShareKind : byte
{
    /// <summary>The prepare record of a two-phase commit. It blocks this log until the outcome is known.</summary>
    Hold = 1,

    /// <summary>The commit record of a two-phase commit. This slot commits the transaction.</summary>
    Commit,

    /// <summary>Follows a hold if the transaction has committed, and applies it in this log.</summary>
    Release,

    /// <summary>Follows a hold if the transaction has aborted.</summary>
    Abandon,

    /// <summary>Ends the transaction without any effect. No hold precedes this record.</summary>
    Refusal,

    /// <summary>This log's changes. They are decided together with the transaction's parts in its other logs.</summary>
    Part = 8,
}

/// <summary>A transaction record ("share") in a slot, as reported to an observer.</summary>
/// <param name="Kind">The kind of record.</param>
/// <param name="Attempt">The unique ID of one attempt at the transaction, which all its records carry.</param>
/// <param name="Bytes">
/// The approximate wire size of the slot, including its batch, but without a new state of the slot's own object.
/// </param>
public readonly record struct SlotShare(SlotShareKind Kind, UInt128 Attempt, int Bytes);

/// <summary>An observer that ignores everything.</summary>
internal sealed class NullObserver : IReplicaObserver
{
    /// <summary>The only instance; the class has no state.</summary>
    public static readonly NullObserver Instance = new();

    public bool Watches => false;

    public bool NamesLogs => false;

    public void Promised(ReplicaId replica, string log, Ballot ballot) { }

    public void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch) { }

    public void Led(ReplicaId replica, string log, Ballot ballot) { }

    public void Decided(ReplicaId replica, string log, long slot, Batch batch) { }

    public void Executed(ReplicaId replica, string log, long slot, Batch batch) { }

    public void Restored(ReplicaId replica, string log, long slot) { }
}

using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Sees each step that safety rests on, at the moment when it counts (after the sync, before the answer). Called on the role's thread; must not change anything.
/// <c>log</c> names the log: "" where the protocol has one log, else the object or group.
/// </summary>
public interface IReplicaObserver
{
    /// <summary>Stands for the name of any object where names are not wanted.</summary>
    const string UnnamedLog = "an object";

    /// <summary>False: nothing is done with what it is told, so that a role need not call.</summary>
    bool Watches => true;

    /// <summary>False: it does not look at the names of logs, so that a role need not make them.</summary>
    bool NamesLogs => true;

    /// <summary>What to call the log of that object.</summary>
    string LogOf(ObjectKey key) => NamesLogs ? key.ToString() : UnnamedLog;

    /// <summary>The roles of the replica start, in this epoch.</summary>
    void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums) { }

    /// <summary>The replica has removed a voter that nobody heard: the epoch without it is in force.</summary>
    void Removed(ReplicaId replica, ReplicaId voter) { }

    /// <summary>That log is decided by other quorums than the epoch's; told before its roles start.</summary>
    void Placed(ReplicaId replica, string log, QuorumSystem quorums) { }

    /// <summary>The replica has found, by their hashes, that the peer's state machine holds something else after the same commands.</summary>
    /// <param name="where">The log and its slot, or the object.</param>
    void Differs(ReplicaId replica, ReplicaId peer, string where) { }

    /// <summary>
    /// The replica has found that it and the peer have different histories: one of their journals is an old or
    /// duplicate copy, or they have executed different entries.
    /// </summary>
    void Disputes(ReplicaId replica, ReplicaId peer, string reason) { }

    /// <summary>The replica has dropped this many bytes of results from the sessions of its objects.</summary>
    void ResultsExpired(ReplicaId replica, long bytes) { }

    /// <summary>An acceptor's promise is durable.</summary>
    void Promised(ReplicaId replica, string log, Ballot ballot);

    /// <summary>An acceptor's vote is durable.</summary>
    void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch);

    /// <summary>
    /// A batch is durable at an acceptor that does not know its slot yet. For a protocol whose phase 1 can work the slot
    /// out: there it counts as a vote of this ballot, in a slot above <paramref name="after"/>.
    /// </summary>
    void Witnessed(ReplicaId replica, string log, long after, Ballot ballot, Batch batch) { }

    /// <summary>A replica has won phase 1 and leads.</summary>
    void Led(ReplicaId replica, string log, Ballot ballot);

    /// <summary>
    /// The leader makes its ballot a fast one from that slot on (Lamport, Fast Paxos): anybody proposes there, and only
    /// a fast quorum decides. Told before anybody hears so.
    /// </summary>
    void Opened(ReplicaId replica, string log, Ballot ballot, long firstSlot) { }

    /// <summary>A replica knows that this is the slot's command for ever.</summary>
    void Decided(ReplicaId replica, string log, long slot, Batch batch);

    /// <summary>A replica has applied the slot to its state machine.</summary>
    void Executed(ReplicaId replica, string log, long slot, Batch batch);

    /// <summary>A replica's state machine now is that of a snapshot which covers everything up to and with <paramref name="slot"/>.</summary>
    void Restored(ReplicaId replica, string log, long slot);

    // Of a slot that has a share of a transaction over several logs: its batch alone may be a no-op.

    /// <inheritdoc cref="Accepted(ReplicaId, string, long, Ballot, Batch)"/>
    void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch, SlotShare? share) =>
        Accepted(replica, log, slot, ballot, batch);

    /// <inheritdoc cref="Decided(ReplicaId, string, long, Batch)"/>
    void Decided(ReplicaId replica, string log, long slot, Batch batch, SlotShare? share) => Decided(replica, log, slot, batch);

    /// <inheritdoc cref="Executed(ReplicaId, string, long, Batch)"/>
    void Executed(ReplicaId replica, string log, long slot, Batch batch, SlotShare? share) => Executed(replica, log, slot, batch);

    // Of a protocol without a log (CommandOrder.None).

    /// <summary>This version of the register is durable at the replica; told before anybody hears so, and at a start for each register that the disk has.</summary>
    void Holds(ReplicaId replica, string register, RegisterVersion version) { }

    /// <summary>The replica is about to answer a client by this version: as the one that was written, or as the one that was read.</summary>
    void Serves(ReplicaId replica, string register, RegisterVersion version) { }

    /// <summary>The replica has forgotten a register whose last version, this one, was a deletion; that is durable. All voters must have had the version, or a later one.</summary>
    void Forgets(ReplicaId replica, string register, RegisterVersion version) { }

    /// <summary>
    /// All that the replica has on disk of a register that may have several versions, none of which replaces another. They may be told in any order, and are only
    /// compared with those of others at the end.
    /// </summary>
    void Holds(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings) { }

    // Of a protocol with siblings, which tells by Serves of each write that it acknowledges.

    /// <summary>Only some voters own each register in the replica's epoch; told at each start, before anything else.</summary>
    void Spreads(ReplicaId replica, Spread spread) { }

    /// <summary>A command, as its client sent it, gets its version. It replaces what was shown with that context; without one, all lesser versions.</summary>
    void Writes(ReplicaId replica, string register, RegisterVersion version, string? context, ReadOnlyMemory<byte> command) { }

    /// <summary>The replica is about to answer a read by these siblings and this context.</summary>
    void Shows(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings, string context) { }

    // Of a protocol that orders instances (CommandOrder.Instances).

    /// <summary>A replica's vote is durable: for that batch, with at least these dependencies.</summary>
    void Accepted(ReplicaId replica, Instance instance, Ballot ballot, Batch batch, IReadOnlyCollection<InstanceRange> dependencies) { }

    /// <summary>A replica knows that this is the instance's batch, and what it depends on, for ever.</summary>
    void Committed(ReplicaId replica, Instance instance, Batch batch, IReadOnlyCollection<InstanceRange> dependencies) { }

    /// <summary>A replica has applied the instance to its state machine.</summary>
    void Executed(ReplicaId replica, Instance instance, Batch batch) { }

    /// <summary>A replica's state machine now is that of a snapshot in which exactly these instances were executed.</summary>
    void Restored(ReplicaId replica, IReadOnlyCollection<InstanceRange> executed) { }
}

/// <summary>What a transaction over several logs does in a slot of one of them.</summary>
public enum SlotShareKind : byte
{
    /// <summary>Nothing happens in this log until it is known how the transaction ended.</summary>
    Hold = 1,

    /// <summary>With this slot the transaction has happened.</summary>
    Commit,

    /// <summary>After a hold: the transaction takes effect in this log.</summary>
    Release,

    /// <summary>After a hold: the transaction never will.</summary>
    Abandon,

    /// <summary>By itself: the transaction ends here, without effect.</summary>
    Refusal,
}

/// <summary>The share of a transaction in a slot, as an observer is told of it.</summary>
/// <param name="Kind">What it does there.</param>
/// <param name="Attempt">The same in all shares of one attempt at a transaction, and in no others.</param>
/// <param name="Bytes">About how many the slot takes on the wire, with its batch.</param>
public readonly record struct SlotShare(SlotShareKind Kind, UInt128 Attempt, int Bytes);

/// <summary>Looks away.</summary>
public sealed class NullObserver : IReplicaObserver
{
    /// <summary>The only one: it has no state.</summary>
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

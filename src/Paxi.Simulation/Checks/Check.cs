using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <summary>A violation of a property that a check observed.</summary>
/// <param name="Check">The check's name.</param>
/// <param name="Source">The paper and section that state the property.</param>
/// <param name="At">Virtual time since the world began.</param>
public sealed record Violation(string Check, string Source, string Message, TimeSpan At)
{
    public override string ToString() =>
        string.Create(
            System.Globalization.CultureInfo.InvariantCulture,
            $"{Check} at {At.TotalMilliseconds:0.###} ms: {Message} ({Source})");
}

/// <summary>A run violated a property. It is thrown so that no caller can overlook it.</summary>
public sealed class ViolationException(Violation violation) : Exception(violation.ToString())
{
    public Violation Violation { get; } = violation;
}

/// <summary>
/// Checks one property of a protocol on every replica at every step. A check only observes, and reports violations
/// through its suite. The parameter <c>log</c> is "" if the protocol has one log, and otherwise names the object or
/// group.
/// </summary>
public abstract class Check
{
    private CheckSuite? _suite;

    /// <summary>A short name, such as <c>agreement</c>.</summary>
    public abstract string Name { get; }

    /// <summary>The source that states the property, such as a section of a paper.</summary>
    public abstract string Source { get; }

    /// <summary>Whether it applies only under <see cref="ProtocolPromises.PaxosVotes"/>.</summary>
    internal virtual bool NeedsPaxosVotes => false;

    /// <summary>Called when a replica's roles start in an epoch (a membership configuration).</summary>
    public virtual void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums) { }

    /// <summary>Called when a log gets its own quorums instead of the epoch's.</summary>
    public virtual void Placed(ReplicaId replica, string log, QuorumSystem quorums) { }

    /// <summary>Called when an acceptor's promise is durable.</summary>
    public virtual void Promised(ReplicaId replica, string log, Ballot ballot) { }

    /// <summary>Called when an acceptor's vote is durable.</summary>
    public virtual void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, BatchView batch) { }

    /// <summary>
    /// Called when a batch is durable at an acceptor, for a slot above <paramref name="after"/> that it does not know
    /// yet.
    /// </summary>
    public virtual void Witnessed(ReplicaId replica, string log, long after, Ballot ballot, BatchView batch) { }

    /// <summary>Called when a replica has won phase 1 and become the leader.</summary>
    public virtual void Led(ReplicaId replica, string log, Ballot ballot) { }

    /// <summary>Called when a ballot becomes fast from that slot on, so that any replica may propose.</summary>
    public virtual void Opened(ReplicaId replica, string log, Ballot ballot, long firstSlot) { }

    /// <summary>Called when a replica learns the slot's decided batch.</summary>
    public virtual void Decided(ReplicaId replica, string log, long slot, BatchView batch) { }

    /// <summary>Called after <see cref="Decided"/> if the slot holds a step of a multi-log transaction.</summary>
    public virtual void DecidedShare(ReplicaId replica, string log, long slot, SlotShare share) { }

    /// <summary>Called after a vote, if it is for a step of a multi-log transaction.</summary>
    internal virtual void AcceptedShare(string log, long slot, Ballot ballot, SlotShare share) { }

    /// <summary>Called after <see cref="Decided"/>, with the slot's step of a multi-log transaction, if any.</summary>
    internal virtual void DecidedSlot(string log, long slot, BatchView batch, SlotShare? share) { }

    /// <summary>Called when a replica has applied the slot to its state machine.</summary>
    public virtual void Executed(ReplicaId replica, string log, long slot, BatchView batch) { }

    /// <summary>
    /// Reports what the slot changed in the replica's state machine; called after
    /// <see cref="Executed(ReplicaId, string, long, BatchView)"/>.
    /// </summary>
    internal virtual void TookEffect(ReplicaId replica, string log, long slot, Batch batch, SlotEffects effects) { }

    /// <summary>
    /// Called when a replica has restored a snapshot that covers all slots up to and including <paramref name="slot"/>.
    /// </summary>
    public virtual void Restored(ReplicaId replica, string log, long slot, RestoredState state) { }

    /// <summary>Called when this version of a register is durable at the replica.</summary>
    public virtual void Holds(ReplicaId replica, string register, RegisterVersion version) { }

    /// <summary>Called when the replica answers a client with this version of a register.</summary>
    public virtual void Serves(ReplicaId replica, string register, RegisterVersion version) { }

    /// <summary>Called when the replica discards a register whose last version was this deletion.</summary>
    public virtual void Forgets(ReplicaId replica, string register, RegisterVersion version) { }

    /// <summary>
    /// Called when these versions are all that the replica has of a register. None of them replaces another.
    /// </summary>
    public virtual void Holds(ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings) { }

    /// <inheritdoc cref="IReplicaObserver.Spreads"/>
    public virtual void Spreads(ReplicaId replica, Spread spread) { }

    /// <inheritdoc cref="IReplicaObserver.Writes"/>
    public virtual void Writes(
        ReplicaId replica, string register, RegisterVersion version, string? context, ReadOnlyMemory<byte> command)
    { }

    /// <inheritdoc cref="IReplicaObserver.Shows"/>
    public virtual void Shows(
        ReplicaId replica, string register, IReadOnlyCollection<RegisterVersion> siblings, string context)
    { }

    /// <summary>Called when a replica's vote for an instance is durable.</summary>
    public virtual void Accepted(
        ReplicaId replica, Instance instance, Ballot ballot, BatchView batch, InstanceSet dependencies)
    { }

    /// <summary>Called when a replica learns the instance's committed batch and dependencies.</summary>
    public virtual void Committed(ReplicaId replica, Instance instance, Batch batch, InstanceSet dependencies) { }

    /// <summary>Called when a replica has applied the instance to its state machine.</summary>
    public virtual void Executed(ReplicaId replica, Instance instance, BatchView batch) { }

    /// <summary>Called when a replica has restored a snapshot that covers these instances.</summary>
    public virtual void Restored(ReplicaId replica, InstanceSet executed, RestoredState state) { }

    /// <summary>Called when the replica's roles restart from the data that it had synced.</summary>
    public virtual void Restarted(ReplicaId replica) { }

    /// <summary>
    /// Called when the replica has lost everything that it stored, including its votes and promises. A replica that
    /// returns with its ID counts as a new one.
    /// </summary>
    public virtual void LostDisk(ReplicaId replica) { }

    /// <summary>Called when the replica erases all its keys and their promises, but keeps its other data.</summary>
    internal virtual void ErasesAll(ReplicaId replica) { }

    /// <summary>
    /// Called when an operation has completed, or has certainly failed. In the latter case its <c>Ok</c> is false.
    /// </summary>
    public virtual void Answered(ClientAnswer answer) { }

    /// <summary>Called when the faults have ended and all replicas are quiescent.</summary>
    /// <param name="states">In the order of the replicas.</param>
    internal virtual void Converged(IReadOnlyList<FinalState> states) { }

    internal void Attach(CheckSuite suite) => _suite = suite;

    protected void Violate(string message) => Violate(Name, Source, message);

    private protected void Violate(string name, string source, string message) =>
        (_suite ?? throw new InvalidOperationException($"the check {Name} has not been added to a suite"))
            .Report(this, name, source, message);

    /// <summary>Names the log for a message. Returns "" if the protocol has only one.</summary>
    protected static string In(string log) => log.Length == 0 ? "" : $" of {log}";
}

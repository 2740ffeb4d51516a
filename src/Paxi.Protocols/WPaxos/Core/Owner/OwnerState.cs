namespace Paxi.Protocols.WPaxos;

/// <summary>
/// A state of an <see cref="OwnerActor"/>. The states of the two phases, <see cref="Preparing"/> and
/// <see cref="Ownership"/>, have their own files.
/// <code>
/// Idle           → ChoosingBallot   a request, a handover or a transaction needs the object
/// Idle           → BackingOff       the same, after a lost ballot
/// BackingOff     → ChoosingBallot   the backoff ends
/// ChoosingBallot → Preparing        the local acceptor has reported the highest ballot; phase 1 begins
/// ChoosingBallot → Idle             that ballot is another replica's, and the request need not steal
/// Preparing      → Ownership        a phase-1 quorum has promised, and none has a checkpoint; phase 2 begins
/// Preparing      → FetchingState    a phase-1 quorum has promised, and a checkpoint covers the first slots
/// FetchingState  → Ownership        the local learner has executed or fetched those slots; phase 2 begins
/// either of them → AwaitingLease    instead of Ownership, if the previous owner may still read under a lease
/// AwaitingLease  → Ownership        that replica has promised too, or its lease has expired; phase 2 begins
/// Preparing and later states → Idle      a higher ballot is seen, or a timeout ends
/// Idle, Ownership            → Retired   the router passivates the actor, and nothing is in progress
/// Retired → Idle, Ownership              the router gives the actor another object
/// </code>
/// <c>BackingOff</c> and <c>ChoosingBallot</c> are the cases of <see cref="Acquiring"/>. <c>FetchingState</c> and
/// <c>AwaitingLease</c> are those of <see cref="Elected"/>.
/// </summary>
internal closed class OwnerState
{
    /// <summary>This replica does not own the object, and no request waits.</summary>
    public sealed class Idle : OwnerState
    {
        public static readonly Idle Instance = new();
    }

    /// <summary>A state before phase 1.</summary>
    public closed class Acquiring(bool mustSteal) : OwnerState
    {
        /// <summary>Whether to run phase 1 even if the local acceptor knows another owner.</summary>
        public bool MustSteal { get; set; } = mustSteal;
    }

    /// <summary>The actor waits after a lost ballot, so that the winner has time for a decision.</summary>
    public sealed class BackingOff(bool mustSteal) : Acquiring(mustSteal);

    /// <summary>The local acceptor is asked for the highest ballot that it knows.</summary>
    public sealed class ChoosingBallot(bool mustSteal) : Acquiring(mustSteal);

    /// <summary>A state between the two phases.</summary>
    public closed class Elected(ObjectPhase1 promises, PreviousLease lease) : OwnerState
    {
        public ObjectPhase1 Promises => promises;

        public PreviousLease Lease => lease;
    }

    /// <summary>
    /// Phase 1 is won, and the learner must first execute or fetch the slots that a checkpoint covers. The last of them
    /// can show who holds a lease, and whether a transaction has locked the object.
    /// </summary>
    public sealed class FetchingState(ObjectPhase1 promises, PreviousLease lease, ExecutionInquiry inquiry)
        : Elected(promises, lease)
    {
        public ExecutionInquiry Inquiry => inquiry;
    }

    /// <summary>
    /// Phase 1 is won, but the previous owner may still read under its lease. Not even the reported votes are proposed
    /// again, because a later owner would conclude from a vote in this ballot that the wait was over.
    /// </summary>
    public sealed class AwaitingLease(ObjectPhase1 promises, PreviousLease lease, ExecutionKnown learned)
        : Elected(promises, lease)
    {
        /// <summary>The last slot that the learner has executed.</summary>
        public ExecutionKnown Learned => learned;
    }

    /// <summary>The router is stopping or reusing the actor. Requests that still arrive are returned.</summary>
    public sealed class Retired : OwnerState
    {
        public static readonly Retired Instance = new();
    }
}

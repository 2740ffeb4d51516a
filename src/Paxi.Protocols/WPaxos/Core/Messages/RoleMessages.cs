using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// Messages between the roles of one replica. They never leave the process.

/// <summary>The names of the roles.</summary>
internal static class WPaxosRoles
{
    /// <summary>The router, which routes requests by object, and is the parent of the owner actors.</summary>
    public const string Owners = "owners";

    public const string Acceptor = "acceptor";

    public const string Learner = "learner";

    /// <summary>Heartbeats, failure detection, and the comparison of tables.</summary>
    public const string Peers = "peers";

    /// <summary>Lets a replica catch up before it votes.</summary>
    public const string Sync = "sync";

    /// <summary>Reclaims deleted keys. Only <c>wpaxos</c> has it.</summary>
    public const string Sweeper = EraseRequest.Role;
}

/// <summary>Owner → acceptor: report <see cref="ObjectKnown"/>, so that a ballot for phase 1 can be chosen.</summary>
internal sealed record ObjectQuery(ObjectKey Object) : INoSerializationVerificationNeeded;

/// <summary>
/// The highest ballot that the acceptor has promised or seen, and the last slot up to which everything is decided.
/// </summary>
/// <param name="Floor">The highest ballot of a range with the object. It does not make its owner the object's.</param>
internal sealed record ObjectKnown(ObjectKey Object, Ballot Ballot, long Decided, Ballot Floor = default)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Acceptor or learner → router: a ballot higher than any before was seen for this object, so its owner may have
/// changed.
/// </summary>
internal sealed record BallotSeen(ObjectKey Object, Ballot Ballot)
    : INoSerializationVerificationNeeded, IOwnershipMessage;

/// <summary>
/// Acceptor or router → learner: execute these decided proposals. Those of one object are in the order of their slots,
/// but some may be missing.
/// </summary>
/// <param name="IsOwn">This replica proposed them and its clients wait for the results.</param>
internal sealed record ExecuteDecided(IReadOnlyList<Proposal> Proposals, bool IsOwn)
    : INoSerializationVerificationNeeded
{
    /// <summary>Set by the learner. Until then, the router keeps the decisions, in case the epoch ends.</summary>
    public bool IsReceived { get; set; }
}

/// <summary>
/// Router or learner → acceptor: every slot up to these places is decided, and the learner need not be told. This
/// replica has proposed them, fetched their state, or executed them from its queue.
/// </summary>
internal sealed record DecidedHere(IReadOnlyList<Place> Places) : INoSerializationVerificationNeeded;

/// <summary>
/// Owner → learner: report <see cref="ExecutionKnown"/> when the object is executed up to this slot. If several queries
/// wait for one object, the learner answers only the last.
/// </summary>
internal sealed record ExecutionQuery(ObjectKey Object, long Slot) : INoSerializationVerificationNeeded;

/// <summary>Learner → owner: the object's last executed slot.</summary>
/// <param name="Tie">The record of a two-phase commit in that slot, which locks the object; usually null.</param>
/// <param name="Ballot">A ballot in which that slot was decided.</param>
internal sealed record ExecutionKnown(ObjectKey Object, long Executed, Share? Tie, Ballot Ballot = default)
    : INoSerializationVerificationNeeded;

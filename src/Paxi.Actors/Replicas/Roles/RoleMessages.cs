using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Replicas;

// Messages between the gateway and the roles of one replica. They never leave the process.

/// <summary>
/// Replica → each role, in start order: all roles exist, so <see cref="ReplicaContext.Role"/> finds them. This is the
/// first message that a role gets from the replica. Nothing arrives from peers or clients before all roles have it in
/// their mailbox.
/// </summary>
public sealed record RolesStarted : INoSerializationVerificationNeeded
{
    public static readonly RolesStarted Instance = new();
}

/// <summary>Gateway → proposer: decide these commands. Batches that wait together may be decided together.</summary>
/// <remarks>
/// A protocol in which every replica proposes may forward parts of the batch with <see cref="PassOn"/>, which names the
/// batch's origin.
/// </remarks>
public sealed record Propose(Batch Batch) : INoSerializationVerificationNeeded
{
    /// <summary>The replica that the client contacted: this one, or the one that forwarded the batch.</summary>
    public ReplicaId Asked { get; init; }

    /// <summary>The number of times that the batch was forwarded, up to <see cref="GatewayActor.MaxHops"/>.</summary>
    public byte Hops { get; init; }

    /// <summary>The read mode. It is always the default without <see cref="ProtocolPromises.OwnerLeases"/>.</summary>
    public ReadMode Mode { get; init; }

    /// <summary>As in <see cref="PassOn.IsOnlyCopy"/>. It matters only if the batch was forwarded.</summary>
    internal bool IsOnlyCopy { get; init; }

    /// <summary>Whether a replica that passed the batch on may also have proposed some of its commands.</summary>
    internal bool MayBeCopy => Hops > 0 && !IsOnlyCopy;
}

/// <summary>
/// Proposer → gateway: another replica must decide these commands. The results return to the gateway that the client
/// contacted. A batch that has reached the hop limit is dropped, and the client retries.
/// </summary>
/// <param name="To">The replica to forward it to; never this one.</param>
/// <param name="Asked">As in <see cref="Propose.Asked"/>.</param>
/// <param name="Hops">As in <see cref="Propose.Hops"/>.</param>
/// <param name="Batch">Blocks of any number of sessions.</param>
internal sealed record PassOn(ReplicaId To, ReplicaId Asked, byte Hops, Batch Batch)
    : INoSerializationVerificationNeeded, IRequestRouterMessage
{
    /// <summary>As in <see cref="Propose.Mode"/>.</summary>
    public ReadMode Mode { get; init; }

    /// <summary>Whether no replica has proposed any of these attempts of the commands.</summary>
    public bool IsOnlyCopy { get; init; }
}

/// <summary>
/// Proposer → gateway: this role has not proposed the batch and never will, so it had no effect. The gateway forwards
/// it to <paramref name="Leader"/> if that is another replica, and otherwise sends the client a refusal.
/// </summary>
public sealed record ProposalRefused(Batch Batch, Clients.RefusalReason Reason, ReplicaId? Leader)
    : INoSerializationVerificationNeeded, IRequestRouterMessage;

/// <summary>Proposer → gateway: the current leader as far as this replica knows; null if there is none.</summary>
public sealed record LeaderChanged(ReplicaId? Leader, Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>
/// Gateway → reader: answer these reads outside the log. The reader answers with <see cref="Executed"/> or
/// <see cref="ReadsRefused"/>.
/// </summary>
public sealed record ReadRequests(ReadMode Mode, Batch Batch) : INoSerializationVerificationNeeded;

/// <summary>Reader → gateway: the reads were not answered.</summary>
public sealed record ReadsRefused(Batch Batch, Clients.RefusalReason Reason, ReplicaId? Leader)
    : INoSerializationVerificationNeeded, IRequestRouterMessage;

/// <summary>
/// Learner or reader → gateway: results for the waiting clients. Only the replica that proposed the batch sends it.
/// </summary>
/// <param name="Blocks">
/// The results of the batch's blocks, in order. Adjacent blocks of one session are merged, and long ones are split.
/// </param>
/// <param name="ExecutedTo">The last slot executed.</param>
public sealed record Executed(long Slot, Ballot Ballot, long ExecutedTo, IReadOnlyList<ResultBlock> Blocks)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Asks a replica for the owner of an object; the reply is an <see cref="OwnerAnswer"/>. The replica forwards the query
/// to its proposer if every replica proposes, and otherwise to its gateway.
/// </summary>
internal sealed record OwnerQuery(ObjectKey Object) : INoSerializationVerificationNeeded;

/// <summary>The owner as far as this replica knows. In a protocol with a single leader, that is the leader.</summary>
/// <param name="Owner">Null if no owner is known.</param>
/// <param name="Ballot">The ballot in which it became the owner; zero if ownership does not depend on a ballot.</param>
public sealed record OwnerAnswer(ReplicaId? Owner, Ballot Ballot) : INoSerializationVerificationNeeded;

using Akka.Actor;

namespace Paxi.Actors.Replicas;

// Requests to hand over leadership. They go to the replica, which forwards them to the proposer, and never leave the
// process.
//
// An orderly stop has five steps. The replica hands over its leadership, or that of each group or busy object, for at
// most 1 s. It redirects new requests, which clients resend after about 10 ms. In wpaxos, m2paxos and kpaxos, it writes
// a checkpoint. It closes its REST and etcd ports and finishes the requests there. Finally, it leaves Akka.Cluster.
//
// An embedded replica takes the first two steps in Akka's coordinated shutdown. "paxi up" skips them, because all its
// replicas stop together. epaxos, abd, dynamo, blockchain and chain have nothing to hand over.

/// <summary>Asks the leader to make another voter the leader. The reply is a <see cref="TransferResult"/>.</summary>
/// <param name="Target">The next leader; null for the best voter that is caught up.</param>
internal sealed record TransferLeadership(ReplicaId? Target) : INoSerializationVerificationNeeded;

/// <summary>How a leadership transfer ended.</summary>
/// <param name="Outcome">Whether the transfer succeeded, or why it did not.</param>
/// <param name="Leader">The leader that the replica knew at that time; null if it knew none.</param>
public sealed record TransferResult(TransferOutcome Outcome, ReplicaId? Leader) : INoSerializationVerificationNeeded;

/// <summary>The outcomes of a leadership transfer.</summary>
public enum TransferOutcome
{
    /// <summary>The target is the leader now.</summary>
    Transferred,

    /// <summary>The target was the leader already.</summary>
    AlreadyLeader,

    /// <summary>The replica that was asked is not the leader. Nothing has changed.</summary>
    NotLeader,

    /// <summary>The target is unknown or is not a voter. Nothing has changed.</summary>
    InvalidTarget,

    /// <summary>The protocol has no single leader, or cannot transfer its leadership.</summary>
    NotSupported,

    /// <summary>The target was not seen to become the leader in time. It may still do so.</summary>
    TimedOut,

    /// <summary>Another transfer is in progress. This request has changed nothing.</summary>
    InProgress,

    /// <summary>
    /// The target is unreachable, lagging or stopping, or does not reach a quorum. Without a target, that applies to
    /// every other voter. Nothing has changed.
    /// </summary>
    TargetUnavailable,
}

/// <summary>
/// The replica is about to stop. The proposer passes its leadership or its objects to other replicas, declines
/// transfers to itself, and replies to the sender with <see cref="HandedOver"/>. The roles keep running afterwards.
/// </summary>
internal sealed record HandOver : INoSerializationVerificationNeeded
{
    /// <summary>The only instance.</summary>
    public static readonly HandOver Instance = new();

    /// <summary>How long an orderly stop waits for <see cref="HandedOver"/>.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);
}

/// <summary>The replica has handed over as much as it could, and may stop.</summary>
internal sealed record HandedOver : INoSerializationVerificationNeeded
{
    /// <summary>The only instance.</summary>
    public static readonly HandedOver Instance = new();
}

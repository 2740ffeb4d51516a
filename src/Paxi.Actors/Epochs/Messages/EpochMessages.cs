using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

// Epochs: who votes, and how that changes.
//
// An epoch is a numbered membership configuration. The epochs form a log of their own, in which slot n holds epoch n.
// Each slot is one instance of the Synod protocol [1, section 2], and its acceptors are the members of epoch n - 1. A
// quorum is a majority of them; in a joint epoch, it is a majority of the old voters and one of the new voters. Changes
// are rare, so there is no stable leader.
//
//   Proposer                         Acceptors (members of epoch n - 1)
//     | EpochPrepare (n, ballot) -----> |
//     |                               (sync)
//     | <-------- EpochPromise (vote)   |  or EpochReject; the vote with the highest ballot must be proposed
//     | EpochAccept (ballot, epoch) --> |
//     |                               (sync)
//     | <-------------- EpochAccepted   |
//     | a quorum: EpochNotice --------> |  and to the members of epoch n
//
// A replica stores a decided epoch before it acts in it. It then stops the protocol's roles, waits until their writes
// are durable, and starts them again from the journal (the phase ChangingEpoch in ReplicaActor.cs). The protocol's
// messages carry the sender's epoch. A replica refuses those of an older epoch, and sends the sender an EpochNotice. So
// a replica that has entered epoch n + 1 never again contributes to a quorum of epoch n.
//
// A membership change takes two steps, as in Raft's joint consensus [2, section 6]:
//
//   epoch n       stable   quorums of the old voters
//   epoch n + 1   joint    each quorum contains a quorum of the old voters and one of the new voters
//   epoch n + 2   stable   quorums of the new voters
//
// The protocol chooses its quorums. The argument assumes only that phase-1 and phase-2 quorums of the same voters
// intersect. A quorum of the old voters need not intersect one of the new voters, so the state must be transferred
// before the new voters act alone [3]. A voter is "synced" when it has stored the votes and promises of a phase-1
// quorum of the old voters, each of which already knew epoch n + 1 when it reported them. Each member reports its epoch
// and whether it is synced in its heartbeats (EpochHeartbeat). Epoch n + 2 may be proposed only under two conditions:
//
//   A. Every phase-1 and every phase-2 quorum of the old voters has a member that has stored epoch n + 1.
//   B. Every phase-1 quorum of the new voters has a synced member.
//
// The change is safe for four reasons:
//
//   1. Epoch n is closed. By A, none of its quorums can form any more. Otherwise the old voters alone could still
//      decide a value, or answer a quorum read that misses what the new voters have decided.
//   2. No decision is lost. A value that was decided in epoch n has a vote in every phase-1 quorum of the old voters,
//      and that vote was cast before the voter knew epoch n + 1. So every synced voter holds the value, and by B every
//      phase 1 of epoch n + 2 finds it. A value decided in epoch n + 1 has a phase-2 quorum of the new voters anyway.
//   3. No proposer relies on an old phase 1. A phase 1 of epoch n has no promises from the new voters, so it does not
//      count in epoch n + 1: a leader or owner repeats it with a higher ballot and joint quorums before it proposes. A
//      phase 1 of the joint epoch includes a phase-1 quorum of the new voters, so it remains valid in epoch n + 2.
//   4. Ballots keep rising. Phase 1 chooses the vote with the highest ballot, so a later vote must never have a lower
//      ballot than a vote of epoch n. The old voters that report to a synced voter have a member in every phase-1
//      quorum of the old voters. So a synced voter has promised every ballot that won phase 1 in epoch n, and by B no
//      lower ballot wins in epoch n + 2.
//
// A and B can hold although the new voters have no quorum, and such voters could not even undo the change. So the new
// voters that have recently reported epoch n + 1 must also include a quorum of each phase.
//
// The replica that received the request proposes epoch n + 2 as soon as all this holds. The other members do so after a
// delay, so that the change completes even if that replica fails. If the new voters are not ready in time, it proposes
// the old voters as epoch n + 2 instead. That needs no condition, because every joint quorum contains one of theirs.
// Every member has such a timeout, so a change that cannot complete also ends without its driver (JointTimeout.cs).
// The request is answered, and a removed replica may exit, only when a majority of the new voters has stored epoch
// n + 2 (PendingRemoval.cs). A protocol with an in-sync replica set needs neither A nor B: its decisions involve
// every member of that set, which keeps a complete member, and new voters join the set later (InSyncSet.cs).
//
// A driver that fails may leave a vote for the joint epoch, which any later proposal in that slot can find. A proposer
// that wants another epoch discards the vote if a majority promises without one. Otherwise the joint epoch may have
// been decided, and the proposer adopts it, but only while enough voters are running to end it (EpochProposal.cs).
// A replica with such a vote proposes it again: with an in-sync replica set at once, and otherwise when it has heard
// the quorums that the change needs. For the removal of a lost zone, it proposes an epoch that changes nothing instead,
// when it has heard every survivor or that zone (EpochMaintenance.cs).
//
// Placement. An epoch may give each key prefix quorums of its own (Placement.cs). The rules change by the same two
// steps, with the same voters. The argument holds for each key separately, so A and B must hold for each pair of an old
// and a new rule that share keys (KeyGroup.cs), unless both have the same quorums.
//
// Bootstrap and lost journals. An acceptor must remember its promises [1, section 2], and one with an empty disk
// cannot know whether it has made any. So each journal gets a random ID, and each epoch records the cluster ID and the
// journal with which each voter votes (DeploymentIdentity). A replica whose journal has no epoch starts no roles and
// serves no requests (Startup.cs, and the phase AwaitingVote). It sends heartbeats with the epoch number 0 until one of
// these cases applies:
//
//   all configured voters are new                They decide epoch 1 when one of them is told to (ClusterBootstrap.cs).
//                                                A replica that has learned of an existing cluster does not take part.
//   it learns an epoch in which it has no vote   It starts as a non-voter, and catches up.
//   ... in which it votes with this journal      It starts.
//   ... in which it is a voter without journal   It has never voted. The voters decide an epoch that lists its journal.
//   ... in which it votes with another journal   It has lost that journal, and keeps waiting. With --join, or with a
//                                                journal in memory, it sends an AdmitJournal. A voter then removes its
//                                                old vote and adds a new one, by two membership changes.
//
// A journal that holds an epoch never adopts an epoch of another cluster, even after it has lost its vote. If two
// clusters that share replicas reach each other, one of them stops serving (ForeignPeers.cs). A stored epoch may have
// no identity. The voters then give it one before they serve (ClusterLift.cs).
//
// [1] Lamport: Paxos Made Simple. ACM SIGACT News 32(4), 2001.
// [2] Ongaro, Ousterhout: In Search of an Understandable Consensus Algorithm. USENIX ATC 2014.
// [3] Lamport, Malkhi, Zhou: Vertical Paxos and Primary-Backup Replication. PODC 2009.

/// <summary>Phase 1a of slot <paramref name="Number"/>.</summary>
internal sealed record EpochPrepare(ReplicaId From, long Number, Ballot Ballot) : IWireMessage;

/// <summary>Phase 1b. It is sent when the promise is durable.</summary>
/// <param name="Voted">The ballot of the acceptor's vote in this slot; zero when it has none.</param>
/// <param name="Vote">The epoch for which it has voted, or null.</param>
internal sealed record EpochPromise(ReplicaId From, long Number, Ballot Ballot, Ballot Voted, Epoch? Vote)
    : IWireMessage;

/// <summary>Phase 2a: vote for this epoch in the slot of its number.</summary>
internal sealed record EpochAccept(ReplicaId From, Ballot Ballot, Epoch Epoch) : IWireMessage;

/// <summary>Phase 2b. It is sent when the vote is durable.</summary>
internal sealed record EpochAccepted(ReplicaId From, long Number, Ballot Ballot) : IWireMessage;

/// <summary>The acceptor has promised a higher ballot in this slot.</summary>
internal sealed record EpochReject(ReplicaId From, long Number, Ballot Ballot, Ballot Promised) : IWireMessage;

/// <summary>Announces the newest decided epoch that the sender knows.</summary>
internal sealed record EpochNotice(ReplicaId From, Epoch Epoch) : IWireMessage;

/// <summary>
/// A heartbeat to all members. A member that knows a newer epoch answers with an <see cref="EpochNotice"/>.
/// </summary>
/// <param name="Number">The newest epoch that the sender has stored.</param>
/// <param name="IsSynced">Whether the sender is synced in that epoch, as defined above.</param>
internal sealed record EpochHeartbeat(ReplicaId From, long Number, bool IsSynced) : IWireMessage
{
    /// <summary>
    /// The voters that the sender has not heard for the configured time, sorted by ID. It is empty if unreachable
    /// voters are not removed.
    /// </summary>
    public ImmutableArray<ReplicaId> Missed { get; init; } = [];
}

/// <summary>
/// The sender repairs its journal, so it does not count as a complete copy until one of its heartbeats says that it is
/// synced. Sent before each <see cref="EpochHeartbeat"/> where there is a <see cref="Lineup"/>.
/// </summary>
internal sealed record EpochRepairing(ReplicaId From) : IWireMessage;

/// <summary>Identifies the sender, together with its <see cref="EpochHeartbeat"/>.</summary>
/// <param name="Deployment">Its cluster ID; 0 while it knows none.</param>
/// <param name="Journal">The ID of its journal.</param>
internal sealed record EpochIdentity(ReplicaId From, ulong Deployment, ulong Journal) : IWireMessage
{
    /// <summary>The newest epoch that the sender knows; 0 while it knows none.</summary>
    public long Number { get; init; }

    /// <summary>The number of voters in that epoch; 0 if the sender has no vote.</summary>
    public int Voters { get; init; }

    /// <summary>Whether the receiver should answer with its own identity.</summary>
    public bool Asks { get; init; }
}

/// <summary>
/// Asks that this journal get the vote that the sender had with another one. It is sent to one voter at a time, until
/// an epoch lists the journal.
/// </summary>
internal sealed record AdmitJournal(ReplicaId From, ulong Journal) : IWireMessage;

/// <summary>Explains in one line why an <see cref="AdmitJournal"/> cannot be granted now.</summary>
internal sealed record AdmissionRefusal(ReplicaId From, string Reason) : IWireMessage;

/// <summary>
/// Asks the voters not to vote for an epoch that excludes the sender, for the duration of a lease. A replica that
/// serves reads alone sends it, in a protocol with an in-sync replica set. ReadLeases.cs has the rules.
/// </summary>
/// <param name="Number">The sender's epoch.</param>
/// <param name="Round">The sender's number for this query.</param>
internal sealed record LeaseQuery(ReplicaId From, long Number, long Round) : IWireMessage;

/// <summary>Grants the lease that a <see cref="LeaseQuery"/> asked for.</summary>
internal sealed record LeaseGrant(ReplicaId From, long Number, long Round) : IWireMessage;

/// <summary>
/// Accompanies each <see cref="EpochHeartbeat"/> in a protocol with an in-sync replica set, and shows whether the sender
/// hears the receiver. HeartbeatEchoes.cs has the rules.
/// </summary>
/// <param name="Number">The newest epoch that the sender has stored.</param>
/// <param name="Round">The sender's number for this message.</param>
/// <param name="Heard">The last <paramref name="Round"/> that arrived from the receiver; 0 for none.</param>
internal sealed record HeartbeatEcho(ReplicaId From, long Number, long Round, long Heard) : IWireMessage;

// Between the epochs and the other actors of the replica.

/// <summary>Epochs → replica: this epoch is stored, and the roles must start in it.</summary>
/// <param name="Quorums">The protocol's quorums in that epoch.</param>
internal sealed record EpochChanged(Epoch Epoch, QuorumSystem Quorums) : INoSerializationVerificationNeeded;

/// <summary>Epochs → replica: it must not vote or serve with its current journal.</summary>
/// <param name="Reason">One line that says why, and what the operator can do.</param>
internal sealed record VoteDenied(string Reason) : INoSerializationVerificationNeeded
{
    /// <summary>The cluster in which the replica voted with a journal that is lost; 0 for none.</summary>
    internal ulong FormerCluster { get; init; }
}

/// <summary>Epochs or machine → replica: it must never run on its current journal again.</summary>
internal sealed record JournalRefused(string Reason) : INoSerializationVerificationNeeded;

/// <summary>A role → epochs: this replica is synced in that joint epoch, as defined above.</summary>
public sealed record Synced(long Number) : INoSerializationVerificationNeeded;

/// <summary>
/// A role → epochs: that replica has copied more of what it needs for <see cref="Synced"/>. A joint epoch in which it
/// becomes or stays a voter is not rolled back until <c>epochs.change-timeout</c> after the last such message.
/// </summary>
internal sealed class SyncAdvanced(ReplicaId replica) : INoSerializationVerificationNeeded
{
    /// <summary>The replica that is copying.</summary>
    public ReplicaId Replica => replica;
}

/// <summary>A role → epochs: it serves reads alone, and needs a lease (<see cref="LeaseExtended"/>).</summary>
/// <param name="Number">The role's epoch.</param>
internal sealed record LeaseWanted(long Number) : INoSerializationVerificationNeeded;

/// <summary>
/// Epochs → that role: no epoch without this replica is decided before that time on this machine's monotonic clock.
/// </summary>
internal sealed record LeaseExtended(TimeSpan Until) : INoSerializationVerificationNeeded;

/// <summary>A role → epochs: that peer is in another epoch, so whichever replica is behind must catch up.</summary>
internal sealed record OtherEpoch(ReplicaId Peer, long Number) : INoSerializationVerificationNeeded;

/// <summary>Links → epochs: the sender has other settings, voters or another cluster ID, so it is ignored.</summary>
internal sealed record PeerMismatch(EpochIdentity Identity) : INoSerializationVerificationNeeded;

/// <summary>Membership → links: this replica exists and needs a link, even if it is no member.</summary>
internal sealed record PeerSeen(ReplicaId Id) : INoSerializationVerificationNeeded;

using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// Between the roles of one replica. They never leave the process.

/// <summary>The names of the roles.</summary>
internal static class WPaxosRoles
{
    /// <summary>The parent of the owners: takes the commands, splits them by object, sends the rounds of all owners.</summary>
    public const string Owners = "owners";

    public const string Acceptor = "acceptor";

    public const string Learner = "learner";

    /// <summary>Beats, suspicion, the comparison of tables.</summary>
    public const string Peers = "peers";

    /// <summary>Brings a replica up before it votes.</summary>
    public const string Sync = "sync";
}

/// <summary>Router → acceptor: what do you know of this object? Asked before phase 1, to choose a ballot.</summary>
internal sealed record ObjectQuery(ObjectKey Object) : INoSerializationVerificationNeeded;

/// <summary>The highest ballot that the acceptor has promised or seen, and the last slot up to which everything is decided.</summary>
internal sealed record ObjectKnown(ObjectKey Object, Ballot Ballot, long Decided) : INoSerializationVerificationNeeded;

/// <summary>Acceptor or learner → router: somebody acts in this object with a ballot higher than any before, so its owner may be another now.</summary>
internal sealed record BallotSeen(ObjectKey Object, Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>Acceptor or router → learner: these proposals are decided, in every place. Those of one object come in the order of their slots, but some may be missing.</summary>
/// <param name="IsOwn">This replica proposed them and its clients wait for the results.</param>
internal sealed record ExecuteDecided(IReadOnlyList<Proposal> Proposals, bool IsOwn) : INoSerializationVerificationNeeded;

/// <summary>Router → learner: the acceptors have confirmed that what is executed here up to these places is the newest. Answer the reads.</summary>
/// <param name="Places">Of the reads' objects: everything before the slot is decided, and was told before this.</param>
internal sealed record ReadsConfirmed(IReadOnlyList<Place> Places, Batch Reads) : INoSerializationVerificationNeeded;

/// <summary>Acceptor or router → learner: slots up to these places are decided, but not known here; that replica knows them.</summary>
/// <param name="IsWaitedFor">An owner waits for them, and nobody sends them unasked; else they may be on their way.</param>
internal sealed record Missing(ReplicaId Peer, IReadOnlyList<Place> Places, bool IsWaitedFor) : INoSerializationVerificationNeeded;

/// <summary>Learner → acceptor: the objects' states after these places are durable; votes up to there are not needed any more.</summary>
internal sealed record Checkpointed(IReadOnlyList<Place> Places) : INoSerializationVerificationNeeded;

/// <summary>Peers → router: whether a replica is suspected to be down, or does not hear this one. Its objects are taken over when a request for them comes.</summary>
internal sealed record PeerSuspected(ReplicaId Peer, bool IsSuspected) : INoSerializationVerificationNeeded;

/// <summary>
/// Peers → router: whether a replica has been silent for so long that nobody should count on its promise. Told before it is suspected: where an owner and a whole zone fall silent together, the zone is late
/// when the owner's objects could be taken, and they are left to an owner that may only be slow.
/// </summary>
internal sealed record PeerLate(ReplicaId Peer, bool IsLate) : INoSerializationVerificationNeeded;

/// <summary>Peers → router: whether a replica says <see cref="NoQuorum"/>. Its objects are taken over when a request for them comes.</summary>
internal sealed record PeerStranded(ReplicaId Peer, bool IsStranded) : INoSerializationVerificationNeeded;

/// <summary>
/// Acceptor → learner: it holds as many votes as make a checkpoint due, and one would end them: their slots are decided. Some may be from before the start of the roles. Told again while that is so.
/// </summary>
internal sealed record CheckpointWanted : INoSerializationVerificationNeeded
{
    public static readonly CheckpointWanted Instance = new();
}

/// <summary>
/// Router or learner → acceptor: every slot up to these places is decided, and the learner knows. This replica proposed them, or
/// their states came from another one, or they were learned out of their order.
/// </summary>
internal sealed record DecidedHere(IReadOnlyList<Place> Places) : INoSerializationVerificationNeeded;

/// <summary>
/// Acceptor → router: it has voted in these logs above what it knows to be decided, and for long nobody has told how that ended: who proposed it may be gone. What was decided there and answered to a client
/// is then in votes alone, so whoever is told takes the object over with nothing of its own to propose: phase 1 finds the votes and gets them decided. Told again while nothing changes.
/// Learner → router: the objects have been tied to transactions for long.
/// </summary>
internal sealed record Unsettled(IReadOnlyList<ObjectKey> Objects) : INoSerializationVerificationNeeded;

/// <summary>Router → acceptor: which objects, from the one at this index on, had an owner that is no voter any more? Answered at once with <see cref="OrphansKnown"/>.</summary>
internal sealed record OrphansQuery(int Index) : INoSerializationVerificationNeeded;

/// <param name="Next">The index to go on with; null when that was all.</param>
internal sealed record OrphansKnown(IReadOnlyList<ObjectKey> Objects, int? Next) : INoSerializationVerificationNeeded;

/// <summary>Peers → learner: answer with <see cref="TableKnown"/>.</summary>
internal sealed record TableQuery : INoSerializationVerificationNeeded
{
    public static readonly TableQuery Instance = new();
}

/// <summary>Learner → peers: what the next <see cref="Beat"/> says.</summary>
internal sealed record TableKnown(long Objects, ulong Digest) : INoSerializationVerificationNeeded;

/// <summary>Peers → learner: that replica's table is not equal to ours, and has not been for a while. Find out where it is ahead.</summary>
internal sealed record CompareTables(ReplicaId Peer) : INoSerializationVerificationNeeded;

/// <summary>From the acceptor to the learner, in that order because a vote outlasts its execution.</summary>
/// <param name="LastVotes">The highest slot with a vote, of each object of the scan's range that has votes.</param>
internal sealed record ScanStates(KeysQuery Query, IReadOnlyList<(ObjectKey Object, long Slot)> LastVotes)
    : INoSerializationVerificationNeeded;

using Akka.Actor;

namespace Paxi.Protocols.WPaxos;

// What a replica stores, and when it may delete a vote. The acceptor and the learner write to the same journal.
//
//   Acceptor                               Learner
//     | stores a vote, syncs, and answers    |
//     |                                      |  executes the decided slot, and adds it to the executed log
//     | CheckpointWanted ------------------> |  writes checkpoints of objects
//     | <--------------------- Checkpointed  |  after the sync
//     | deletes the votes up to those slots  |
//
// Safety. A vote is deleted only after the object's checkpoint, or that slot in the executed log, is synced. So for
// each slot in which an acceptor has voted, its promise reports either the vote, or that its durable state covers the
// slot. Other decisions are learned again after a restart. JournalLogs.cs has the records and the rules of recovery.

/// <summary>A message about the journal, which a role passes to the part that writes its records.</summary>
internal interface IStorageMessage;

/// <summary>
/// Learner → acceptor: the last slot of each durable state, as the learner has just read it from the journal.
/// </summary>
internal sealed record StatesLoaded(IReadOnlyList<Place> Places) : INoSerializationVerificationNeeded, IStorageMessage;

/// <summary>Learner → acceptor: the checkpoints at these places are durable, so their votes may be deleted.</summary>
internal sealed record Checkpointed(IReadOnlyList<Place> Places) : INoSerializationVerificationNeeded, IStorageMessage;

/// <summary>
/// Acceptor → learner: the votes in decided slots, which a checkpoint would remove, have reached the checkpoint
/// threshold. Some may predate the start of the roles. The message is repeated while this is true. It is also sent
/// when a replica waits for a decided slot to be covered, in order to forget a receipt.
/// </summary>
internal sealed record CheckpointWanted : INoSerializationVerificationNeeded, IStorageMessage
{
    public static readonly CheckpointWanted Instance = new();
}

/// <summary>Timer or learner → acceptor: cut the vote log, because it is old or a compaction follows.</summary>
internal sealed record CutVoteLog : INoSerializationVerificationNeeded, IStorageMessage
{
    public static readonly CutVoteLog Instance = new();
}

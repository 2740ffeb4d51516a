using Akka.Actor;

namespace Paxi.Protocols.WPaxos;

/// <summary>A message about the journal, which a role passes to the part that writes its records.</summary>
internal interface IStorageMessage;

/// <summary>Learner → acceptor: the checkpoints at these places are durable, so their votes may be deleted.</summary>
internal sealed record Checkpointed(IReadOnlyList<Place> Places) : INoSerializationVerificationNeeded, IStorageMessage;

/// <summary>
/// Acceptor → learner: the votes in decided slots, which a checkpoint would remove, have reached the checkpoint
/// threshold. Some may predate the start of the roles. The message is repeated while this is true.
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

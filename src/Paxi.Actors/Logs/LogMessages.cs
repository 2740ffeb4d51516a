using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>A message for a learner that fetches entries or a snapshot (<see cref="LogCatchUp"/>).</summary>
internal interface ILogCatchUpMessage;

/// <summary>A message about a learner's own snapshots (<see cref="LearnerSnapshots"/>).</summary>
internal interface ILogSnapshotMessage;

/// <summary>Learner → keeper of a peer: requests the decided entries from this slot on.</summary>
internal sealed record CatchUp(ReplicaId From, long FirstSlot) : IWireMessage
{
    /// <summary>The maximum number of <see cref="CatchUpEntries"/> messages in the answer.</summary>
    public int Chunks { get; init; } = 1;
}

/// <summary>Keeper → learner of a peer: one chunk of decided entries.</summary>
/// <param name="Truncated">The last slot that the sender has deleted. A learner that lacks it needs a snapshot.</param>
/// <param name="Decided">The sender knows that every slot up to this one is decided.</param>
/// <param name="Entries">Consecutive entries, from the requested slot or the end of the previous chunk.</param>
internal sealed record CatchUpEntries(ReplicaId From, long Truncated, long Decided, IReadOnlyList<LogEntry> Entries)
    : IWireMessage, ILogCatchUpMessage
{
    /// <summary>Another chunk follows without being asked for.</summary>
    public bool HasMore { get; init; }

    public int SizeHint => 64 + LogWire.SizeOf(Entries);
}

/// <summary>Learner → learner of a peer: requests the chunk of a snapshot at this byte offset.</summary>
/// <param name="Slot">The slot of the snapshot; 0 for the newest.</param>
internal sealed record SnapshotRequest(ReplicaId From, long Slot, long Offset) : IWireMessage, ILogSnapshotMessage;

/// <summary>
/// A chunk of the snapshot that covers every slot up to <paramref name="Slot"/>. A sender that lacks the requested
/// snapshot sends the first chunk of its newest one.
/// </summary>
/// <param name="Length">The size of the whole snapshot, in bytes.</param>
/// <param name="Hash">SHA-256 of the whole snapshot.</param>
internal sealed record SnapshotChunk(
    ReplicaId From, long Slot, Ballot Ballot, long Offset, long Length, ReadOnlyMemory<byte> Hash,
    ReadOnlyMemory<byte> Bytes) : IWireMessage, ILogCatchUpMessage
{
    public int SizeHint => 128 + Bytes.Length;
}

/// <summary>Sync role → keeper of an old voter: requests its highest voted slot, in a membership change.</summary>
/// <param name="Round">The request number, which the answer repeats.</param>
public sealed record SyncQuery(ReplicaId From, long Round) : IWireMessage;

/// <summary>
/// Answers a <see cref="SyncQuery"/>. No slot above <paramref name="Slot"/> was decided with the sender's vote in an
/// earlier epoch.
/// </summary>
/// <param name="Promised">The highest ballot that it has promised.</param>
public sealed record SyncAnswer(ReplicaId From, long Round, long Slot, Ballot Promised) : IWireMessage;

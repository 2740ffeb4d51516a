using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>Learner → acceptor of another replica: send me what was decided from this slot on.</summary>
public sealed record CatchUp(ReplicaId From, long FirstSlot) : IWireMessage
{
    /// <summary>How many chunks of entries may come for it, one after the other.</summary>
    public int Chunks { get; init; } = 1;
}

/// <summary>Decided entries, a chunk at a time.</summary>
/// <param name="Truncated">Entries up to this slot are gone; when that is not below what was asked for, ask for the snapshot.</param>
/// <param name="Decided">The sender knows that every slot up to this one is decided.</param>
/// <param name="Entries">Consecutive, from the slot that was asked for.</param>
public sealed record CatchUpEntries(ReplicaId From, long Truncated, long Decided, IReadOnlyList<LogEntry> Entries)
    : IWireMessage
{
    /// <summary>Another chunk follows without being asked for.</summary>
    public bool HasMore { get; init; }

    public int SizeHint => 64 + LogWire.SizeOf(Entries);
}

/// <summary>Learner → learner of another replica: send me your snapshot, from this offset on.</summary>
/// <param name="Slot">Which snapshot; 0 for the newest.</param>
internal sealed record SnapshotRequest(ReplicaId From, long Slot, long Offset) : IWireMessage;

/// <summary>A part of the snapshot that covers every slot up to <paramref name="Slot"/>. Of another snapshot than asked for, its start, when that one is gone.</summary>
/// <param name="Length">Of the whole snapshot, bytes.</param>
/// <param name="Hash">SHA-256 of the whole snapshot.</param>
internal sealed record SnapshotChunk(
    ReplicaId From, long Slot, Ballot Ballot, long Offset, long Length, ReadOnlyMemory<byte> Hash,
    ReadOnlyMemory<byte> Bytes) : IWireMessage
{
    public int SizeHint => 128 + Bytes.Length;
}

/// <summary>Sync → acceptor: what is the highest slot that you voted for? Asked while the members change.</summary>
/// <param name="Round">The asker's number for this question.</param>
public sealed record SyncQuery(ReplicaId From, long Round) : IWireMessage;

/// <summary>No slot above <paramref name="Slot"/> was decided with this acceptor's vote before the epoch in which it answers.</summary>
/// <param name="Promised">The highest ballot that it has promised.</param>
public sealed record SyncAnswer(ReplicaId From, long Round, long Slot, Ballot Promised) : IWireMessage;

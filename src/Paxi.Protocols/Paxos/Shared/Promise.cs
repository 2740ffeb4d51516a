using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Paxos;

/// <summary>Phase 1b: the ballot is promised, durably.</summary>
/// <param name="FirstSlot">The first slot of the request that this chunk answers.</param>
/// <param name="IsLast">Whether these are all votes; else the next chunk begins after the last entry.</param>
/// <param name="Truncated">Votes up to this slot are deleted, because they are decided and in a snapshot.</param>
/// <param name="Decided">The acceptor knows that every slot up to this one is decided.</param>
/// <param name="Entries">Every vote from the first slot on, decided or not, in the order of the slots.</param>
public sealed record Promise(
    ReplicaId From, Ballot Ballot, long FirstSlot, bool IsLast, long Truncated, long Decided,
    IReadOnlyList<LogEntry> Entries) : IWireMessage
{
    public int SizeHint => 64 + LogWire.SizeOf(Entries);

    /// <summary>The chunk of an acceptor's promise that begins at this slot.</summary>
    internal static Promise Read(LogStore log, ReplicaId from, Ballot ballot, long firstSlot)
    {
        var entries = log.Read(firstSlot, long.MaxValue, LogKeeper.ChunkBytes);
        var isLast = entries.Count == 0 || entries[^1].Slot >= log.Last;
        return new Promise(from, ballot, firstSlot, isLast, log.Truncated, log.Decided, entries);
    }
}

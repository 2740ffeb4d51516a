using Paxi.Actors.Commands;

namespace Paxi.Actors.Logs;

/// <summary>A command that an acceptor has voted for in a slot, and the ballot of that vote.</summary>
public readonly record struct LogEntry(long Slot, Ballot Ballot, Batch Batch)
{
    /// <summary>The approximate wire size of an entry without its commands, in bytes.</summary>
    public const int Overhead = 24;

    /// <summary>The term in which the entry was appended: the counter of its ballot.</summary>
    public long Term => Ballot.Counter;

    /// <summary>The approximate wire size in bytes.</summary>
    public int Size => Overhead + Batch.Payload.Length;
}

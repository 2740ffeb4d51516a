using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Logs;

/// <summary>Stores an <see cref="InitialState"/> as the snapshot of slot 1, and truncates the log there.</summary>
internal static class InitialSnapshot
{
    public const long Slot = 1;

    /// <summary>Whether the journal's snapshot is such a state.</summary>
    public static bool IsIn(IJournalStore store) =>
        SnapshotJournal.ReadHeader(store) is { Slot: Slot, Ballot.IsZero: true };

    /// <summary>The slot has the ballot zero, which is below that of every leader.</summary>
    public static JournalWrite[] Install(InitialState state, long number, ReadOnlyMemory<byte> part)
    {
        var chunk = SnapshotJournal.Chunk(Slot, checked((int)number), part);
        var header = new SnapshotHeader(
            Slot, Ballot.Zero, state.Length, checked((int)state.Parts), Convert.FromHexString(state.Hash));
        return number < state.Parts - 1
            ? [chunk]
            : [chunk, .. SnapshotJournal.Complete(header, others: []), .. LogJournal.Truncate(Slot)];
    }
}

using System.Collections.Immutable;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Stamps;

/// <summary>A durable state of a journal, as a peer remembers it.</summary>
/// <param name="Journal">The journal's ID.</param>
/// <param name="Run">How many times a replica had started on it.</param>
/// <param name="Nonce">The random number of that start. Two copies of a journal get different ones.</param>
/// <param name="Commits">How many commits it had, over all runs.</param>
internal readonly record struct JournalPosition(ulong Journal, long Run, ulong Nonce, long Commits)
{
    public bool IsSameRun(JournalPosition other) => (Journal, Run, Nonce) == (other.Journal, other.Run, other.Nonce);

    public void Write(WireWriter writer)
    {
        writer.UInt64(Journal);
        writer.VarInt(Run);
        writer.UInt64(Nonce);
        writer.VarInt(Commits);
    }

    public static JournalPosition Read(ref WireReader reader) =>
        new(reader.UInt64(), reader.VarInt(), reader.UInt64(), reader.VarInt());
}

/// <summary>One start of a replica on a journal, and the number of commits that the journal had before it.</summary>
internal readonly record struct JournalRun(ulong Nonce, long CommitsBefore);

/// <summary>The durable history of a journal. Peers use it to detect a replica that runs on an old copy.</summary>
/// <param name="Journal">The journal's ID; 0 while it has none.</param>
/// <param name="Run">The number of the last of <paramref name="Runs"/>.</param>
/// <param name="Runs">The most recent runs, oldest first.</param>
internal sealed record JournalLineage(ulong Journal, long Run, ImmutableArray<JournalRun> Runs, long Commits)
{
    public const int MaxRuns = 64;

    public static readonly JournalLineage Empty = new(0, 0, [], 0);

    public JournalPosition Position => new(Journal, Run, Runs[^1].Nonce, Commits);

    public JournalLineage Start(ulong nonce) =>
        this with { Run = Run + 1, Runs = [.. Runs.TakeLast(MaxRuns - 1), new JournalRun(nonce, Commits)] };

    /// <summary>
    /// Whether a peer has seen this journal in a state that this copy has never been in, which makes this an old copy.
    /// False if that cannot be determined, because the run is no longer listed.
    /// </summary>
    public bool Lacks(JournalPosition seen)
    {
        var index = Runs.Length - 1 - (Run - seen.Run);
        if (seen.Journal != Journal || index < 0)
        {
            return false;
        }

        return seen.Run > Run || Runs[(int)index].Nonce != seen.Nonce
            || seen.Commits > (seen.Run == Run ? Commits : Runs[(int)index + 1].CommitsBefore);
    }

    public void Write(WireWriter writer)
    {
        writer.UInt64(Journal);
        writer.VarInt(Run);
        writer.VarInt(Commits);
        writer.VarInt(Runs.Length);
        foreach (var run in Runs)
        {
            writer.UInt64(run.Nonce);
            writer.VarInt(run.CommitsBefore);
        }
    }

    /// <exception cref="WireFormatException">The bytes are not a lineage with at least one run.</exception>
    public static JournalLineage Read(ref WireReader reader)
    {
        var (journal, run, commits) = (reader.UInt64(), reader.VarInt(), reader.VarInt());
        var runs = new JournalRun[reader.Count(sizeof(ulong))];
        for (var index = 0; index < runs.Length; index++)
        {
            runs[index] = new JournalRun(reader.UInt64(), reader.VarInt());
        }

        return runs.Length > 0 ? new JournalLineage(journal, run, [.. runs], commits)
            : throw new WireFormatException("a journal's lineage has no run");
    }
}

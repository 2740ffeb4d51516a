
namespace Paxi.Protocols.SDPaxos;

/// <summary>
/// The commands of one owner (the replica that received them) that the sequencer has not yet given a slot in this view.
/// An owner does not store a command before it sends it, so after a restart it begins a new range of indexes, a "run".
/// The upper bits of an index number the run, and the lower bits count from 1 within it. See SDPaxosMessages.cs.
/// </summary>
internal sealed class CommandLog : Backlog<CAccept>
{
    private const int RunShift = 40;

    /// <summary>The index before the first one of a run.</summary>
    public static long StartOf(long run) => run << RunShift;

    /// <summary>Adds a command, and drops earlier runs: no client awaits them, and their gaps never fill.</summary>
    public void Add(CAccept command)
    {
        DropTo(StartOf(command.Index >> RunShift));
        Put(command.Index, command, command.SizeHint);
    }

    /// <summary>The command to order after that index: the next one, or the first of a later run.</summary>
    public CAccept? After(long turn) =>
        First is { Index: var index } first && (index == turn + 1 || index == StartOf(index >> RunShift) + 1) ? first : null;
}


namespace Paxi.Protocols.SDPaxos;

/// <summary>
/// One owner's commands that have no slot yet in this view (see SDPaxosMessages.cs). An owner does not store a command
/// before it sends it, so after a restart it begins a new run of indexes. The upper bits of an index number the run,
/// and the lower bits count from 1 within it.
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


namespace Paxi.Protocols.SDPaxos;

/// <summary>
/// The commands of one owner in one view that have no slot here yet. An owner does not write a command down before it sends
/// it, so after a restart it begins a new run of indexes: the upper bits count the runs, the lower ones from 1 in each.
/// </summary>
internal sealed class CommandLog : Backlog<CAccept>
{
    private const int RunShift = 40;

    /// <summary>The index before the first one of a run.</summary>
    public static long StartOf(long run) => run << RunShift;

    /// <summary>Nobody waits for commands of earlier runs, and a gap in them would never be filled.</summary>
    public void Add(CAccept command)
    {
        DropTo(StartOf(command.Index >> RunShift));
        Put(command.Index, command, command.SizeHint);
    }

    /// <summary>What may be ordered behind that index: the next one, or the first of a later run.</summary>
    public CAccept? After(long turn) =>
        First is { Index: var index } first && (index == turn + 1 || index == StartOf(index >> RunShift) + 1) ? first : null;
}

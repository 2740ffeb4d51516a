using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>Appends to the vote log, which JournalLogs.cs describes, and cuts it. It is empty at the start.</summary>
internal sealed class VoteLog(ReplicaContext context, WPaxosOptions options, AcceptorTable table, IWithTimers role)
{
    /// <summary>A larger vote gains little from sharing a record, and a cut might write it again.</summary>
    private const int MaxVoteBytes = 4 << 10;

    /// <summary>The log is cut at the checkpoint threshold divided by this number.</summary>
    private const int ThresholdShare = 16;

    /// <summary>The log is also cut at this age, so that a deleted value leaves an idle journal.</summary>
    private static readonly TimeSpan s_maxAge = TimeSpan.FromSeconds(4);

    private readonly WireWriter _record = new();
    private long _first;
    private long _next;
    private long _bytes;

    public bool IsFull => _bytes > 0 && _bytes >= options.SnapshotEveryBytes / ThresholdShare;

    /// <summary>A cut may write the whole log again in one commit, so a disk with little room gets no log.</summary>
    public bool Takes(Proposal proposal) => JournalLayout.HasLogs(context.Epoch) && proposal.Size <= MaxVoteBytes
        && context.DiskBudget.Fits(options.SnapshotEveryBytes);

    public void Add(Proposal proposal)
    {
        if (_record.Length == 0)
        {
            JournalLogs.BeginRecord(context.Epoch.Number, _record);
        }

        WPaxosWire.WriteProposal(proposal, _record);
    }

    /// <summary>Returns the record with the votes since the last call; null if there are none.</summary>
    public JournalWrite? TakeRecord()
    {
        if (_record.Length == 0)
        {
            return null;
        }

        if (_bytes == 0)
        {
            role.Timers.StartSingleTimer(CutVoteLog.Instance, CutVoteLog.Instance, s_maxAge);
        }

        var write = JournalLogs.Append(JournalLogs.VoteLogTable, _next++, _record);
        _bytes += _record.Length;
        _record.Clear();
        return write;
    }

    /// <summary>Returns the writes that empty the log. The caller must persist them together.</summary>
    public List<JournalWrite> Cut()
    {
        if (_first == _next)
        {
            return [];
        }

        var writes = table.TakeLogged().ConvertAll(WPaxosJournal.Vote);
        writes.Add(JournalLogs.Cut(JournalLogs.VoteLogTable, _first, _next));
        (_first, _bytes) = (_next, 0);
        return writes;
    }
}

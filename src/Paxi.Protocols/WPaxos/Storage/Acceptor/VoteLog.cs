using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Writes the votes of one round as one journal record, which costs less than a record for each (JournalLogs.cs). The
/// log is empty at the start. A cut empties it again, and moves the votes that are still needed to their own records.
/// </summary>
internal sealed class VoteLog(ReplicaContext context, WPaxosOptions options, AcceptorTable table, IWithTimers role)
{
    /// <summary>A larger vote gains little from sharing a record, and a cut might write it again.</summary>
    private const int MaxVoteBytes = 4 << 10;

    /// <summary>The log is cut at the checkpoint threshold divided by this number.</summary>
    private const int ThresholdDivisor = 16;

    /// <summary>The log is also cut at this age, so that a deleted value leaves an idle journal.</summary>
    private static readonly TimeSpan s_maxAge = TimeSpan.FromSeconds(4);

    private readonly WireWriter _record = new();
    private long _firstRecord;
    private long _nextRecord;
    private long _bytes;

    public bool IsFull => _bytes > 0 && _bytes >= options.SnapshotEveryBytes / ThresholdDivisor;

    /// <summary>A cut may write the whole log again in one commit, so a disk with little room gets no log.</summary>
    public bool Takes(Proposal proposal) =>
        proposal.Size <= MaxVoteBytes && context.DiskBudget.Fits(options.SnapshotEveryBytes);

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

        var write = JournalLogs.Append(JournalLogs.VoteLogTable, _nextRecord++, _record);
        _bytes += _record.Length;
        _record.Clear();
        return write;
    }

    /// <summary>Returns the writes that empty the log. The caller must persist them together.</summary>
    public List<JournalWrite> Cut()
    {
        if (_firstRecord == _nextRecord)
        {
            return [];
        }

        var writes = table.TakeLogged().ConvertAll(WPaxosJournal.Vote);
        writes.Add(JournalLogs.Cut(JournalLogs.VoteLogTable, _firstRecord, _nextRecord));
        (_firstRecord, _bytes) = (_nextRecord, 0);
        return writes;
    }
}

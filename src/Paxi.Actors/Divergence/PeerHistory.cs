using Paxi.Actors.Stamps;

namespace Paxi.Actors.Divergence;

/// <summary>
/// The evidence about one peer's journal and logs that its stamps have provided since this replica started.
/// DivergenceGuard.cs defines stamp, run, lineage, witness and dispute.
/// </summary>
internal sealed class PeerHistory(ulong journal)
{
    /// <summary>A peer that is asked continuously counts as absent after this long without an answer.</summary>
    public static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(3);

    private readonly Dictionary<HashedLog, LogComparison> _logs = [];
    private bool _hasDiffered;

    /// <summary>The ID of the peer's journal; 0 if it is not known.</summary>
    public ulong Journal => journal;

    /// <summary>The lineage in the first accepted stamp of the peer's latest run; null if there is none.</summary>
    public JournalLineage? Lineage { get; set; }

    /// <summary>Whether the peer knows the current run of this replica's journal.</summary>
    public bool HasConfirmed { get; set; }

    /// <summary>Whether the peer knows a state of this replica's journal that this copy lacks.</summary>
    public bool IsWitness { get; set; }

    /// <summary>Whether the peer has reported that its journal lacks a state that this replica knows.</summary>
    public bool IsOldCopy { get; set; }

    /// <summary>Whether the peer has executed different entries in any log.</summary>
    public bool Differs =>
        _hasDiffered && _logs.Any(static log => log.Key.IsCompared && log.Value.DiffersAt is not null);

    /// <summary>The first log with a hash mismatch. It throws if there is none.</summary>
    public HashedLog DifferingLog => _logs.First(static log => log.Value.DiffersAt is not null).Key;

    public bool IsDisputed => IsWitness || IsOldCopy || Differs;

    /// <summary>Whether there is no dispute, and the hashes of every shared log have matched.</summary>
    public bool SharesHistory => Lineage is not null && !IsDisputed
        && _logs.All(static log => !log.Key.IsCompared || log.Value.AgreesAt >= 0);

    /// <summary>Whether the peer's last stamp had <see cref="StampFlags.CannotStore"/>.</summary>
    public bool CannotStore { get; set; }

    public TimeSpan LastHeard { get; private set; } = TimeSpan.MinValue;

    /// <summary>When a stamp last came from the current copy of its journal.</summary>
    public TimeSpan LastCurrent { get; set; } = TimeSpan.MinValue;

    /// <summary>When the first unanswered request for a stamp was sent; null if there is none.</summary>
    public TimeSpan? AskedAt { get; set; }

    public TimeSpan NextStamp { get; set; } = TimeSpan.MinValue;

    /// <summary>The earliest time at which another dropped envelope is answered with a stamp.</summary>
    public TimeSpan NextAnswer { get; set; } = TimeSpan.MinValue;

    public void OnHeard(TimeSpan now) => (LastHeard, AskedAt) = (now, null);

    public bool IsPresent(TimeSpan now) => now <= LastHeard + AnswerTimeout;

    /// <summary>Whether the peer answers and shares this replica's history.</summary>
    public bool ConfirmsHistory(TimeSpan now) => now <= LastCurrent + AnswerTimeout && SharesHistory;

    /// <summary>Whether the position belongs to a run before the peer's latest one.</summary>
    public bool IsEarlierRun(JournalPosition position) => Lineage is { } latest
        && position.Run < latest.Run && latest.Run - position.Run < latest.Runs.Length && !latest.Lacks(position);

    /// <summary>Null if the peer has reported nothing about that log.</summary>
    public LogComparison? Find(HashedLog log) => _logs.GetValueOrDefault(log);

    public void Compare(HashedLog log, StampedHash stamped)
    {
        if (!_logs.TryGetValue(log, out var comparison))
        {
            _logs[log] = comparison = new LogComparison(log.Hash);
        }

        comparison.Reported = stamped.Kind == HashKind.Latest ? stamped.Hash.Slot : comparison.Reported;
        comparison.Compare(stamped.Hash);
        _hasDiffered = _logs.Values.Any(static log => log.DiffersAt is not null);
    }
}

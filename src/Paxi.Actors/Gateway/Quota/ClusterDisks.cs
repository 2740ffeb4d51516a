using System.Globalization;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Says how many more bytes of writes the sender's disk can take. A replica sends it only while that is little, and
/// a leader also while another voter has little.
/// </summary>
internal sealed record DiskNote(ReplicaId From, long RoomBytes) : IWireMessage, IQuotaMessage
{
    /// <summary>From a leader, the voter with the fullest disk that its quorums need, and that disk's room.</summary>
    public (ReplicaId Replica, long RoomBytes)? Limit { get; init; }

    public static void Register(WireRegistry registry) =>
        registry.Register<DiskNote>(RangeWire.FreeTag(registry), KernelRoles.Gateway, Write, Read);

    private static void Write(DiskNote note, WireWriter writer)
    {
        writer.VarInt(note.RoomBytes);
        writer.Bool(note.Limit is not null);
        if (note.Limit is { } limit)
        {
            writer.Replica(limit.Replica);
            writer.VarInt(limit.RoomBytes);
        }
    }

    private static DiskNote Read(ref WireReader reader, ReplicaId from) =>
        new(from, reader.VarInt()) { Limit = reader.Bool() ? (reader.Replica(), reader.VarInt()) : null };
}

/// <summary>
/// Tracks the free space on the voters' disks, so that the gateway can refuse writes before a quorum runs out of it. A
/// full disk limits writes only if a quorum needs its replica. Any other replica stops voting when its disk is full,
/// and catches up later.
/// </summary>
/// <remarks>
/// Every replica stores every key, so with placement rules, all writes are refused if the quorum of any rule lacks
/// space. With fz = 0 (no zone failure is tolerated), every running zone needs a quorum with space. While a zone is
/// down, no replica can then take over the keys of one that has stopped for lack of space. On a disk that is nearly
/// full, or that clients can fill within seconds, some writes are refused while a compaction runs.
/// </remarks>
internal sealed class ClusterDisks
{
    /// <summary>Clients cannot write this much between two notes, so more room is not reported.</summary>
    private const long AmpleBytes = 512 << 20;

    /// <summary>With less room than this, hardly any write fits.</summary>
    private const long MinRoomBytes = 4 << 10;

    /// <summary>A compaction usually returns the room that it has taken within this time.</summary>
    private static readonly TimeSpan s_compactionTime = TimeSpan.FromSeconds(30);

    private readonly ReplicaContext _context;
    private readonly Dictionary<ReplicaId, Report> _reports;

    /// <summary>The report of the fullest disk that a quorum needs; null if those all have ample room.</summary>
    private Report? _limiting;
    private TimeSpan _fullFor;
    private bool _wasSending;

    /// <summary>Null if no leader is known, or if any replica may propose.</summary>
    private ReplicaId? _leader;

    /// <summary>The recent note of the leader, if that is another replica.</summary>
    private Report? _leaderReport;

    public ClusterDisks(ReplicaContext context)
    {
        _context = context;
        _reports = context.KeptFromLastEpoch<Dictionary<ReplicaId, Report>>(nameof(ClusterDisks)) ?? [];
        context.KeepForNextEpoch(nameof(ClusterDisks), _reports);
        _wasSending = HasNote;
        Update(MeasureOwnDisk());
    }

    /// <summary>The replica whose disk sets <see cref="RoomBytes"/>.</summary>
    public ReplicaId? Limiting => _limiting?.Note.From;

    /// <summary>The bytes that may still be written.</summary>
    public long RoomBytes => _limiting is { } report ? RoomOf(report) : long.MaxValue;

    /// <summary>Whether there has been no room for longer than a compaction explains.</summary>
    public bool StaysFull => _fullFor > s_compactionTime;

    /// <summary>Whether this voter's disk has no room, so that writes are refused once a quorum needs it.</summary>
    public bool IsLow => _reports.TryGetValue(_context.Self, out var own) && own.Note.RoomBytes < MinRoomBytes;

    private bool IsLeader => _leader == _context.Self;

    private bool HasNote => IsLeader ? _reports.Count > 0 : _reports.ContainsKey(_context.Self);

    private long WrittenBytes => _context.DiskBudget.Space?.WrittenBytes ?? 0;

    /// <summary>Describes the local disk, also for a custom state machine, whose writes are not limited.</summary>
    public static IEnumerable<KeyValuePair<string, string>> StatusOf(ReplicaContext context)
    {
        if (context.DiskBudget.Space?.NeededFor(context.Usage.SavedBytes) is { } needed)
        {
            yield return new(StatusKeys.DiskNeeded, needed.ToString(CultureInfo.InvariantCulture));
        }
    }

    public void Follow(ReplicaId? leader)
    {
        if (leader != _leader)
        {
            _leader = leader;
            _leaderReport = null;
        }
    }

    public void Update(DiskNote note)
    {
        if (note.RoomBytes < AmpleBytes && _context.Members.Contains(note.From))
        {
            _reports[note.From] = new Report(note, WrittenBytes);
        }
        else
        {
            _reports.Remove(note.From);
        }

        if (note.From == _leader && !IsLeader)
        {
            _leaderReport = new Report(note, WrittenBytes);
        }

        // The leader collects the votes, so the links of a follower do not show which disks are needed.
        _limiting = _leaderReport is null ? FindLimiting() : _leaderReport.Limit;
    }

    /// <summary>Called once in each <see cref="ClusterQuota.Interval"/>. Returns the note to send, if any.</summary>
    public DiskNote? Tick()
    {
        foreach (var (replica, report) in _reports)
        {
            if (++report.Age > UsageReports.Lifetime)
            {
                _reports.Remove(replica);
            }
        }

        if (_leaderReport is not null && ++_leaderReport.Age > UsageReports.Lifetime)
        {
            _leaderReport = null;
        }

        var own = MeasureOwnDisk();
        Update(own);
        _fullFor = RoomBytes < MinRoomBytes ? _fullFor + ClusterQuota.Interval : TimeSpan.Zero;
        if (IsLeader && Limiting is { } limiting)
        {
            own = own with { Limit = (limiting, Math.Max(0, RoomBytes)) };
        }

        // One more note says that the shortage has ended.
        var isDue = HasNote || _wasSending;
        _wasSending = HasNote;
        return isDue ? own : null;
    }

    private bool LosesQuorum(QuorumSystem quorums, List<ReplicaId> available, List<ReplicaId> full)
    {
        if (Loses(quorums.IsPhase2Quorum, available))
        {
            return true;
        }

        if (quorums.IsPhase1Quorum(quorums.SetOf(available)))
        {
            return Loses(quorums.IsPhase1Quorum, available);
        }

        // Without phase 1, nobody can take over from the leader, or from a zone that commits its keys alone.
        return _leader is { } leader
            ? full.Contains(leader) && quorums.IsPhase2Quorum(quorums.SetOf(available))
            : available.GroupBy(static id => id.Zone).Any(zone => Loses(quorums.IsPhase2Quorum, zone));

        bool Loses(Func<VoteSet, bool> isQuorum, IEnumerable<ReplicaId> voters)
        {
            var before = quorums.SetOf(voters);
            return isQuorum(before) && !isQuorum(before.Except(quorums.SetOf(full)));
        }
    }

    /// <summary>Deleting keys frees nothing unless the tables can be rewritten, so writes leave that room.</summary>
    private DiskNote MeasureOwnDisk() => new(_context.Self, _context.DiskBudget.Space is { } space
        ? Math.Clamp(space.RoomForWrites - space.TableBytes - _context.DiskBudget.ReservedBytes, 0, AmpleBytes)
        : AmpleBytes);

    /// <summary>Since its note, a peer has written about as much as this replica, through any gateway.</summary>
    private long RoomOf(Report report) => report.Note.RoomBytes - Math.Max(0, WrittenBytes - report.WrittenBytes);

    /// <summary>Takes the replicas away in the order in which their disks fill, until a quorum is lost.</summary>
    private Report? FindLimiting()
    {
        if (_reports.Count == 0)
        {
            return null;
        }

        var available = _context.Members.Except(_context.Contact.Missing).Union(_reports.Keys).ToList();
        List<ReplicaId> full = [];
        foreach (var report in _reports.Values.OrderBy(RoomOf))
        {
            full.Add(report.Note.From);
            if (_context.KeyQuorums.Groups.Any(group => LosesQuorum(group.Quorums, available, full)))
            {
                return report;
            }
        }

        return null;
    }

    /// <param name="WrittenBytes">What the local journal had written when the note arrived.</param>
    private sealed record Report(DiskNote Note, long WrittenBytes)
    {
        public int Age { get; set; }

        /// <summary>The note's limit, as if the limiting replica had reported it.</summary>
        public Report? Limit =>
            Note.Limit is { } limit ? new Report(new DiskNote(limit.Replica, limit.RoomBytes), WrittenBytes) : null;
    }
}

using System.Globalization;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Roles;
using Paxi.Actors.Wire;
using Paxi.Shared;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Says how many more bytes of writes the sender's disk can take. A replica sends it only while that is little.
/// Releases up to 0.6.0 skip the message.
/// </summary>
internal sealed record DiskNote(ReplicaId From, long RoomBytes) : IWireMessage, IAdmissionMessage
{
    public static void Register(WireRegistry registry) => registry.Register<DiskNote>(
        RangeWire.FreeTag(registry), KernelRoles.Gateway,
        static (note, writer) => writer.VarInt(note.RoomBytes),
        static (ref WireReader reader, ReplicaId from) => new DiskNote(from, reader.VarInt()));
}

/// <summary>
/// What one gateway knows about the voters' disks. A full disk limits writes only if a quorum needs its replica. Any
/// other replica stops voting when its disk is full, and catches up later.
/// </summary>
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

    public ClusterDisks(ReplicaContext context)
    {
        _context = context;
        _reports = context.KeptFromLastEpoch<Dictionary<ReplicaId, Report>>(nameof(ClusterDisks)) ?? [];
        context.KeepForNextEpoch(nameof(ClusterDisks), _reports);
        Update(Measure());
    }

    /// <summary>The replica whose disk sets <see cref="RoomBytes"/>.</summary>
    public ReplicaId? Limiting => _limiting?.Note.From;

    /// <summary>The bytes that may still be written.</summary>
    public long RoomBytes => _limiting is { } report ? RoomOf(report) : long.MaxValue;

    /// <summary>Whether there has been no room for longer than a compaction explains.</summary>
    public bool StaysFull => _fullFor > s_compactionTime;

    private long WrittenBytes => _context.DiskBudget.Space?.WrittenBytes ?? 0;

    /// <summary>Describes the local disk, also for a custom state machine, whose writes are not limited.</summary>
    public static IEnumerable<KeyValuePair<string, string>> StatusOf(ReplicaContext context)
    {
        if (context.DiskBudget.Space?.NeededFor(context.Usage.SavedBytes) is { } needed)
        {
            yield return new(StatusKeys.DiskNeeded, needed.ToString(CultureInfo.InvariantCulture));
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

        _limiting = _reports.Count == 0 ? null : FindLimiting();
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

        var wasReported = _reports.ContainsKey(_context.Self);
        var own = Measure();
        Update(own);
        _fullFor = RoomBytes < MinRoomBytes ? _fullFor + ClusterQuota.Interval : TimeSpan.Zero;
        return wasReported || _reports.ContainsKey(_context.Self) ? own : null;
    }

    private static bool LosesQuorum(QuorumSystem quorums, IEnumerable<ReplicaId> available, List<ReplicaId> full)
    {
        var before = quorums.SetOf(available);
        var after = before.Except(quorums.SetOf(full));
        return quorums.IsPhase1Quorum(before) != quorums.IsPhase1Quorum(after)
            || quorums.IsPhase2Quorum(before) != quorums.IsPhase2Quorum(after);
    }

    /// <summary>Deleting keys frees nothing unless the tables can be rewritten, so writes leave that room.</summary>
    private DiskNote Measure() => new(_context.Self, _context.DiskBudget.Space is { } space
        ? Math.Clamp(space.RoomForWrites - space.TableBytes - _context.DiskBudget.ReservedBytes, 0, AmpleBytes)
        : AmpleBytes);

    /// <summary>Since its note, a peer has written about as much as this replica, through any gateway.</summary>
    private long RoomOf(Report report) => report.Note.RoomBytes - Math.Max(0, WrittenBytes - report.WrittenBytes);

    /// <summary>Takes the replicas away in the order in which their disks fill, until a quorum is lost.</summary>
    private Report? FindLimiting()
    {
        // A replica without a vote does not know which voters are up.
        var reached = _context.Contact.Reached is { Count: > 0 } known ? known : _context.Members;
        var available = reached.Union(_reports.Keys).ToList();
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
    }
}

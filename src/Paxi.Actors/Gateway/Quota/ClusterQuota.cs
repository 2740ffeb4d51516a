using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// What one gateway knows about the quota, the store size at which writes are refused: the operator's newest change,
/// and how full the replicas are. Both spread by <see cref="QuotaNote"/>, outside the log, because some protocols have
/// no log and replicas differ in what they hold.
/// <code>
/// table 0, "store-quota" := version varint, bytes varint
/// </code>
/// </summary>
internal sealed class ClusterQuota
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private const byte KernelTable = 0;

    /// <summary>An unchanged quota is announced again after this many intervals.</summary>
    private const int RepeatIntervals = 8;

    /// <summary>Limits how far one change advances the version, so that there is always a higher one.</summary>
    private const long MaxVersionStep = int.MaxValue;

    private static readonly byte[] Key = "store-quota"u8.ToArray();

    private readonly ReplicaContext _context;
    private readonly IActorRef _gateway;
    private readonly long _defaultBytes;
    private readonly bool _takesPart;
    private readonly UsageReports _reports;

    /// <summary>The receivers of notes: other voters, and forwarding non-voters (bounded by the links).</summary>
    private readonly SortedSet<ReplicaId> _listeners;
    private ChangeQuota _change;
    private long _durableVersion;
    private long _tick;
    private bool _wasHalfFull;

    /// <param name="gateway">Gets <see cref="Persisted"/>.</param>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public ClusterQuota(ReplicaContext context, ProtocolPromises promises, IActorRef gateway, long defaultBytes)
    {
        _reports = new UsageReports(promises.OneLog || promises.StoresEveryKey);
        (_context, _gateway, _defaultBytes) = (context, gateway, defaultBytes);
        _takesPart = context.Epoch.Involves(context.Self);
        _listeners = [.. context.Epoch.Members.Remove(context.Self)];
        _change = Read(context.Store);
        _durableVersion = _change.Version;
        context.Usage.QuotaBytes = QuotaBytes;
        Disks = new ClusterDisks(context);
    }

    public ClusterDisks Disks { get; }

    /// <summary>The replica with the least room among those that take part in the protocol.</summary>
    public ReplicaFill Fullest => _reports.Fullest(CountedFill);

    /// <summary>The largest number of bytes that locks use at any participating replica.</summary>
    public long LockBytes => Math.Max(_takesPart ? _context.Usage.LockBytes : 0, _reports.LockBytes);

    /// <inheritdoc cref="StoreUsage.RoomBelowLimit"/>
    public long RoomBelowLimit => _takesPart ? _context.Usage.RoomBelowLimit : long.MaxValue;

    public IEnumerable<KeyValuePair<string, string>> Status =>
    [
        StatusEntry(StatusKeys.Keys, _context.Usage.Keys),
        StatusEntry(StatusKeys.StoreBytes, _context.Usage.HeldBytes),
        StatusEntry(StatusKeys.QuotaUsed, OwnFill.UsedBytes),
        StatusEntry(StatusKeys.LiveBytes, _context.Usage.LiveBytes),
        StatusEntry(StatusKeys.OldVersionBytes, _context.Usage.OldVersionBytes),
        StatusEntry(StatusKeys.Quota, OwnFill.QuotaBytes),
        StatusEntry(StatusKeys.QuotaDefault, _defaultBytes),
        StatusEntry(StatusKeys.QuotaConfigured, StoreQuota.IsConfigured(_context.Settings) ? _defaultBytes : 0),
        StatusEntry(StatusKeys.QuotaSet, _change.Bytes),
        StatusEntry(StatusKeys.QuotaVersion, _durableVersion),
    ];

    /// <summary>The quota of this replica.</summary>
    public long QuotaBytes => _change.Bytes > 0 ? _change.Bytes : _defaultBytes;

    private ReplicaFill OwnFill => new(_context.Self, _context.Usage.Bytes, QuotaBytes);

    /// <summary>A replica that takes no part in the protocol learns of no deletes, so its data limits nobody.</summary>
    private ReplicaFill CountedFill => _takesPart ? OwnFill : OwnFill with { UsedBytes = 0 };

    /// <summary>Adds a replica that admits writes and therefore needs the notes.</summary>
    public void AddListener(ReplicaId replica)
    {
        if (replica != _context.Self)
        {
            _listeners.Add(replica);
        }
    }

    public QuotaChanged Change(ChangeQuota change)
    {
        if (change is { Version: <= 0 } or { Bytes: < 0 })
        {
            return new("the version and the size must be positive");
        }

        if (change.Version - _change.Version > MaxVersionStep)
        {
            return new($"the version is too high; use one above the current version, which is {_change.Version}");
        }

        var isInEffect = change == _change || Adopt(change);
        return new(isInEffect ? null : "the quota was changed at the same time; check it and retry");
    }

    public void OnNote(QuotaNote note)
    {
        Adopt(note.Change);

        // A sender that has missed a change reports against a quota that no longer applies. One that was removed may
        // not know it yet.
        if (note.Change == _change && _context.Epoch.Involves(note.Fill.Replica))
        {
            _reports.Add(note.Fill);
        }
    }

    public void OnNote(LockUsageNote note)
    {
        if (_context.Epoch.Involves(note.From))
        {
            _reports.Add(note);
        }
    }

    public void OnPersisted(ChangeQuota change) => _durableVersion = Math.Max(_durableVersion, change.Version);

    /// <summary>Called once in each <see cref="Interval"/>.</summary>
    public void Tick()
    {
        _tick++;
        if (_takesPart)
        {
            _reports.Add(OwnFill);
        }

        if (Disks.Tick() is { } disk)
        {
            foreach (var listener in _listeners)
            {
                _context.Links.Send(listener, disk);
            }
        }

        _reports.Tick();

        // A peer with a smaller quota stores the versions of this replica's keys too.
        _context.StoreMonitor?.QuotaShare = VersionBudget.ShareOf(
            Math.Min(QuotaBytes, Fullest.QuotaBytes), OwnFill.UsedBytes - _context.Usage.OldVersionBytes);
        _context.StoreMonitor?.IsNearlyFull = Fullest.IsNearlyFull;
        var isHalfFull = CountedFill.IsHalfFull || _reports.NeedsAll;
        if (isHalfFull || _wasHalfFull || (_change.Version > 0 && _tick % RepeatIntervals == 1))
        {
            SendNotes();
        }

        _wasHalfFull = isHalfFull;
    }

    private static KeyValuePair<string, string> StatusEntry(string name, long value) =>
        new(name, value.ToString(CultureInfo.InvariantCulture));

    private static ChangeQuota Read(IJournalStore store)
    {
        foreach (var (key, value) in store.ReadDurable(KernelTable, Key).Take(1))
        {
            if (key.AsSpan().SequenceEqual(Key))
            {
                var reader = new WireReader(value);
                return new ChangeQuota(reader.VarInt(), reader.VarInt());
            }
        }

        return new ChangeQuota(0, 0);
    }

    /// <summary>Stores a newer change. For equal versions, every replica keeps the larger quota.</summary>
    private bool Adopt(ChangeQuota change)
    {
        if ((change.Version, change.Bytes).CompareTo((_change.Version, _change.Bytes)) <= 0)
        {
            return false;
        }

        _change = change;
        _context.Usage.QuotaBytes = QuotaBytes;
        _reports.Clear();
        var row = new WireWriter(20);
        row.VarInt(change.Version);
        row.VarInt(change.Bytes);
        _context.Journal.Tell(new Persist([JournalWrite.Put(KernelTable, Key, row.WrittenMemory)], change), _gateway);
        SendNotes();
        return true;
    }

    private void SendNotes()
    {
        var note = new QuotaNote(OwnFill, _change);
        var locks = new LockUsageNote(_context.Self, _context.Usage.LockBytes);
        foreach (var listener in _listeners)
        {
            _context.Links.Send(listener, note);
            if (locks.Bytes >= LockReserve.ReportedFromBytes)
            {
                _context.Links.Send(listener, locks);
            }
        }
    }
}

using System.Text;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Refuses writes for which the fullest replica has no room. It runs before the log, so a command's effect never
/// depends on the memory of a replica. Only the gateway that the client contacted decides, and only once for each
/// attempt. A client that has made a single attempt therefore knows that a refused write had no effect. Locks keep
/// working in a full store by using the <see cref="LockReserve"/>. The <see cref="ClusterDisks"/> limit writes in the
/// same way.
/// </summary>
/// <remarks>
/// The limit is approximate. Simultaneous bursts at N gateways can take N times the remaining room, and just after all
/// replicas of wpaxos restart, recent writes do not count yet. A burst that is larger than the remaining room is partly
/// refused, even if it only overwrites keys. Deletes, and reads of absent keys in vpaxos, are never refused, although
/// they can add records in a per-object protocol.
/// </remarks>
internal sealed class QuotaAdmission : AdmissionFilter
{
    /// <summary>The estimated bytes that a new key needs in addition to the command itself.</summary>
    private const int CommandOverheadBytes = 256;

    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private readonly ReplicaContext _context;
    private readonly AdmissionFilter _next;
    private readonly IWithTimers _gateway;
    private readonly ILoggingAdapter _log;
    private readonly WritesInFlight _inFlight;

    /// <summary>The writes admitted from the reserve, counted apart so that others cannot use it up.</summary>
    private readonly WritesInFlight _locksInFlight;

    /// <summary>
    /// True if the protocol writes in two steps (<see cref="CommandStatus.Continue"/>). The first step is never
    /// refused, because a client would mistake a late refusal for one of the second, which may have had an effect.
    /// </summary>
    private readonly bool _refusesOnlyContinued;
    private readonly bool _hasTotalOrder;
    private readonly bool _hasLeader;
    private TimeSpan _nextWarning;
    private bool _isRefusing;
    private (int Cost, TimeSpan At)? _lastRefused;

    /// <param name="context">It must have a <see cref="ReplicaContext.DefaultQuota"/>.</param>
    /// <param name="next">Receives the admitted commands.</param>
    /// <param name="actor">The gateway's actor context.</param>
    public QuotaAdmission(
        ReplicaContext context, IProtocol protocol, AdmissionFilter next, RequestRouter router, IWithTimers gateway,
        IActorContext actor)
        : base(next.Admit, router.RefuseCommands, actor.System.Clock())
    {
        _context = context;
        _next = next;
        _gateway = gateway;
        _log = actor.GetLogger();
        _hasLeader = !protocol.ProposesAnywhere;
        _inFlight = new WritesInFlight(Time);
        _locksInFlight = new WritesInFlight(Time);
        _refusesOnlyContinued = protocol.Promises is { Order: CommandOrder.None, TakesCopies: true };
        _hasTotalOrder = protocol.Promises.OneLog;
        Cluster = new ClusterQuota(context, protocol.Promises, actor.Self, context.DefaultQuota!.Value);
    }

    public ClusterQuota Cluster { get; }

    public override IEnumerable<KeyValuePair<string, string>> Status => Cluster.Status.Concat(LimitStatus());

    public override void Start() =>
        _gateway.Timers.StartPeriodicTimer(QuotaDue.Instance, QuotaDue.Instance, TimeSpan.Zero, ClusterQuota.Interval);

    /// <summary>Handles an <see cref="IQuotaMessage"/>, or the journal's confirmation of a changed quota.</summary>
    public void Receive(object message)
    {
        switch (message)
        {
            case QuotaDue:
                Cluster.Tick();
                break;
            case QuotaNote note:
                Cluster.OnNote(note);
                break;
            case LockUsageNote locks:
                Cluster.OnNote(locks);
                break;
            case DiskNote disk:
                Cluster.Disks.Update(disk);
                break;
            case Persisted { Token: ChangeQuota change }:
                Cluster.OnPersisted(change);
                return;
        }

        _next.FollowQuota(Cluster.QuotaBytes);
    }

    public override void OnLeaderChanged(ReplicaId? leader) => Cluster.Disks.Follow(_hasLeader ? leader : null);

    public override void Admit(IncomingBatch batch)
    {
        if (batch.Hops > 0 && batch.Origin.Client is null)
        {
            Cluster.AddListener(batch.Origin.Gateway);
        }

        if (batch.Hops > 0 || batch.Mode != ReadMode.Log || !_context.Usage.HasStore)
        {
            Pass(batch);
            return;
        }

        _inFlight.Expire();
        var fullest = Cluster.Fullest;
        var room = Math.Min(RoomInMemory(fullest), Cluster.Disks.RoomBytes);
        var fits = CostOf(batch) <= room - _inFlight.Bytes;
        if ((fits ? batch : WithoutExcess(batch, fullest, room)) is { } admitted)
        {
            _inFlight.Add(admitted.Session, CostOf(admitted), admitted.Count);
            Pass(admitted);
        }
    }

    /// <summary>Stops counting the writes that a reply answers as in flight.</summary>
    public void Release(IClientReply reply)
    {
        if (!_isRefusing)
        {
            _inFlight.Release(reply);
            _locksInFlight.Release(reply);
        }
    }

    private static long CostOf(Batch batch) => batch.Payload.Length + ((long)batch.Count * CommandOverheadBytes);

    private long RoomInMemory(ReplicaFill fullest) => Math.Min(fullest.FreeBytes, Cluster.RoomBelowLimit);

    private IEnumerable<KeyValuePair<string, string>> LimitStatus()
    {
        if (Cluster.Disks.IsLow)
        {
            yield return new(StatusKeys.DiskLow, StatusValues.Yes);
        }

        var fullest = Cluster.Fullest;
        int? refused = _lastRefused is var (cost, at) && Time.MonotonicClock - at < WarningInterval ? cost : null;
        if (Cluster.Disks.RoomBytes < refused || Cluster.Disks.StaysFull)
        {
            yield return new(StatusKeys.QuotaFull, $"{Cluster.Disks.Limiting}");
            yield return new(StatusKeys.WritesRefusedBy, StatusValues.Disk);
        }
        else
        {
            if (fullest.IsFull)
            {
                yield return new(StatusKeys.QuotaFull, $"{fullest.Replica}");
            }

            if (refused > RoomInMemory(fullest))
            {
                yield return new(
                    StatusKeys.WritesRefusedBy, refused > Cluster.RoomBelowLimit ? StatusValues.MaximumSize : "quota");
            }
        }
    }

    /// <summary>Answers the writes that do not fit, and returns the other commands; null if there are none.</summary>
    private IncomingBatch? WithoutExcess(IncomingBatch batch, ReplicaFill fullest, long room)
    {
        _locksInFlight.Expire();
        IncomingBatch? admitted = null;
        var pending = _inFlight.Bytes;
        byte[]? plainRefusal = null, storeRefusal = null, lockRefusal = null;
        _isRefusing = true;
        Sort(batch, Classify, part => admitted = part);
        _isRefusing = false;
        return admitted;

        Verdict Classify(ReadOnlyMemory<byte> body)
        {
            var growth = _refusesOnlyContinued && !Continuation.Begins(body.Span)
                ? Growth.None
                : GrowingCommands.Classify(body, _hasTotalOrder);
            if (growth == Growth.None)
            {
                return new(Route.Pass, body);
            }

            var cost = body.Length + CommandOverheadBytes;
            if (pending + cost <= room || (growth != Growth.Data && TryReserve(batch.Session, growth, cost, fullest)))
            {
                pending += cost;
                return new(Route.Pass, body);
            }

            _lastRefused = (cost, Time.MonotonicClock);
            if (growth != Growth.Data)
            {
                return new(Route.Refuse, lockRefusal ??= StoreRefusals.Body(
                    StoreFault.Full, Explain(fullest, pending, ", and the reserve for locks is used up")));
            }

            return new(Route.Refuse, StoreRequest.IsOne(body.Span)
                ? storeRefusal ??= StoreRefusals.Body(StoreFault.Full, Explain(fullest, pending))
                : plainRefusal ??= Encoding.UTF8.GetBytes(Explain(fullest, pending)));
        }
    }

    private bool TryReserve(ulong session, Growth growth, int cost, ReplicaFill fullest)
    {
        if (_locksInFlight.Bytes + cost > LockReserve.RoomFor(growth, fullest, Cluster.LockBytes))
        {
            return false;
        }

        _locksInFlight.Add(session, cost, commands: 1);
        return true;
    }

    private string DescribeUsage()
    {
        // The data of a replica that takes no part in the protocol may be old or missing.
        if (!_context.Epoch.Involves(_context.Self))
        {
            return "";
        }

        var usage = _context.Usage;
        var parts = StoreQuota.DescribeUsage(_context.Self, usage.Bytes, usage.LiveBytes, usage.OldVersionBytes);
        return _context.StoreMonitor is { AllowsWriteLimits: true, VersionBudget.IsExceeded: true }
            ? $"; {parts}; old versions are being dropped where that frees space"
            : $"; {parts}";
    }

    private string Explain(ReplicaFill fullest, long pending, string detail = "")
    {
        var line = DescribeLimit(fullest, pending, detail);
        if (Time.MonotonicClock >= _nextWarning)
        {
            _nextWarning = Time.MonotonicClock + WarningInterval;
            _log.Warning("This replica refuses writes because {0}", line);
        }

        return line;
    }

    private string DescribeLimit(ReplicaFill fullest, long pending, string detail)
    {
        if (Cluster.Disks.RoomBytes < RoomInMemory(fullest))
        {
            return $"{StoreQuota.Refusal}: the disk of replica {Cluster.Disks.Limiting} has no room for more writes, "
                + $"and too few other voters have room{detail}; delete keys, {DiskSpace.Advice}"
                + (_hasTotalOrder ? "; deleted values take space up to the limit `paxi retention --history`" : "");
        }

        if (Cluster.RoomBelowLimit < fullest.FreeBytes)
        {
            return $"{StoreQuota.Refusal}: it has reached its maximum size, which no quota raises{detail}; delete keys";
        }

        return $"{StoreQuota.Refusal}: replica {fullest.Replica} uses {StoreQuota.Format(fullest.UsedBytes)} "
            + $"of its quota of {StoreQuota.Format(fullest.QuotaBytes)}"
            + (pending > 0 ? $", and {StoreQuota.Format(pending)} are being written" : "")
            + $"{detail}{DescribeUsage()}; delete keys, or raise the quota with `paxi quota SIZE`"
            + (_context.Usage.ReclaimingWaitsFor is { } wait ? $"; reclaiming deleted keys waits for {wait}" : "");
    }
}

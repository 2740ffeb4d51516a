using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Applies the faults of a plan to a cluster at their times, until it is told to heal. Faults may overlap: a replica
/// that two crashes hold down restarts when the later one ends, and likewise for a link that two partitions cut.
/// </summary>
internal sealed partial class FaultInjector
{
    /// <summary>A fault waits for its <see cref="Moment"/> this long, or for its duration if that is longer.</summary>
    private static readonly TimeSpan MomentTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A protocol that has elected no leader by this time is treated as leaderless.</summary>
    private static readonly TimeSpan s_firstElection = TimeSpan.FromSeconds(2);

    private readonly SimulatedCluster _cluster;
    private readonly TimeSpan _createdAt;
    private readonly Conditions _conditions;
    private readonly List<Trigger> _triggers = [];
    private readonly SortedDictionary<ReplicaId, MachineFaults> _machineFaults = [];
    private readonly Dictionary<SimulatedLink, LinkFaults> _linkFaults = [];
    private readonly Dictionary<int, int> _pauses = [];
    private readonly SeededRandom _random;
    private readonly SeededRandom _membersRandom;
    private readonly RemovedReplicas _removed;

    /// <param name="cluster">A cluster that has been started.</param>
    /// <param name="conditions">The steady state that is restored when a fault ends.</param>
    public FaultInjector(SimulatedCluster cluster, Conditions conditions)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        _cluster = cluster;
        _createdAt = cluster.World.Now;
        _conditions = conditions;
        _random = cluster.World.Random.Fork("leaders");
        _membersRandom = cluster.World.Random.Fork("members");
        foreach (var node in cluster.Nodes)
        {
            _machineFaults.Add(node.Id, new MachineFaults());
        }

        _removed = new RemovedReplicas(cluster, this);
        cluster.Stepped += OnProtocolStep;
    }

    /// <summary>Whether <see cref="HealAll"/> has been called.</summary>
    internal bool IsHealed { get; private set; }

    /// <summary>How many faults began, by family.</summary>
    public SortedDictionary<string, long> Begun { get; } = new(StringComparer.Ordinal);

    /// <summary>How many faults were triggered by the protocol step that they waited for.</summary>
    public long MomentsMet { get; private set; }

    /// <summary>Called when a fault of the plan begins.</summary>
    internal Action<FaultEvent>? Began { get; set; }

    /// <summary>Replicas that have exited after their removal, and stay down.</summary>
    internal ImmutableArray<ReplicaId> Exited => [.. _cluster.Started.Where(_removed.HasExited)];

    internal RecordCorruptor Corruptor => field ??= new RecordCorruptor(_cluster);

    internal DiskCopies Copies => field ??= new DiskCopies(_cluster, this);

    private TransferInjector Transfers => field ??= new TransferInjector(_cluster, this);

    private SimulatedWorld World => _cluster.World;

    /// <summary>Sets the timers of all faults; their times count from now.</summary>
    public void Schedule(IEnumerable<FaultEvent> events)
    {
        foreach (var fault in events)
        {
            Corruptor.NeedsAllCopies |= fault is MembersEvent
                && _cluster.Replicas.Length < FaultPlanGenerator.MinReplicasToLeave;
            World.ScheduleOnce(fault.At, () => BeginUnlessHealed(fault));
        }
    }

    /// <summary>Starts a fault now, regardless of its start time. It ends after its duration.</summary>
    public void Begin(FaultEvent fault)
    {
        switch (fault)
        {
            case CrashEvent { After: Moment.Held } crash:
                BeginAtMoment(crash, crash.Target, crash.After, replica => CrashWhileProposing(replica, crash));
                break;
            case CrashEvent crash:
                BeginAtMoment(crash, crash.Target, crash.After, replica =>
                    Crash(replica, crash.For, crash.TearsLastWrite));
                break;
            case PowerCutEvent cut:
                PowerCut(cut);
                break;
            case RestartsEvent restarts:
                RestartInTurn(restarts);
                break;
            case PauseEvent pause:
                BeginAtMoment(pause, pause.Target, pause.After, replica =>
                    Pause(replica, pause.For, static node => node.Pause()));
                break;
            case SuspendEvent suspension:
                BeginAtMoment(suspension, suspension.Target, suspension.After, replica =>
                    Suspend(replica, suspension.For));
                break;
            case PartitionEvent partition:
                CountAndCutLinks(partition, partition.Side, partition.Others, partition.Direction);
                break;
            case LeaderPartitionEvent partition when AnyLeader() is { } leader:
                var others = _cluster.Started.Where(
                    replica => replica != leader && !partition.Companions.Contains(replica));
                CountAndCutLinks(
                    partition, [leader, .. partition.Companions.Where(replica => replica != leader)], [.. others],
                    partition.Direction);
                break;
            case RivalEvent rival when AnyLeader() is { } leader:
                InjectRivals(rival, leader);
                break;
            case GapsEvent gaps when AnyLeader() is { } leader:
                Count(gaps);
                _ = new GapMaker(gaps, _cluster, this, leader);
                break;
            case FlakyEvent flaky when Resolve(flaky.Target) is { } replica:
                MakeLinksLossy(flaky, replica);
                break;
            case ClogEvent clog when Resolve(clog.From) is { } from && Resolve(clog.To) is { } to && from != to:
                Count(clog);
                _cluster.Network.Link(from, to).Clog(clog.For);
                break;
            case SlowDiskEvent slow when Resolve(slow.Target) is { } replica:
                SlowDown(slow, replica);
                break;
            case DiskFailureEvent failure when Resolve(failure.Target) is { } replica:
                FailDisk(failure, replica);
                break;
            case LostDiskEvent loss when Resolve(loss.Target) is { } replica:
                LoseDisk(loss, replica);
                break;
            case CorruptionEvent corruption:
                Corrupt(corruption);
                break;
            case DiskCopyEvent copy:
                Copies.Begin(copy, Resolve(copy.Target) ?? _cluster.Replicas[0], () => Count(copy));
                break;
            case TransferEvent transfers:
                TransferRepeatedly(transfers);
                break;
            case PlacementEvent change:
                Count(change);
                RequestPlacement(change.Placement, World.Now + change.For);
                break;
            case MembersEvent change:
                ChangeMembers(change);
                break;
            case ClockEvent clock when Resolve(clock.Target) is { } replica:
                DisturbClock(clock, replica);
                break;
        }
    }

    /// <summary>
    /// Ends all faults permanently. Links are restored, fast and lossless, disks work, and clocks stop drifting but
    /// keep their steps. Paused replicas resume, and replicas that are down, stopping or failed restart.
    /// </summary>
    public void HealAll()
    {
        IsHealed = true;
        _triggers.Clear();
        _cluster.Network.Options = _conditions.Healed.Network(_cluster.Network.Options.Serializes);
        _cluster.Network.Heal();
        foreach (var node in _cluster.Nodes)
        {
            node.Disk.IsFailing = false;
            node.Disk.Options = node.Disk.Options with { WriteDelay = _conditions.Healed.DiskDelay };
            node.Clock.SetDrift(World.NowTicks, 0);
            if (node.IsUp)
            {
                node.Resume();
            }

            if (!_removed.HasExited(node.Id)
                && (RejoinAfterDiskLoss(node.Id) || !node.IsUp || node.Disk.HasFault || Transfers.IsStopping(node)))
            {
                node.Restart();
            }
        }
    }

    /// <summary>Starts a permanent fault, after <see cref="HealAll"/>.</summary>
    /// <returns>The affected replicas, which need not serve requests.</returns>
    internal ImmutableArray<ReplicaId> Begin(LastingFault fault)
    {
        fault = fault.MeetsLeader && AnyLeader() is { } leader ? fault.Against(leader) : fault;
        var victims = fault.Victims(_cluster.Epochs.InForce);
        if (victims.IsEmpty)
        {
            return victims;
        }

        Begun[FaultPlan.LastingFaults] = 1;
        _cluster.Coverage[$"to the end: {fault.Kind.ToString().ToLowerInvariant()}"]++;
        switch (fault.Kind)
        {
            case LastingKind.Down:
                foreach (var victim in victims)
                {
                    _cluster.Node(victim).Crash();
                }

                break;
            case LastingKind.Disk:
                foreach (var victim in victims)
                {
                    _cluster.Node(victim).Disk.IsFailing = true;
                }

                break;
            case LastingKind.Link:
                _cluster.Network.Link(victims[0], victims[1]).IsCut = true;
                break;
            default:
                foreach (var other in _cluster.Started.Where(other => other != victims[0]))
                {
                    var (from, to) = fault.Kind == LastingKind.Deaf ? (other, victims[0]) : (victims[0], other);
                    _cluster.Network.Link(from, to).IsCut = true;
                }

                break;
        }

        return victims;
    }

    private void BeginUnlessHealed(FaultEvent fault)
    {
        if (!IsHealed)
        {
            Begin(fault);
        }
    }

    private void Count(FaultEvent fault)
    {
        Begun[fault.Kind] = Begun.GetValueOrDefault(fault.Kind) + 1;
        Began?.Invoke(fault);
    }

    private ReplicaId? Resolve(FaultTarget target) => target.Replica ?? AnyLeader();

    /// <summary>
    /// Returns the leader, or that of a random object if each object has its own. In a leaderless protocol, returns a
    /// random voter.
    /// </summary>
    private ReplicaId? AnyLeader() => _cluster.LedLogs.Count > 0 ? _cluster.LeaderOf(AnyLog())
        : IsLeaderless ? _cluster.Epochs.Newest.Voters[_random.Next(_cluster.Epochs.Newest.Voters.Length)] : null;

    private bool IsLeaderless => _cluster.LedLogs.Count == 0 && World.Now - _createdAt > s_firstElection;

    private string AnyLog() =>
        _cluster.LedLogs.Count == 1 ? _cluster.LedLogs[0] : _cluster.LedLogs[_random.Next(_cluster.LedLogs.Count)];

    internal void After(TimeSpan span, Action end) => World.ScheduleOnce(span, () =>
    {
        if (!IsHealed)
        {
            end();
        }
    });

    /// <summary>
    /// Begins the fault when its target next reaches the given step of the protocol, or never if that takes too long.
    /// </summary>
    private void BeginAtMoment(FaultEvent fault, FaultTarget target, Moment moment, Action<ReplicaId> begin)
    {
        var timeout = fault.For > MomentTimeout ? fault.For : MomentTimeout;
        if (moment >= Moment.Held)
        {
            // Only a transaction's coordinator reports these steps, so it counts as the leader.
            _triggers.Add(new Trigger(replica => replica == (target.Replica ?? replica), moment, replica =>
            {
                _cluster.Coverage[$"{fault.Kind} when {moment.ToString().ToLowerInvariant()}"]++;
                Begin(replica);
            }, World.Now + timeout));
        }
        else if (moment != Moment.AtOnce)
        {
            // Target the leader of one random log at that step. If no log has a leader yet, target the latest one.
            var log = target.Replica is null && _cluster.LedLogs.Count > 0 ? AnyLog() : null;
            _triggers.Add(new Trigger(
                replica => (target.Replica ?? (log is null ? _cluster.Leader : _cluster.LeaderOf(log))) is { } victim
                    ? victim == replica
                    : IsLeaderless,
                moment, Begin, World.Now + timeout));
        }
        else if (Resolve(target) is { } replica)
        {
            Begin(replica);
        }

        void Begin(ReplicaId replica)
        {
            Count(fault);
            begin(replica);
        }
    }

    private void OnProtocolStep(Moment moment, ReplicaId replica)
    {
        for (var index = 0; index < _triggers.Count; index++)
        {
            var trigger = _triggers[index];
            if (trigger.Until < World.Now)
            {
                _triggers.RemoveAt(index--);
            }
            else if (trigger.Moment == moment && trigger.Meets(replica))
            {
                _triggers.RemoveAt(index);
                MomentsMet++;
                trigger.Begin(replica);
                return;
            }
        }
    }

    private sealed record Trigger(Func<ReplicaId, bool> Meets, Moment Moment, Action<ReplicaId> Begin, TimeSpan Until);
}

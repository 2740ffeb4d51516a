using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.CustomStateMachines;

/// <summary>
/// Detects replicas whose custom state machines have diverged. It sends the version and the state hashes to the voters,
/// and <see cref="MachineVerdict"/> decides what a mismatch means. MachineMessages.cs describes the protocol. It also
/// carries the learners' messages about refused commands (RefusalMessages.cs).
/// </summary>
internal sealed class MachineActor : UntypedActor, IWithTimers
{
    private const string PossibleCauses = MachineMonitor.PossibleCauses;

    /// <summary>The health probes of this time share one roll call, which limits the heartbeats.</summary>
    private static readonly TimeSpan RollCallDelay = TimeSpan.FromMilliseconds(10);

    private static readonly TimeSpan MaxHeartbeatInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The time for a majority to withdraw its hashes. It does so if it has refused a command that this replica has
    /// executed, and then copies this replica's state.
    /// </summary>
    private static readonly TimeSpan WithdrawalTime = TimeSpan.FromSeconds(3);

    private static readonly Meter Meter = new("Paxi");

    private static readonly Counter<long> Comparisons =
        Meter.CreateCounter<long>("paxi.machine.comparisons", "{hash}",
            "State hashes that were compared with those of a peer");

    private static readonly Counter<long> Differences =
        Meter.CreateCounter<long>("paxi.machine.differences", "{difference}",
            "Logs or objects in which a peer was found to have a different state");

    private readonly ReplicaContext _context;
    private readonly MachineMonitor _monitor;
    private readonly ImmutableArray<ReplicaId> _peers;
    private readonly RoleCounter _comparisons;
    private readonly RoleCounter _differences;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Since when a majority has had another hash; null if none has.</summary>
    private TimeSpan? _outvotedSince;
    private TimeSpan _rollCallEnd = TimeSpan.MinValue;

    public MachineActor(ReplicaContext context)
    {
        (_context, _monitor, _peers) = (context, context.MachineMonitor!, context.Epoch.Members.Remove(context.Self));
        _comparisons = new RoleCounter(Comparisons, context.Self);
        _differences = new RoleCounter(Differences, context.Self);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>At most the compare interval, because hashes that are computed but never sent are wasted.</summary>
    private TimeSpan HeartbeatInterval =>
        _monitor.CompareInterval > TimeSpan.Zero && _monitor.CompareInterval < MaxHeartbeatInterval
            ? _monitor.CompareInterval : MaxHeartbeatInterval;

    public static Props Props(ReplicaContext context) => Akka.Actor.Props.Create(() => new MachineActor(context));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RolesStarted:
                Timers.StartPeriodicTimer(HeartbeatDue.Instance, HeartbeatDue.Instance, HeartbeatInterval);
                SendHeartbeat(_peers, asks: true);
                break;
            case HeartbeatDue:
                // A non-voter gets no heartbeats unless it asks for them.
                SendHeartbeat(_peers, asks: _peers.Length == _context.Epoch.Members.Length);
                ApplyVerdict();
                break;
            case MachineHeartbeat heartbeat:
                OnHeartbeat(heartbeat);
                break;
            case RollCall:
                OnRollCall();
                break;
            case RollCallDue:
                SendHeartbeat(_peers, asks: true);
                break;
            case ToPeer outgoing:
                _context.Links.Send(outgoing.To, outgoing.Message);
                break;
            case IRefusalMessage incoming:
                _monitor.Repairs.GetValueOrDefault(incoming.Log)?.Learner.Tell(incoming, Self);
                break;
            case StateHasher.Hashing step:
                Sender.Tell(step, Self);
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void SendHeartbeat(ImmutableArray<ReplicaId> peers, bool asks)
    {
        var heartbeat = new MachineHeartbeat(
            _context.Self, _monitor.Start, _monitor.Version, _monitor.InUse, asks, _monitor.Hashes.Latest());
        foreach (var peer in peers)
        {
            _context.Links.Send(peer, heartbeat);
        }
    }

    private void OnRollCall()
    {
        _rollCallEnd = _monitor.Now + RollCall.Duration;
        if (!Timers.IsTimerActive(RollCallDue.Instance))
        {
            Timers.StartSingleTimer(RollCallDue.Instance, RollCallDue.Instance, RollCallDelay);
        }
    }

    private void OnHeartbeat(MachineHeartbeat heartbeat)
    {
        if (heartbeat.Asks)
        {
            SendHeartbeat([heartbeat.From], asks: false);
        }

        _monitor.Hear(heartbeat);
        if (!_peers.Contains(heartbeat.From))
        {
            return;
        }

        if (_monitor.Now < _rollCallEnd)
        {
            _context.Role(KernelRoles.Gateway).Tell(RollCallAnswered.Instance, Self);
        }

        _monitor.Use($"what replica {heartbeat.From} has executed", heartbeat.InUse);

        // Another version may serialize the same state differently.
        var (compared, found) = _monitor.Hashes.Compare(
            heartbeat.From, heartbeat.Start, heartbeat.Version == _monitor.Version ? heartbeat.Hashes : []);
        _comparisons.Add(compared);
        _differences.Add(found.Count);
        foreach (var point in found)
        {
            _log.Error("Replicas {0} and {1} differ in {2} after executing the same commands. {3}",
                _context.Self, heartbeat.From, point, PossibleCauses);
            _context.Observer.Differs(_context.Self, heartbeat.From, point.ToString());
        }

        ApplyVerdict();
    }

    private void ApplyVerdict()
    {
        var verdict = new MachineVerdict(
            _context.Self, _context.Epoch.Members, _monitor.Hashes.Mismatches(_peers), _monitor.IsPresent);
        _monitor.NoteDispute(verdict.OpenDispute() is { } dispute
            ? $"may have diverged: the state machine differs from that of {dispute.Peer} in {dispute.Theirs.Point}, "
                + $"and no majority confirms this replica. {PossibleCauses} Start the other voters, or correct the "
                + "state machine"
            : null);
        if (verdict.OpposingMajority() is not var (point, voters))
        {
            _outvotedSince = null;
            return;
        }

        _outvotedSince ??= _monitor.Now;
        if (_monitor.ComparesRefusals && _monitor.Now - _outvotedSince < WithdrawalTime)
        {
            return;
        }

        if (!point.IsObject && _monitor.Repairs.TryGetValue(point.Name, out var repairs))
        {
            repairs.Learner.Tell(new Outvoted(voters), Self);
            return;
        }

        Context.Parent.Tell(new JournalRefused(
            $"Replica {_context.Self} has diverged from a majority of the voters ({string.Join(", ", voters)}): "
            + $"the state machine differs from theirs in {point}. {PossibleCauses} It stays stopped. Correct the state "
            + "machine and raise its version, move the data directory aside, and replace the replica."));
    }

    private RoleStatus Status()
    {
        var differing = _monitor.Hashes.Differing(_peers);
        return new RoleStatus(KernelRoles.Machine,
        [
            new("version", Format(_monitor.Version)),
            new("version_in_use", Format(_monitor.InUse)),
            .. _peers.Select(peer => KeyValuePair.Create($"version.{peer}", Format(_monitor.VersionOf(peer)))),
            new("hashing", _monitor.CompareInterval == TimeSpan.Zero ? "off" : _monitor.Hashes.Obstacle ?? "on"),
            new("compared", _comparisons.ToString()),
            new(StatusKeys.Differs, differing.Count == 0 ? StatusValues.None
                : string.Join(", ", differing.Select(static one => $"{one.Peer} in {one.Point}"))),
            new(StatusKeys.RejectedCommand,
                _monitor.Repairs.Values.Select(static log => log.Problem).Max(StringComparer.Ordinal)
                ?? StatusValues.No),
            new("repairs", Format(_monitor.Repairs.Values.Sum(static log => log.Count))),
            new(StatusKeys.Outvoted, Format(_monitor.Repairs.Values.Sum(static log => log.Outvotes))),
        ]);

        static string Format(int? version) => version?.ToString(CultureInfo.InvariantCulture) ?? "unknown";
    }

    private sealed record RollCallDue : INoSerializationVerificationNeeded
    {
        public static readonly RollCallDue Instance = new();
    }

    private sealed record HeartbeatDue : INoSerializationVerificationNeeded
    {
        public static readonly HeartbeatDue Instance = new();
    }
}

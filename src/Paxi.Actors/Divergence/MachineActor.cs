using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.OwnMachines;

/// <summary>
/// Tells the voters the version of the user's state machine and the hashes of its state, and says when theirs differ.
/// MachineMessages.cs has the protocol. It also carries what learners tell each other of refusals (RefusalMessages.cs).
/// </summary>
internal sealed class MachineActor : UntypedActor, IWithTimers
{
    /// <summary>Names in its status: the peers that differ, and whether those are a majority of the voters.</summary>
    public const string Differs = "differs";

    /// <inheritdoc cref="Differs"/>
    public const string Outvoted = "outvoted";

    /// <summary>Name in its status: whether it gives no answers because it refused what others executed.</summary>
    public const string Astray = "astray";

    private static readonly TimeSpan LongestBeatInterval = TimeSpan.FromSeconds(1);
    private static readonly Meter Meter = new("Paxi");

    private static readonly Counter<long> Comparisons =
        Meter.CreateCounter<long>("paxi.machine.comparisons", "{hash}",
            "Hashes of the state that were compared with those of a peer");

    private static readonly Counter<long> Differences =
        Meter.CreateCounter<long>("paxi.machine.differences", "{difference}",
            "Logs or objects in which a peer was found to hold another state");

    private readonly ReplicaContext _context;
    private readonly MachineWatch _watch;
    private readonly ImmutableArray<ReplicaId> _peers;
    private readonly RoleCounter _comparisons;
    private readonly RoleCounter _differences;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    public MachineActor(ReplicaContext context)
    {
        (_context, _watch, _peers) = (context, context.Watch!, context.Epoch.Members.Remove(context.Self));
        _comparisons = new RoleCounter(Comparisons, context.Self);
        _differences = new RoleCounter(Differences, context.Self);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Hashes that are made more often than they are told would be made for nothing.</summary>
    private TimeSpan BeatInterval =>
        _watch.CompareInterval > TimeSpan.Zero && _watch.CompareInterval < LongestBeatInterval
            ? _watch.CompareInterval : LongestBeatInterval;

    public static Props Props(ReplicaContext context) => Akka.Actor.Props.Create(() => new MachineActor(context));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RolesStarted:
                Timers.StartPeriodicTimer(BeatDue.Instance, BeatDue.Instance, BeatInterval);
                Beat(_peers, asks: true);
                break;
            case BeatDue:
                // Nobody sends to a replica without a vote by itself.
                Beat(_peers, asks: _peers.Length == _context.Epoch.Members.Length);
                break;
            case MachineBeat beat:
                OnBeat(beat);
                break;
            case ToPeer outgoing:
                _context.Links.Send(outgoing.To, outgoing.Message);
                break;
            case IRefusalMessage incoming:
                _watch.Repairs.GetValueOrDefault(incoming.Log)?.Learner.Tell(incoming, Self);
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

    private void Beat(ImmutableArray<ReplicaId> peers, bool asks)
    {
        var beat = new MachineBeat(_context.Self, _watch.Start, _watch.Version, _watch.InUse, asks, _watch.Hashes.Latest());
        foreach (var peer in peers)
        {
            _context.Links.Send(peer, beat);
        }
    }

    private void OnBeat(MachineBeat beat)
    {
        if (beat.Asks)
        {
            Beat([beat.From], asks: false);
        }

        _watch.Hear(beat);
        if (!_peers.Contains(beat.From))
        {
            return;
        }

        _watch.Use($"what replica {beat.From} has executed", beat.InUse);

        // Another version may write the same state in another form.
        var (compared, found) = _watch.Hashes.Compare(beat.From, beat.Start, beat.Version == _watch.Version ? beat.Hashes : []);
        _comparisons.Add(compared);
        _differences.Add(found.Count);
        foreach (var point in found)
        {
            _log.Error("replicas {0} and {1} differ in {2}, after the same commands: the state machine depends on more than those, "
                + "was changed without a new version, or writes equal states as different bytes", _context.Self, beat.From, point);
            _context.Observer.Differs(_context.Self, beat.From, point.ToString());
        }
    }

    private RoleStatus Status()
    {
        var differing = _watch.Hashes.Differing(_peers);
        return new RoleStatus(KernelRoles.Machine,
        [
            new("version", Show(_watch.Version)),
            new("version_in_use", Show(_watch.InUse)),
            .. _peers.Select(peer => KeyValuePair.Create($"version.{peer}", Show(_watch.VersionOf(peer)))),
            new("hashing", _watch.CompareInterval == TimeSpan.Zero ? "off" : _watch.Hashes.Obstacle ?? "on"),
            new("compared", _comparisons.ToString()),
            new(Differs, differing.Count == 0 ? "none"
                : string.Join(", ", differing.Select(static one => $"{one.Peer} in {one.Point}"))),
            new(Outvoted, 2 * differing.Count > _context.Epoch.Members.Length ? "yes" : "no"),
            new(Astray, _watch.Repairs.Values.Select(static log => log.Trouble).Max(StringComparer.Ordinal) ?? "no"),
            new("repairs", Show(_watch.Repairs.Values.Sum(static log => log.Count))),
        ]);

        static string Show(int? version) => version?.ToString(CultureInfo.InvariantCulture) ?? "unknown";
    }

    private sealed record BeatDue : INoSerializationVerificationNeeded
    {
        public static readonly BeatDue Instance = new();
    }
}

using System.Globalization;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Discovery;
using Paxi.Actors.Replicas;
using Paxi.Actors.Telemetry;

namespace Paxi.Node.Live;

/// <summary>
/// Reports this replica's state to any node whose live page is open, and does nothing unless it is asked. Messages are
/// plain strings, which a node without this actor silently drops.
/// <code>
/// survey    report            → reporter
/// reporter  ID JSON           → survey      bypasses injected faults, so a partitioned replica is still shown
/// reporter  probe ID NUMBER   → reporter    through the links, with their faults
/// reporter  echo ID NUMBER    → reporter    the same
/// page      faults            → reporter
/// reporter  allowed | refused → page        needed because a node drops a fault that it refuses, without a reply
/// </code>
/// </summary>
/// <param name="takesFaults">Whether the replica takes faults from a sender.</param>
internal sealed class ReporterActor(
    ReplicaHandle replica, Func<ClusterInfo> roster, ReplicaPaths paths, Func<IActorRef, bool> takesFaults)
    : UntypedActor, IWithTimers
{
    public const string Name = "reporter";

    public const string Question = "report";
    public const string FaultsQuestion = "faults";
    public const string Allowed = "allowed";
    public const string Refused = "refused";

    private const int MaxQuestionLength = 64;

    /// <summary>How long a report is cached.</summary>
    private static readonly TimeSpan ReportAge = TimeSpan.FromMilliseconds(500);

    /// <summary>After this time the status request is repeated, because a role that stops may lose it.</summary>
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(1.5);

    /// <summary>Probes wait until all replicas have built their reports, so that this work is not measured.</summary>
    private static readonly TimeSpan ProbeDelay = TimeSpan.FromMilliseconds(400);

    private readonly ReplicaId _self = roster().From;
    private readonly Probes _probes = new(roster().From);
    private readonly HashSet<IActorRef> _askers = [];
    private (string Text, TimeSpan At)? _report;
    private ReplicaStatus? _status;
    private TimeSpan _askedAt;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Clock().HighResMonotonicClock;

    public static Props Props(
        ReplicaHandle replica, Func<ClusterInfo> roster, ReplicaPaths paths, Func<IActorRef, bool> takesFaults) =>
        Akka.Actor.Props.Create(() => new ReporterActor(replica, roster, paths, takesFaults));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Question:
                Ask();
                break;
            case FaultsQuestion:
                Sender.Tell(takesFaults(Sender) ? Allowed : Refused);
                break;
            case ReplicaStatus status when status.Id == _self:
                _status = status;
                replica.Links.Tell(TrafficQuery.Instance);
                break;
            case TrafficReport traffic when _status is not null:
                Answer(_status, traffic);
                break;
            case ProbesDue due:
                _probes.Turn(due.Links, Now).ForEach(probe => Send(probe.Peer, "probe", probe.Number));
                break;
            case string { Length: <= MaxQuestionLength } text:
                Hear(text);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Ask()
    {
        if (_report is var (text, at) && Now - at < ReportAge)
        {
            Sender.Tell(text);
            return;
        }

        if (_askers.Count == 0 || Now - _askedAt > StatusTimeout)
        {
            _askedAt = Now;
            replica.Replica.Tell(StatusRequest.Instance);
        }

        if (_askers.Count < ClusterInfo.MaxReplicas)
        {
            _askers.Add(Sender);
        }
    }

    private void Answer(ReplicaStatus status, TrafficReport traffic)
    {
        if (Now - _report?.At > SurveyActor.Pause)
        {
            _probes.Forget();
        }

        var known = roster();
        traffic = traffic with { Links = traffic.Links.RemoveAll(link => known.Find(link.Peer) is null) };
        var text = $"{_self} {Report.Of(status, traffic, _probes, Now)}";
        _report = (text, Now);
        foreach (var asker in _askers)
        {
            asker.Tell(text);
        }

        _askers.Clear();
        Timers.StartSingleTimer(nameof(ProbesDue), new ProbesDue(traffic.Links), ProbeDelay);
    }

    private void Hear(string text)
    {
        if (text.Split(' ') is not [var word, var from, var digits] || !ReplicaId.TryParse(from, out var peer)
            || !long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            Unhandled(text);
        }
        else if (word == "probe")
        {
            Send(peer, "echo", number);
        }
        else if (word == "echo" && _probes.Answered(peer, number, Now) is { } next)
        {
            Send(peer, "probe", next);
        }
    }

    private void Send(ReplicaId peer, string word, long number)
    {
        if (roster().Find(peer) is { } place)
        {
            var text = string.Create(CultureInfo.InvariantCulture, $"{word} {_self} {number}");
            replica.Links.Tell(new LinkProbe(peer, paths.Of(place, Name), text));
        }
    }

    private sealed record ProbesDue(IReadOnlyList<LinkTraffic> Links) : INoSerializationVerificationNeeded;
}

using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;
using Paxi.Client.Members;
using Paxi.Remoting.Discovery;

namespace Paxi.Node.Hosting;

/// <summary>
/// Chooses when a node that is outside Akka.Cluster restarts its actor system. Its replica still serves, so it polls
/// the voters until <see cref="RestartRule"/> allows the restart. Addresses spread only through Akka.Cluster, so the
/// wait has a limit if this node lacks the address of a running node, or a voter that is not ready lacks its address.
/// </summary>
/// <remarks>
/// A node announces its restart and then polls once more, so of two nodes at least one sees the other's announcement.
/// If the quorums cannot spare both, the one with the higher ID withdraws.
/// </remarks>
internal sealed class RestartActor : ReceiveActor, IWithTimers
{
    /// <summary>Its name under <c>/user</c>.</summary>
    public const string Name = "restart";

    /// <summary>Answered with the name of an <see cref="Answer"/>.</summary>
    private const string Question = "restarting";

    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(2);

    private readonly ActorSystem _system = Context.System;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly RestartRule _rule;
    private readonly Func<Epoch> _epoch;
    private readonly AkkaTransport _transport;
    private readonly TimeSpan _addressTimeout;
    private readonly Action _restart;

    /// <summary>The replicas that this one has links to, because they were voters or in its Akka.Cluster.</summary>
    private readonly HashSet<ReplicaId> _known = [];
    private Phase _phase;
    private bool _hasWarned;

    /// <summary>When an address was first and last found to be missing; null if that has not happened.</summary>
    private (TimeSpan First, TimeSpan Last)? _missingAddress;

    /// <param name="addressTimeout">How long an address may be missing before the node restarts anyway.</param>
    /// <param name="restart">Called once, when the node is to restart.</param>
    public RestartActor(
        RestartRule rule, Func<Epoch> epoch, AkkaTransport transport, TimeSpan addressTimeout, Action restart)
    {
        (_rule, _epoch, _transport, _addressTimeout, _restart) = (rule, epoch, transport, addressTimeout, restart);
        Receive<Outside>(_ => OnOutside());
        Receive<PollDue>(_ => Poll());
        Receive<Polled>(polled => Decide(polled.Reports));
        Receive<MembershipView>(view => _known.UnionWith(view.Members.Select(static member => member.Id)));
        Receive<NodeSeen>(seen => NoteAddress(isMissing: !IsKnown(seen.Address.ToString())));
        Receive<string>(static text => text == Question, _ => Sender.Tell(AnswerTo(Sender.Path.Address).ToString()));
    }

    private enum Phase
    {
        Inside,
        Waiting,
        Announced,
    }

    /// <summary>The names are sent between nodes, and must not change.</summary>
    private enum Answer
    {
        Staying,
        Restarting,

        /// <summary>It stays, but knows no replica at the address of the node that asks.</summary>
        UnknownAddress,
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(
        RestartRule rule, Func<Epoch> epoch, AkkaTransport transport, TimeSpan addressTimeout, Action restart) =>
        Akka.Actor.Props.Create(() => new RestartActor(rule, epoch, transport, addressTimeout, restart));

    private static async Task<T?> OrNullAsync<T>(Task<T?> answer)
        where T : class
    {
        await ((Task)answer).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return answer.IsCompletedSuccessfully ? await answer : null;
    }

    private Answer AnswerTo(Address node) => _phase == Phase.Announced ? Answer.Restarting
        : node.HasLocalScope || IsKnown(node.ToString()) ? Answer.Staying
        : Answer.UnknownAddress;

    private bool IsKnown(string address) =>
        _known.Union(_epoch().Members).Any(id => _transport.Find(id)?.ToString() == address);

    private void OnOutside()
    {
        if (_phase != Phase.Inside)
        {
            return;
        }

        // Otherwise a starting node could join the obsolete cluster through this one.
        var cluster = Cluster.Get(_system);
        if (!cluster.IsTerminated)
        {
            cluster.Down(cluster.SelfAddress);
        }

        _phase = Phase.Waiting;
        Poll();
    }

    private void Poll()
    {
        _known.UnionWith(_epoch().Members);
        Task.WhenAll(_known.Select(AskAsync))
            .PipeTo(Self, success: static reports => new Polled(reports), failure: static _ => new Polled([]));
    }

    private void Decide(Report[] reports)
    {
        var peers = Array.FindAll(reports, report => report.Id != _rule.Self);
        NoteAddress(isMissing: peers.Any(ShowsMissingAddress));
        var isOverdue = _missingAddress?.Last - _missingAddress?.First >= _addressTimeout;

        // A voter that lacks this node's address forms no quorum with it, but may form one with others.
        var statuses = reports.Where(report => report.Answer != Answer.UnknownAddress || !IsUnready(report))
            .Select(static report => report.Status).OfType<ReplicaStatus>().ToList();
        var restarting = peers.Where(static peer => peer.Answer == Answer.Restarting).Select(static peer => peer.Id);
        if (_phase == Phase.Announced && (isOverdue || _rule.Allows(_epoch(), statuses, restarting)))
        {
            _restart();
            return;
        }

        var earlier = restarting.Where(peer => peer.CompareTo(_rule.Self) < 0);
        _phase = isOverdue || _rule.Allows(_epoch(), statuses, earlier) ? Phase.Announced : Phase.Waiting;
        if (!_hasWarned && !isOverdue && !_rule.Allows(_epoch(), statuses, restarting))
        {
            _hasWarned = true;
            _log.Warning("postponing the restart that rejoins Akka.Cluster, because a quorum needs this replica");
        }

        Timers.StartSingleTimer(nameof(PollDue), new PollDue(), s_interval);
    }

    private bool ShowsMissingAddress(Report peer) =>
        peer.Picture?.HeardAddresses.All(IsKnown) == false
        || (peer.Successor is { } other && _transport.Find(other) != _transport.Find(peer.Id))
        || (peer.Answer is Answer.UnknownAddress && IsUnready(peer));

    private bool IsUnready(Report report) => report.Status is { } status && !_rule.IsReady(status);

    private void NoteAddress(bool isMissing)
    {
        if (isMissing && _phase != Phase.Inside)
        {
            var now = _system.Scheduler.MonotonicClock;
            _missingAddress = (_missingAddress is var (first, last) && now - last < _addressTimeout ? first : now, now);
        }
    }

    private async Task<Report> AskAsync(ReplicaId id)
    {
        if (_transport.Find(id) is not { } address)
        {
            return new Report(id, null, null, null);
        }

        var (answer, picture) = (TextAsync(Name, Question), TextAsync(ReturnActor.Name, ReturnActor.Question));
        var status = await OrNullAsync(StatusAsync());
        if (status is not null && status.Id != id)
        {
            return new Report(id, null, null, null) { Successor = status.Id };
        }

        Answer? known = Enum.TryParse<Answer>(await answer, out var parsed) ? parsed
            : status is null || await OrNullAsync(DescribeAsync()) is not { } described ? null
            : described.Replicas.Any(IsSelf) ? Answer.Staying
            : Answer.UnknownAddress;
        return new Report(id, status, known, ClusterPicture.Parse(await picture ?? ""));

        bool IsSelf(ReplicaAddress listed) => listed.Id == _rule.Self && listed.Remote == _transport.Find(_rule.Self);

        // An embedded replica, or one of a release up to 0.4.0, lacks this actor but lists the addresses that it knows.
        async Task<ClusterInfo?> DescribeAsync() =>
            await RosterLookup.FindAsync(_system, address, s_askTimeout, default) is { } roster
                ? await RosterLookup.DescribeAsync(roster, s_askTimeout, default)
                : null;

        Task<string?> TextAsync(string actor, string question) =>
            OrNullAsync(_system.ActorSelection($"{address}/user/{actor}").Ask<string?>(question, s_askTimeout));

        async Task<ReplicaStatus?> StatusAsync() =>
            await RosterLookup.FindReplicaAsync(_system, address, s_askTimeout) is { } replica
                ? await replica.Ask<ReplicaStatus>(StatusRequest.Instance, s_askTimeout)
                : null;
    }

    /// <summary>Only a new actor system can join the voters' Akka.Cluster again.</summary>
    public sealed record Outside : INoSerializationVerificationNeeded;

    /// <summary>A node runs at this address. This reveals a new node even if no voter is in an Akka.Cluster.</summary>
    public sealed record NodeSeen(Address Address) : INoSerializationVerificationNeeded;

    private sealed record PollDue : INoSerializationVerificationNeeded;

    private sealed record Polled(Report[] Reports) : INoSerializationVerificationNeeded;

    /// <param name="Answer">Null if it is silent.</param>
    private sealed record Report(ReplicaId Id, ReplicaStatus? Status, Answer? Answer, ClusterPicture? Picture)
    {
        /// <summary>Another replica that has answered at its address, or null.</summary>
        public ReplicaId? Successor { get; init; }
    }
}

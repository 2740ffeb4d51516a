using System.Globalization;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.Scheduling;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.PaxosGroups;

/// <summary>
/// The parent of a replica's Paxos groups (see GroupMessages.cs). It starts them, routes the messages of peers to them,
/// and splits client requests by group. It also tracks their leaders, and answers status and owner queries.
/// </summary>
internal sealed class GroupsActor : UntypedActor
{
    private readonly ReplicaContext _context;
    private readonly PaxosGroupsOptions _options;
    private readonly GroupMap _map;
    private readonly GroupSplitter _splitter;
    private readonly Group[] _groups;
    private readonly RoleCounter _refused;
    private readonly List<IActorRef> _statusAskers = [];
    private readonly GroupHandovers _handovers = new();
    private long _executed;
    private int _statusMissing;

    public GroupsActor(ReplicaContext context, PaxosGroupsOptions options)
    {
        (_context, _options) = (context, options);
        _map = new GroupMap(context.Members, options.Groups, options.GroupSize);

        // This state machine executes nothing. It only lists the objects of each command.
        _splitter = new GroupSplitter(context, (IObjectStateMachine)context.OwnStateMachine, _map, (group, request) => _groups![group].Actor.Tell(request, Self));
        _groups = new Group[_map.Count];
        _refused = new RoleCounter(PaxosMetrics.Refused, context.Self);
    }

    /// <summary>The roles of Multi-Paxos that a group has, in the order of their start.</summary>
    internal static IReadOnlyList<string> RolesOfGroup { get; } =
        [KernelRoles.Detector, PaxosRoles.Leader, PaxosRoles.Acceptor, PaxosRoles.Learner, PaxosRoles.Reader];

    /// <summary>The strategy of actors between the replica and a role: the replica handles all failures.</summary>
    internal static SupervisorStrategy Escalates { get; } = new OneForOneStrategy(static _ => Directive.Escalate);

    public static Props Props(ReplicaContext context, PaxosGroupsOptions options) =>
        Akka.Actor.Props.Create(() => new GroupsActor(context, options));

    protected override SupervisorStrategy SupervisorStrategy() => Escalates;

    protected override void PreStart()
    {
        var options = _options.OfOne(_map.Count);
        for (var number = 0; number < _groups.Length; number++)
        {
            var plan = new GroupPlan((byte)number, GroupMap.LogOf(number), _map.ReplicasOf(number), _map.QuorumsOf(number));
            _context.Observer.Placed(_context.Self, plan.Log, plan.Quorums);
            var props = GroupActor.Props(_context, options, plan).WithDispatcher(Dispatchers.Roles);
            _groups[number] = new Group(Context.ActorOf(props, number.ToString(CultureInfo.InvariantCulture)));
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Grouped grouped:
                Deliver(grouped);
                break;
            case Propose propose:
                _splitter.Split(propose.Batch);
                break;
            case ReadRequests requests:
                _splitter.Split(requests.Batch, requests.Mode);
                break;
            case GroupLed led when led.Group < _groups.Length:
                _groups[led.Group].Actor.Tell(led, Self);
                break;
            case GroupLeader news:
                (_groups[news.Group].Leader, _groups[news.Group].Ballot) = (news.Leader, news.Ballot);
                break;
            case GroupStarted started:
                (_groups[started.Group].Links, _groups[started.Group].Learner) = (started.Links, started.Context.Role(PaxosRoles.Learner));
                break;
            case KeysQuery keys:
                keys.NeedsPeers = Enumerable.Range(0, _map.Count)
                    .Any(number => !_map.ReplicasOf(number).Contains(_context.Self));
                Array.ForEach(_groups, one => keys.AlsoAsk(one.Actor));
                keys.PassOn(Sender);
                break;
            case OwnerQuery query:
                var group = _groups[_map.GroupOf(query.Object)];
                Sender.Tell(new OwnerAnswer(group.Leader, group.Ballot));
                break;
            case RolesStarted:
                foreach (var one in _groups)
                {
                    one.Actor.Tell(RolesStarted.Instance, Self);
                }

                break;
            case HandOver:
                _handovers.Begin(Context, _groups.Select(static one => one.Actor));
                break;
            case HandedOver:
                _handovers.OnHandedOver(Context);
                break;
            case GroupedHandover note:
                Deliver(note.Grouped);
                break;
            case StatusQuery:
                AskStatus();
                break;
            case RoleStatus status:
                OnStatus(status);
                break;
            case GroupLed:
                _refused.Add();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Deliver(Grouped grouped)
    {
        if (grouped.Group >= _groups.Length || _groups[grouped.Group].Links is not { } links || !links.TryDeliver(grouped.Message))
        {
            _refused.Add();
        }
    }

    // The status aggregates all groups. Each group's learner reports its progress.

    private void AskStatus()
    {
        _statusAskers.Add(Sender);
        if (_statusMissing > 0)
        {
            return;
        }

        _executed = 0;
        foreach (var group in _groups)
        {
            if (group.Learner is { } learner)
            {
                _statusMissing++;
                learner.Tell(StatusQuery.Instance, Self);
            }
        }

        AnswerStatus();
    }

    private void OnStatus(RoleStatus status)
    {
        _statusMissing--;
        foreach (var (name, value) in status.Values)
        {
            if (name == StatusKeys.Executed)
            {
                _executed += long.Parse(value, CultureInfo.InvariantCulture);
            }
        }

        AnswerStatus();
    }

    private void AnswerStatus()
    {
        if (_statusMissing > 0)
        {
            return;
        }

        var status = new RoleStatus(PaxosGroupsRoles.Groups,
        [
            new("groups", _groups.Length.ToString(CultureInfo.InvariantCulture)),
            new(StatusKeys.Leaders,
                string.Join(' ', _groups.Select(static group => group.Leader?.ToString() ?? StatusValues.None))),
            new(StatusKeys.Leads, string.Join(
                ' ', Enumerable.Range(0, _groups.Length).Where(number => _groups[number].Leader == _context.Self))),
            new(StatusKeys.Ballots, string.Join(' ', _groups.Select(static group => group.Ballot.ToString()))),

            // If a replica has only some groups, its sum is not comparable with those of other replicas.
            new(_groups.All(static group => group.Learner is not null) ? StatusKeys.Executed : "executed_here",
                _executed.ToString(CultureInfo.InvariantCulture)),
            new("split", _splitter.Parted.ToString(CultureInfo.InvariantCulture)),
            new("refused_commands", _splitter.Refused.ToString()),
            new("refused", _refused.ToString()),
        ]);
        foreach (var asker in _statusAskers)
        {
            asker.Tell(status, Self);
        }

        _statusAskers.Clear();
    }

    private sealed class Group(IActorRef actor)
    {
        public IActorRef Actor { get; } = actor;

        /// <summary>Null until the group's roles have started, and on a replica outside the group.</summary>
        public GroupLinks? Links { get; set; }

        public IActorRef? Learner { get; set; }

        public ReplicaId? Leader { get; set; }

        public Ballot Ballot { get; set; }
    }
}

using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Scheduling;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.PaxosGroups;

/// <summary>
/// Runs one Multi-Paxos group on one replica (see GroupMessages.cs). It starts the group's roles, and acts as their
/// gateway and journal. It passes a request to the local leader, has the gateway forward it to a remote one, or holds
/// it for a limited time if no leader is known. A replica outside the group has no roles, and forwards everything.
/// </summary>
internal sealed class GroupActor : UntypedActor, IWithTimers
{
    /// <summary>A replica outside the group forgets a silent leader after this many election timeouts.</summary>
    private const int TimeoutsUntilForgotten = 3;

    private readonly ReplicaContext _outer;
    private readonly PaxosOptions _options;
    private readonly byte _number;
    private readonly ImmutableArray<ReplicaId> _replicas;
    private readonly ReplicaId[] _nonMembers;
    private readonly bool _isMember;
    private readonly TimeSpan _extraDelay;
    private readonly GroupLinks _links;
    private readonly ReplicaContext _groupContext;
    private readonly HeldRequests<(Batch Batch, ReadMode Mode)> _held;
    private int _nextReplica;
    private ReplicaId? _leader;
    private Ballot _ballot;

    public GroupActor(ReplicaContext outer, PaxosOptions options, GroupPlan plan)
    {
        (_outer, _options, _number, _replicas, _extraDelay) = (outer, options, plan.Number, plan.Replicas, plan.ExtraElectionDelay);
        _isMember = _replicas.Contains(outer.Self);
        _held = new HeldRequests<(Batch, ReadMode)>(this, Context.System.Clock());
        _nonMembers = [.. outer.Members.Where(member => !_replicas.Contains(member))];
        _links = new GroupLinks(_number, outer.Self, _replicas, outer.Links);
        var log = plan.Log;
        _groupContext = outer.WithOwnRoles() with
        {
            Quorums = plan.Quorums,
            Links = _links,
            Store = new GroupStore(_number, outer.Store),
            Journal = Self,
            LogName = log,
            StateMachine = () => outer.StateMachineOf(log),
            Random = name => outer.Random($"{log} {name}"),
            Observer = new GroupObserver(log, outer.Observer),
        };
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(ReplicaContext outer, PaxosOptions options, GroupPlan plan) =>
        Akka.Actor.Props.Create(() => new GroupActor(outer, options, plan));

    /// <summary>Escalates a failure, so that all roles of the replica stop together.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => GroupsActor.Escalates;

    protected override void PreStart()
    {
        if (!_isMember)
        {
            return;
        }

        _groupContext.Add(KernelRoles.Gateway, Self);
        var detector = _options.Detector with { Place = _replicas.IndexOf(_outer.Self), ExtraElectionDelay = _extraDelay };
        Start(KernelRoles.Detector, DetectorActor.Props(_groupContext, detector));
        Start(PaxosRoles.Leader, LeaderActor.Props(_groupContext, _options));
        Start(PaxosRoles.Acceptor, AcceptorActor.Props(_groupContext, _options));
        Start(PaxosRoles.Learner, LogLearnerActor.Props(_groupContext, _options.Log));
        Start(PaxosRoles.Reader, ReaderActor.Props(_groupContext, _options));
        _links.Attach(_groupContext);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Persist persist:
                // The sender is kept, so that the journal replies directly to the role.
                _outer.Journal.Tell(new Persist(GroupStore.Of(_number, persist.Writes), persist.Token), Sender);
                break;
            case Executed executed:
                _outer.Role(KernelRoles.Gateway).Tell(executed, Self);
                break;
            case GroupRequest request:
                Serve(request.Batch, request.Mode);
                break;
            case ProposalRefused { Reason: RefusalReason.NoLeader } refused:
                Serve(refused.Batch, ReadMode.Log);
                break;
            case ReadsRefused { Reason: RefusalReason.NoLeader } refused:
                Serve(refused.Batch, ReadMode.Leader);
                break;
            case ProposalRefused or ReadsRefused:
                _outer.Role(KernelRoles.Gateway).Tell(message, Self);
                break;
            case LeaderChanged changed:
                Follow(changed.Leader, changed.Ballot);
                break;
            case GroupLed led:
                OnLed(led);
                break;
            case KeysQuery keys when _isMember:
                _groupContext.Role(PaxosRoles.Learner).Forward(keys);
                break;
            case KeysQuery keys:
                keys.Needs(_groupContext.Quorums);
                keys.PassOn(Sender);
                break;
            case HandOver when _isMember:
                _groupContext.Role(PaxosRoles.Leader).Forward(message);
                break;
            case HandOver:
                Sender.Tell(HandedOver.Instance, Self);
                break;
            case RolesStarted:
                StartRoles();
                break;
            case ShowDue when _leader == _outer.Self:
                AnnounceLeader();
                break;
            case LeaderSilent:
                Follow(null, _ballot);
                break;
            case HeldDue:
                RefuseExpired();
                break;
            case ShowDue:
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Start(string name, Props props) =>
        _groupContext.Add(name, Context.ActorOf(props.WithDispatcher(Dispatchers.Roles), name));

    private void StartRoles()
    {
        if (!_isMember)
        {
            return;
        }

        Context.Parent.Tell(new GroupStarted(_number, _links, _groupContext), Self);
        foreach (var name in GroupsActor.RolesOfGroup)
        {
            _groupContext.Role(name).Tell(RolesStarted.Instance, Self);
        }

        if (_nonMembers.Length > 0)
        {
            Timers.StartPeriodicTimer(ShowDue.Instance, ShowDue.Instance, _options.ElectionTimeout);
        }
    }

    // Tracking the leader.

    private void Follow(ReplicaId? leader, Ballot ballot)
    {
        var hasChanged = leader != _leader || ballot != _ballot;
        (_leader, _ballot) = (leader, ballot);
        if (hasChanged)
        {
            Context.Parent.Tell(new GroupLeader(_number, leader, ballot), Self);
        }

        if (leader is null)
        {
            return;
        }

        if (leader == _outer.Self && hasChanged)
        {
            AnnounceLeader();
        }

        foreach (var (batch, mode) in _held.TakeAll())
        {
            Serve(batch, mode);
        }
    }

    private void AnnounceLeader()
    {
        foreach (var nonMember in _nonMembers)
        {
            _outer.Links.Send(nonMember, new GroupLed(_outer.Self, _number, _ballot));
        }
    }

    private void OnLed(GroupLed led)
    {
        if (_isMember || !_replicas.Contains(led.From) || led.Ballot.Owner != led.From || led.Ballot < _ballot)
        {
            return;
        }

        Follow(led.From, led.Ballot);
        Timers.StartSingleTimer(LeaderSilent.Instance, LeaderSilent.Instance, TimeoutsUntilForgotten * _options.ElectionTimeout);
    }

    // Requests.

    private void Serve(Batch batch, ReadMode mode)
    {
        if (_isMember && (mode is ReadMode.Any or ReadMode.Quorum || _leader == _outer.Self))
        {
            if (mode == ReadMode.Log)
            {
                _groupContext.Role(PaxosRoles.Leader).Tell(new Propose(batch), Self);
            }
            else
            {
                _groupContext.Role(PaxosRoles.Reader).Tell(new ReadRequests(mode, batch), Self);
            }
        }
        else if (_leader is { } leader)
        {
            Refuse(batch, mode, RefusalReason.NoLeader, leader);
        }
        else if (!_isMember)
        {
            Refuse(batch, mode, RefusalReason.NoLeader, _replicas[_nextReplica++ % _replicas.Length]);
        }
        else if (!_held.TryHold((batch, mode), batch))
        {
            Refuse(batch, mode, RefusalReason.Overloaded, null);
        }
    }

    /// <summary>Returns a batch to the gateway, which forwards it to the given leader, or refuses it.</summary>
    private void Refuse(Batch batch, ReadMode mode, RefusalReason reason, ReplicaId? leader) =>
        _outer.Role(KernelRoles.Gateway).Tell(mode == ReadMode.Log ? new ProposalRefused(batch, reason, leader) : new ReadsRefused(batch, reason, leader), Self);

    /// <summary>Refuses them as overloaded, because after <c>NoLeader</c> the gateway would hold them again.</summary>
    private void RefuseExpired()
    {
        foreach (var (batch, mode) in _held.TakeExpired())
        {
            Refuse(batch, mode, RefusalReason.Overloaded, null);
        }
    }

    /// <summary>The timer at which a leader announces itself to the replicas outside the group.</summary>
    private sealed record ShowDue : INoSerializationVerificationNeeded
    {
        public static readonly ShowDue Instance = new();
    }

    private sealed record LeaderSilent : INoSerializationVerificationNeeded
    {
        public static readonly LeaderSilent Instance = new();
    }
}

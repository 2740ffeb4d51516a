using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.Scheduling;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;
using Paxi.Protocols.Paxos;
using Paxi.Protocols.PaxosGroups;

namespace Paxi.Protocols.Zones;

/// <summary>
/// The owners role of <c>vpaxos</c> and <c>wankeeper</c>, in which each zone is a Paxos group, and the "wide" group of
/// all replicas moves objects between zones. It starts a replica's groups, acts as their gateway, routes commands, and
/// sends "steps", the log commands that move objects. ZoneMessages.cs describes the design.
/// </summary>
internal sealed class ZoneOwnersActor : RoleActor
{
    public const string Role = "owners";

    /// <summary>Followers send steps after this many election timeouts: the leader may lack the wide log.</summary>
    private const int TimeoutsUntilFollowersHelp = 4;

    /// <summary>Watches wait this many election timeouts for a group that has no working leader.</summary>
    private const int TimeoutsUntilWatchesBegin = 10;

    private readonly ReplicaContext _context;
    private readonly ZoneOptions _options;
    private readonly List<ZoneGroup> _byNumber = [];
    private readonly SortedDictionary<int, ZoneGroup> _groups = [];
    private readonly Views _views;
    private readonly Router _router;
    private readonly PendingSteps _pendingSteps;
    private readonly RoleCounter _refused;
    private readonly Recent<ObjectKey, bool> _reportedTooLarge = new();
    private readonly GroupHandovers _handovers = new();

    /// <summary>Tells the gateway when it may serve watches. Null if the replica does not have to catch up.</summary>
    private readonly ObjectChanges? _watches;

    /// <summary>How many of the replica's two groups have not caught up yet.</summary>
    private int _groupsBehind = 2;
    private TimeSpan _wakesAt = TimeSpan.MaxValue;

    public ZoneOwnersActor(ReplicaContext context, ZoneOptions options)
    {
        (_context, _options) = (context, options);
        _views = new Views(context.Self.Zone, options.Rules);
        _router = new Router(context, options, _views, _groups, PlanNextStep);
        _pendingSteps = new PendingSteps(2 * options.Paxos.RetransmitInterval);
        _refused = new RoleCounter(PaxosMetrics.Refused, context.Self);
        if (options.Rules.HasCopies)
        {
            // The groups report the changes of their own stores, so this one stays empty.
            var watches = new ObjectChanges(context, new KeyValueStore());
            watches.HasCaughtUp &= context.IsNextEpoch;
            _watches = watches.HasCaughtUp ? null : watches;
        }
    }

    private ZoneGroup LocalGroup => _groups[_context.Self.Zone];

    private IActorRef Gateway => _context.Role(KernelRoles.Gateway);

    public static Props Props(ReplicaContext context, ZoneOptions options) =>
        Akka.Actor.Props.Create(() => new ZoneOwnersActor(context, options));

    protected override SupervisorStrategy SupervisorStrategy() => GroupsActor.Escalates;

    protected override void PreStart()
    {
        var (self, retention) = (Self, _options.ResultRetention);
        Timers.StartPeriodicTimer(
            ExpiryTick.Instance, ExpiryTick.Instance, retention, ResultExpiry.IntervalOf(retention));
        foreach (var (zone, plan) in _options.Groups(_context))
        {
            var context = _context.WithOwnRoles() with
            {
                ReplicatedState = (machine, limits) => CreateState(zone, machine, limits, self),
            };
            context.Add(KernelRoles.Gateway, self);
            _context.Observer.Placed(_context.Self, plan.Log, plan.Quorums);
            var props = GroupActor.Props(context, _options.Paxos, plan).WithDispatcher(Dispatchers.Roles);
            _byNumber.Add(_groups[zone] = new ZoneGroup(_context, zone, Context.ActorOf(props, plan.Log.Replace(' ', '-'))));
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Grouped grouped when grouped.Group < _byNumber.Count && _byNumber[grouped.Group].Links?.TryDeliver(grouped.Message) == true:
                return;
            case Executed:
                Gateway.Tell(message, Self);
                return;
            case Propose propose:
                _router.Route(propose.Batch, ReadMode.Log, propose.Asked, propose.Hops, Now);
                break;
            case ReadRequests reads:
                _router.Route(reads.Batch, reads.Mode, _context.Self, 0, Now);
                break;
            case NotServed back:
                _router.Route(back.Batch, ReadMode.Log, asked: null, 0, Now);
                break;
            case RowsChanged changed:
                _views.Take(changed, Now);
                OnRows(changed.Rows.Select(static row => row.Object));
                break;
            case RowsRestored restored:
                _views.Take(restored);
                OnRows(restored.Rows.Keys);
                break;
            case Steps steps when IsValid(steps):
                _groups[steps.Group].Propose(steps);
                break;
            case Copied copied:
                _pendingSteps.Take(copied, Now);
                Send(copied.Filled);
                break;
            case Wake:
                _wakesAt = TimeSpan.MaxValue;
                _router.Resume(_router.Waiting.TakeUntil(Now), Now);
                break;
            default:
                OnControlMessage(message);
                break;
        }

        SendWhatIsDue();
    }

    private void OnControlMessage(object message)
    {
        switch (message)
        {
            case ProposalRefused { Batch: Request request, Reason: RefusalReason.NoLeader, Leader: { } leader }:
                Gateway.Tell(new PassOn(leader, request.Asked, request.Hops, request), Self);
                break;
            case ProposalRefused { Batch: Request request } refused:
                Gateway.Tell(refused with { Batch = request.Block, Leader = null }, Self);
                break;
            case ProposalRefused { Batch: StepBatch { Steps: var steps }, Reason: RefusalReason.NoLeader, Leader: { } leader }
                when steps.Hops < GatewayActor.MaxHops:
                _context.Links.Send(leader, steps with { Hops = (byte)(steps.Hops + 1) });
                break;
            case ProposalRefused or ReadsRefused:
                // The sender retries.
                break;
            case GroupLed led when led.Group < _byNumber.Count:
                _byNumber[led.Group].Actor.Tell(led, Self);
                break;
            case GroupLeader news:
                OnLeader(_byNumber[news.Group], news);
                break;
            case TooLarge large:
                OnTooLarge(large);
                break;
            case ExpiryTick:
                _groups[ZoneRules.Wide].Read(new ExpiryQuery());
                LocalGroup.Read(new ExpiryQuery());
                break;
            case ExpiryDue due:
                _groups[due.Group].Propose([Step.Expire], isDetour: false);
                break;
            case ResultsExpired expired:
                _context.Observer.ResultsExpired(_context.Self, expired.Bytes);
                break;
            case GroupStarted started:
                OnStarted(started);
                break;
            case GroupCaughtUp:
                _watches!.HasCaughtUp = --_groupsBehind == 0;
                break;
            case RolesStarted:
                _byNumber.ForEach(group => group.Actor.Tell(message, Self));
                break;
            case KeysQuery keys:
                _byNumber.ForEach(group => keys.AlsoAsk(group.Actor));
                keys.PassOn(Sender);
                break;
            case OwnerQuery query:
                Sender.Tell(OwnerOf(_views[query.Object].Wide));
                break;
            case HandOver:
                _handovers.Begin(Context, _byNumber.Select(static group => group.Actor));
                break;
            case HandedOver:
                _handovers.OnHandedOver(Context);
                break;
            case GroupedHandover note:
                OnReceive(note.Grouped);
                break;
            case Grouped or GroupLed or Steps:
                _refused.Add();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnStarted(GroupStarted started)
    {
        _byNumber[started.Group].Links = started.Links;
        if (_watches is not null)
        {
            var props = CatchUpActor.Props(started, TimeoutsUntilWatchesBegin * _options.Paxos.ElectionTimeout);
            Context.ActorOf(props.WithDispatcher(Dispatchers.Roles), $"catch-up-{started.Group}");
        }
    }

    private GroupState CreateState(int zone, IStateMachine machine, SessionLimits limits, IActorRef owners)
    {
        var objects = (IObjectStateMachine)machine;
        var states = _context.ObjectStates(objects, limits);
        var table = new GroupTable(
            zone, _options.Rules, states, owners.Tell, _options.ResultRetention, static () => Now)
        {
            Decided = (key, state, group) => states.ReportDecided(key, state, FirstMemberOf(group), Now),
            Changes = _options.Rules.HasCopies ? new ObjectChanges(_context, machine) : null,
        };
        _context.CountTowardsQuota(() => table.OverheadBytes);
        return new GroupState(table, objects, limits, owners.Tell);
    }

    /// <summary>The replica that expires the keys of a group. It need not lead, so this needs no election.</summary>
    private ReplicaId FirstMemberOf(int group)
    {
        foreach (var member in _context.Members)
        {
            if (member.Zone == group)
            {
                return member;
            }
        }

        return _context.Members[0];
    }

    private bool IsValid(Steps steps) =>
        _groups.ContainsKey(steps.Group) && steps.Commands.Count > 0 && steps.Commands.All(step => _groups.ContainsKey(step.Zone));

    /// <summary>Resumes commands before it plans steps, so that an object serves them before it moves again.</summary>
    private void OnRows(IEnumerable<ObjectKey> objects)
    {
        if (_router.Waiting.Count > 0)
        {
            _router.Resume([.. objects.SelectMany(_router.Waiting.Take)], Now);
        }

        foreach (var key in objects)
        {
            PlanNextStep(key);
        }
    }

    private void OnLeader(ZoneGroup group, GroupLeader news)
    {
        var wasLedHere = group.IsLedHere;
        (group.Leader, group.Ballot) = (news.Leader, news.Ballot);
        if (wasLedHere)
        {
            _router.Resume(_router.Waiting.TakeUntil(TimeSpan.MaxValue), Now);
        }

        if (news.Leader is not null && LocalGroup.IsLedHere)
        {
            _pendingSteps.RetryNow(group == LocalGroup ? null : group.Zone, Now);
        }
    }

    private void OnTooLarge(TooLarge large)
    {
        _pendingSteps.Take(large);
        if (!_reportedTooLarge.TryGet(large.Object, out _))
        {
            _reportedTooLarge.Put(large.Object, true);
            Context.GetLogger().Error(
                "Object {0} has {1} bytes and cannot move to another group; the limit is {2} bytes.",
                large.Object.ToString().ReplaceLineEndings(" "), large.Bytes, ObjectStates.MaxObjectBytes);
        }
    }

    private void PlanNextStep(ObjectKey key)
    {
        var view = _views[key];
        if (_router.Waiting.NeededIn(key) is { } group && _options.Rules.Fetch(view, group) is { } fetch)
        {
            _pendingSteps.Set(key, fetch, Now);
            return;
        }

        var wait = LocalGroup.IsLedHere ? TimeSpan.Zero : TimeoutsUntilFollowersHelp * _options.Paxos.ElectionTimeout;
        _pendingSteps.Set(key, _options.Rules.NextStep(view), Now + wait);
    }

    private void SendWhatIsDue()
    {
        var now = Now;
        if (_pendingSteps.Next <= now || _router.HandOvers.Count > 0)
        {
            Send([.. _pendingSteps.TakeDue(now), .. _router.HandOvers]);
            _router.HandOvers.Clear();
        }

        WakeAt(_pendingSteps.Next, now);
        WakeAt(_router.Waiting.First?.Until, now);
    }

    private void Send(IReadOnlyList<PendingStep> pendingSteps)
    {
        foreach (var alike in pendingSteps.GroupBy(static pendingStep => (pendingStep.Group, pendingStep.IsCopy, pendingStep.IsDetour)))
        {
            if (alike.Key.IsCopy)
            {
                LocalGroup.Read(new CopyQuery([.. alike]));
            }
            else
            {
                _groups[alike.Key.Group].Propose(alike.Select(static pendingStep => pendingStep.Step), alike.Key.IsDetour);
            }
        }
    }

    /// <summary>Schedules a wakeup. The extra millisecond batches the work that becomes due together.</summary>
    private void WakeAt(TimeSpan? time, TimeSpan now)
    {
        if (time < _wakesAt)
        {
            _wakesAt = time.Value;
            Timers.StartSingleTimer(Wake.Instance, Wake.Instance, (time > now ? _wakesAt - now : TimeSpan.Zero) + TimeSpan.FromMilliseconds(1));
        }
    }

    private OwnerAnswer OwnerOf(Row wide) => wide.Zone == ZoneRules.Wide && !wide.Serves
        ? new OwnerAnswer(null, Ballot.Zero)
        : new OwnerAnswer(_groups[wide.Zone].Leader, _groups[wide.Zone].Ballot);

    /// <summary>In the status, a group's leader counts as the owner of the group's objects.</summary>
    protected override RoleStatus Status()
    {
        var owners = _byNumber.Where(static group => group.Leader is not null)
            .AggregateBy(static group => group.Leader!.Value, 0L, (sum, group) => sum + _views.Counts.GetValueOrDefault(group.Zone))
            .OrderBy(static owner => owner.Key).ToArray();
        return StatusOf(Role,
            (StatusKeys.TopLeaderTitle, _options.Rules.WideName),
            (StatusKeys.Leaders,
                string.Join(' ', _byNumber.Select(static group => group.Leader?.ToString() ?? StatusValues.None))),
            (StatusKeys.Ballots, string.Join(' ', _byNumber.Select(static group => group.Ballot))),
            (StatusKeys.Owned, owners.FirstOrDefault(owner => owner.Key == _context.Self).Value),
            (StatusKeys.Owners, string.Join(' ', owners.Select(static owner => $"{owner.Key}={owner.Value}"))),
            (StatusKeys.StealsPerMinute, LocalGroup.IsLedHere ? _views.Arrivals.Count(Now) : 0),
            (StatusKeys.Objects, _options.Rules.HasCopies
                ? _views.Counts.Values.Sum()
                : _views.Counts.GetValueOrDefault(LocalGroup.Zone)),
            ("waiting", _router.Waiting.Count),
            ("steps_due", _pendingSteps.Count),
            ("refused", _refused));
    }

    private sealed record ExpiryTick : INoSerializationVerificationNeeded
    {
        public static readonly ExpiryTick Instance = new();
    }

    private sealed record Wake : INoSerializationVerificationNeeded
    {
        public static readonly Wake Instance = new();
    }
}

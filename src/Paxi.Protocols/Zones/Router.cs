using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Zones;

/// <summary>
/// Routes each command to the Paxos group that should serve it, and asks the steal policy whether local objects should
/// move to another zone (see ZoneMessages.cs). Its views of where objects are may be stale. That costs hops, but is
/// safe, because <see cref="GroupState"/> checks again at execution.
/// </summary>
/// <param name="groups">The groups by zone number.</param>
/// <param name="review">Called for each object for which a command starts or stops waiting.</param>
internal sealed class Router(
    ReplicaContext context, ZoneOptions options, Views views, SortedDictionary<int, ZoneGroup> groups, Action<ObjectKey> review)
    : BatchSplitter(context, (IObjectStateMachine)context.OwnStateMachine)
{
    /// <summary>After this many hops, a command is probably bouncing between two replicas, of which one lags.</summary>
    private const int HopsBeforePause = 2;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    /// <summary>A command is dropped after this wait, because its client has retried or given up by then.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private static readonly ObjectKey[] DefaultObject = [default];
    private static readonly byte[] NotAReadError = [.. "only a read can be answered outside the log"u8];

    private readonly ReplicaContext _context = context;
    private readonly ZoneRules _rules = options.Rules;
    private readonly Recent<ulong, ReplicaId> _askedBySession = new();
    private readonly Recent<ObjectKey, IStealPolicy> _policies = new();
    private readonly Recent<ObjectKey, (long Ballot, TimeSpan Until)> _handedOver = new();
    private readonly List<View> _views = [];
    private readonly List<(long Sequence, ReadOnlyMemory<byte> Body, ObjectKey[] Objects)> _block = [];
    private readonly SortedList<(int Group, bool IsStale), List<(long, ReadOnlyMemory<byte>)>> _parts = [];
    private (ReplicaId? Asked, byte Hops, TimeSpan Now) _arrival;

    public WaitingCommands Waiting { get; } = new(options.Paxos.MaxWaiting);

    /// <summary>The moves that the policy has requested. The caller sends them, and clears the list.</summary>
    public List<PendingStep> HandOvers { get; } = [];

    /// <param name="asked">The replica that received the request; null for commands that are routed again.</param>
    public void Route(Batch batch, ReadMode mode, ReplicaId? asked, byte hops, TimeSpan now)
    {
        _arrival = (asked, hops, now);
        Split(batch, mode);
    }

    /// <summary>Routes waiting commands again, after a row or a leader has changed, or their wait has ended.</summary>
    public void Resume(IReadOnlyList<Waiter> waiters, TimeSpan now)
    {
        foreach (var (command, objects, until, waitedIn) in waiters)
        {
            var (group, isExpired) = (GroupFor(objects, FirstBody(command).Span, command.Asked), until <= now);
            if (group.IsLedHere && IsServedBy(group.Zone))
            {
                group.Serve(command);
                RecordAccess(group, FirstBody(command).Span, command.Asked, now);
            }
            else if (!group.IsLedHere)
            {
                group.Serve(isExpired ? command : new Request(command.Block, command.Asked, 0));
            }
            else if (waitedIn is null || !isExpired)
            {
                Hold(new Waiter(command, objects, waitedIn is null ? now + MaxWait : until, group.Zone));
            }
        }

        foreach (var key in waiters.SelectMany(static waiter => waiter.Objects))
        {
            review(key);
        }
    }

    protected override (CommandStatus Status, byte[] Result)? Place(
        long sequence, ReadOnlyMemory<byte> body, IReadOnlyList<ObjectKey> objects)
    {
        if (Mode != ReadMode.Log && (body.IsEmpty || !_context.OwnStateMachine.IsReadOnly(body.Span)))
        {
            return (CommandStatus.Invalid, NotAReadError);
        }

        _block.Add((sequence, body, objects.Count == 0 ? DefaultObject : [.. objects]));
        return null;
    }

    protected override void GiveParts(ulong session, long lowest, Batch batch, bool isWhole)
    {
        // No client may write steps.
        if (session != Batch.OwnSession && AskedBy(session) is { } asked)
        {
            RouteBlock(asked, commands => new Request(batch.Part(BatchWriter.Block(session, lowest, commands)), asked, _arrival.Hops));
        }

        _block.Clear();
        _parts.Clear();
    }

    private static ReadOnlyMemory<byte> FirstBody(Batch batch)
    {
        var reader = new BatchReader(batch);
        return reader.NextBlock() && reader.NextCommand() ? reader.Body : default;
    }

    /// <summary>
    /// The zone on whose behalf a command is routed. For a command that must not move its key, this is the zone that
    /// has the key, so that no token is recalled.
    /// </summary>
    private int ZoneOf(ReadOnlySpan<byte> command, ReplicaId asked) =>
        _views[0].Wide.Zone != ZoneRules.Wide && KeepsOwner(command) ? _views[0].Wide.Zone : asked.Zone;

    private bool KeepsOwner(ReadOnlySpan<byte> command) => IsExpiry(command)
        || (_views is [var view] && HasHolder(view.Object) && _context.OwnStateMachine.IsReadOnly(command));

    private ReplicaId? AskedBy(ulong session)
    {
        if (_arrival.Asked is { } asked)
        {
            _askedBySession.Put(session, asked);
            return asked;
        }

        return _askedBySession.TryGet(session, out var before) ? before : null;
    }

    private void RouteBlock(ReplicaId asked, Func<List<(long, ReadOnlyMemory<byte>)>, Request> request)
    {
        var (_, hops, now) = _arrival;
        foreach (var (sequence, body, objects) in _block)
        {
            var group = GroupFor(objects, body.Span, asked);
            if (Mode == ReadMode.Any && GroupWithCopies() is { } near)
            {
                Part(near, isStale: true).Add((sequence, body));
            }
            else if (group.IsLedHere ? IsServedBy(group.Zone) : hops < HopsBeforePause)
            {
                Part(group.Zone, isStale: false).Add((sequence, body));
                RecordAccess(group, body.Span, asked, now);
            }
            else
            {
                var command = request([(sequence, body)]);
                Hold(group.IsLedHere ? new Waiter(command, objects, now + MaxWait, group.Zone) : new Waiter(command, objects, now + Pause, null));
                Array.ForEach(objects, review);
            }
        }

        foreach (var ((zone, isStale), commands) in _parts)
        {
            if (isStale)
            {
                groups[zone].Read(new StaleReads(request(commands)));
            }
            else
            {
                groups[zone].Serve(request(commands));
            }
        }
    }

    private List<(long, ReadOnlyMemory<byte>)> Part(int group, bool isStale) =>
        _parts.TryGetValue((group, isStale), out var part) ? part : _parts[(group, isStale)] = [];

    /// <summary>Selects the group, and fills <c>_views</c> with these objects for the methods below.</summary>
    private ZoneGroup GroupFor(IReadOnlyList<ObjectKey> objects, ReadOnlySpan<byte> command, ReplicaId asked)
    {
        _views.Clear();
        for (var index = 0; index < objects.Count; index++)
        {
            _views.Add(views[objects[index]]);
        }

        return groups[_rules.GroupFor(_views, ZoneOf(command, asked))];
    }

    private bool IsServedBy(int group) => _views.TrueForAll(view => view.In(group).Serves);

    private int? GroupWithCopies() => _views.TrueForAll(static view => view.Local.Custody != Custody.None) ? _context.Self.Zone
        : _rules.HasCopies ? ZoneRules.Wide : null;

    private void Hold(Waiter waiter)
    {
        if (!Waiting.TryAdd(waiter))
        {
            _context.Role(KernelRoles.Gateway).Tell(new ProposalRefused(waiter.Command.Block, RefusalReason.Overloaded, null));
        }
    }

    /// <summary>
    /// Reports an access to the steal policy, and requests the move that it chooses. An object does not move while a
    /// transaction waits with it for other objects, or to a zone without a leader.
    /// </summary>
    private void RecordAccess(ZoneGroup group, ReadOnlySpan<byte> command, ReplicaId asked, TimeSpan now)
    {
        if (!group.IsLedHere || options.Policy is null || !_rules.HandsOver(group.Zone) || KeepsOwner(command))
        {
            return;
        }

        foreach (var view in _views)
        {
            var policy = _policies.TryGet(view.Object, out var known) ? known : options.Policy();
            _policies.Put(view.Object, policy);
            if (policy.Hit(asked, now) && asked.Zone != view.Here && groups.GetValueOrDefault(asked.Zone)?.Leader is not null
                && Waiting.NeededIn(view.Object) is null && _rules.HandOver(view, asked.Zone) is { } pendingStep
                && !(_handedOver.TryGet(view.Object, out var last) && last.Ballot == pendingStep.Step.Ballot && now < last.Until))
            {
                _handedOver.Put(view.Object, (pendingStep.Step.Ballot, now + options.Paxos.RetransmitInterval));
                _policies.Remove(view.Object);
                HandOvers.Add(pendingStep);
            }
        }
    }
}

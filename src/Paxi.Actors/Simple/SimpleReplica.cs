using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Simple;

/// <summary>
/// One replica of a protocol: an Akka actor with a method <c>void On(SomeMessage message)</c> for each
/// <see cref="Message"/> type. Derive from <see cref="LogReplica{TState}"/> for a protocol with a replicated log, or
/// from <see cref="KeyReplica{TState}"/> for one that treats each key separately.
/// </summary>
/// <remarks>
/// <para>
/// Handlers and timer actions run one at a time. What one of them writes reaches the disk atomically. What it sends,
/// commits or replies takes effect only when its writes and all earlier ones are durable, so it never has to wait for
/// the disk. While 64 MiB or 16,384 items wait for the disk, the replica drops messages from its peers and delays its
/// timers.
/// </para>
/// <para>
/// A new instance is created after a crash, after an exception and for each membership change. Fields start empty
/// then. The members of this class are available from <see cref="OnStart"/> on, not in the constructor.
/// </para>
/// <para>
/// The simulator can repeat a run only if the replica uses <see cref="RoleActor.Now"/>, <see cref="Random"/> and these
/// timers instead of the system's clock, tasks and <c>Random.Shared</c>.
/// </para>
/// </remarks>
public abstract class SimpleReplica : RoleActor
{
    private Handlers _handlers = null!;
    private ActionTimers _timers = null!;

    private protected SimpleReplica()
    {
    }

    /// <summary>The ID of this replica.</summary>
    public ReplicaId Id => Kernel.Self;

    /// <summary>All voters, including this replica, sorted by ID. They are fixed for this instance.</summary>
    protected ImmutableArray<ReplicaId> Members => Kernel.Members;

    /// <summary>The <see cref="Members"/> other than this replica.</summary>
    protected ImmutableArray<ReplicaId> Peers { get; private set; }

    /// <summary>A random generator. In a simulation, the seed of the run determines its numbers.</summary>
    protected Random Random { get; private set; } = null!;

    /// <summary>The setting <c>paxi.heartbeat-interval</c>.</summary>
    protected TimeSpan HeartbeatInterval => Options.HeartbeatInterval;

    /// <summary>
    /// The setting <c>paxi.election-timeout</c>, which is at least two heartbeat intervals. While this replica's disk
    /// is slow, it is four syncs longer. It can therefore differ between replicas, so do not base a lease on it.
    /// </summary>
    protected TimeSpan ElectionTimeout => Options.ElectionTimeout + Kernel.DiskAllowance(Options.ElectionTimeout);

    /// <summary>The protocol's own settings, which <see cref="SimpleProtocol{TReplica}.Settings"/> declares.</summary>
    protected Config Settings { get; private set; } = null!;

    /// <summary>The low-level API of the shared runtime ("kernel"), such as the quorums of each phase.</summary>
    protected ReplicaContext Kernel { get; private set; } = null!;

    private protected SimpleOptions Options { get; private set; } = null!;

    private protected Outbox Outbox { get; private set; } = null!;

    /// <summary>A replica that is joining or was removed runs no protocol code.</summary>
    private protected bool IsVoter => IsMember(Id);

    /// <summary>Called once, before any handler, when the durable state has been loaded. Start timers here.</summary>
    protected virtual void OnStart()
    {
    }

    /// <summary>
    /// Sends a message when everything that was written so far is durable. The receiver may be this replica. The
    /// network may lose, delay, duplicate or reorder messages.
    /// </summary>
    /// <exception cref="ArgumentException">The replica has no handler for the message.</exception>
    protected void Send(ReplicaId to, Message message)
    {
        var sent = WithSender(message);
        Outbox.WhenDurable(() => Kernel.Links.Send(to, sent), sent.SizeHint);
    }

    /// <summary>Like <see cref="Send"/>, to all <see cref="Members"/> including this replica.</summary>
    /// <exception cref="ArgumentException">The replica has no handler for the message.</exception>
    protected void Broadcast(Message message)
    {
        var sent = WithSender(message);
        Outbox.WhenDurable(
            () =>
            {
                Kernel.Links.Broadcast(sent);
                Kernel.Links.Send(Id, sent);
            },
            sent.SizeHint);
    }

    /// <summary>
    /// Sends a message without waiting for the disk. This is an optimization for a message that stays harmless if the
    /// replica crashes and loses its latest writes. It may overtake messages from <see cref="Send"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The replica has no handler for the message.</exception>
    protected void SendNow(ReplicaId to, Message message) => Kernel.Links.Send(to, WithSender(message));

    /// <summary>
    /// Runs the action once after the delay. Passing the same method again restarts its timer. A lambda that captures
    /// local variables gets a new timer each time.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The delay is negative.</exception>
    protected void After(TimeSpan delay, Action action) => _timers.Start(action, delay, repeats: false);

    /// <summary>
    /// The time from which to count the timeout for a peer's reply. It is up to 30 s after <paramref name="since"/>
    /// while the link is saturated, because the reply is then queued and not lost. Do not base a lease on it.
    /// </summary>
    protected TimeSpan ReplyTimeoutStart(TimeSpan since, ReplicaId peer) => Kernel.Saturation.TimeoutStart(since, peer);

    /// <summary>Like <see cref="ReplyTimeoutStart"/>, but only traffic from the peer postpones the timeout.</summary>
    protected TimeSpan HeartbeatTimeoutStart(TimeSpan since, ReplicaId peer) =>
        Kernel.Saturation.InboundTimeoutStart(since, peer);

    /// <summary>Runs the action repeatedly, for the first time after one interval.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The interval is not positive.</exception>
    protected void Every(TimeSpan interval, Action action) => _timers.Start(action, interval, repeats: true);

    /// <summary>Stops the action's timer, if it has one.</summary>
    protected void Cancel(Action action) => _timers.Cancel(action);

    /// <summary>
    /// Whether the members that meet the condition are a quorum, by default a majority. During a membership change,
    /// they must be a quorum of both the old and the new voters.
    /// </summary>
    /// <example><c>IsQuorum(votes.Contains)</c></example>
    protected bool IsQuorum(Func<ReplicaId, bool> condition)
    {
        ArgumentNullException.ThrowIfNull(condition);
        var votes = VoteSet.Empty;
        for (var member = 0; member < Members.Length; member++)
        {
            votes = condition(Members[member]) ? votes.With(member) : votes;
        }

        return Kernel.Quorums.IsPhase1Quorum(votes) && Kernel.Quorums.IsPhase2Quorum(votes);
    }

    /// <summary>The highest number that a quorum has reached, such as the last slot that a majority stores.</summary>
    /// <param name="progress">The number that a member has reached.</param>
    protected long QuorumReached(Func<ReplicaId, long> progress)
    {
        ArgumentNullException.ThrowIfNull(progress);
        var highest = long.MinValue;
        foreach (var member in Members)
        {
            var number = progress(member);
            highest = number > highest && IsQuorum(other => progress(other) >= number) ? number : highest;
        }

        return highest;
    }

    /// <summary>The replica's ID and status. Reports of violated invariants print this.</summary>
    public override string ToString() =>
        $"{Id} {string.Join(' ', Status().Values.Select(static value => $"{value.Key}={value.Value}"))}";

    internal void Attach(ReplicaContext context, ProtocolSettings settings)
    {
        (Kernel, Settings, Options) = (context, settings.In(context.Settings), new SimpleOptions(context.Settings));
        (Peers, Random) = (Members.Remove(Id), context.Random(SimpleOptions.Role));
        (_handlers, _timers) = (Handlers.Of(GetType()), new ActionTimers(this, Context.System.Clock()));
        Outbox = new Outbox(context.Journal, Self);
        Load();
    }

    /// <summary>Dispatches a message to its handler, even if it is not a <see cref="Message"/>.</summary>
    protected sealed override void OnReceive(object message)
    {
        switch (message)
        {
            case Message sent when !IsVoter || !IsMember(sent.From) || (Outbox.IsFull && sent.From != Id):
                break;
            case ActionTimers.Due timer when Outbox.IsFull:
                _timers.Postpone(timer, HeartbeatInterval);
                break;
            case ActionTimers.Due timer:
                _timers.Fire(timer);
                break;
            case var _ when _handlers.Find(message) is { } handler:
                handler.Invoke(this, message);
                break;
            case RolesStarted:
                HandleKernel(message);
                if (IsVoter)
                {
                    OnStart();
                }

                break;
            case var _ when Outbox.Handle(message) || HandleKernel(message):
                break;
            default:
                Unhandled(message);
                return;
        }

        BeforeFlush();
        Outbox.Flush();
        AfterHandler();
        if (Kernel.Observer.Watches)
        {
            Kernel.Observer.Changed(Id, this);
        }
    }

    /// <summary>Reads the durable state.</summary>
    private protected abstract void Load();

    /// <summary>Handles a message of the gateway or another part of the kernel; false if it is unknown.</summary>
    private protected abstract bool HandleKernel(object message);

    /// <summary>Runs after each message, as a part of its handler.</summary>
    private protected virtual void BeforeFlush()
    {
    }

    /// <summary>Runs after each message. It must not write or call protocol code.</summary>
    private protected virtual void AfterHandler()
    {
    }

    private bool IsMember(ReplicaId replica) => Kernel.Quorums.IndexOf(replica) >= 0;

    private IWireMessage WithSender(Message message)
    {
        ArgumentNullException.ThrowIfNull(message);
        var name = message.GetType().Name;
        return _handlers.Find(message) is not null ? message with { From = Id } : throw new ArgumentException(
            $"{GetType().Name} sends {name} but has no handler for it. Add the method 'void On({name} message)'.");
    }
}

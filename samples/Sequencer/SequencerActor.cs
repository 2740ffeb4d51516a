using System.Globalization;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace SequencerSample;

/// <summary>
/// The role of <see cref="SequencerProtocol"/> that keeps the log, and on the first replica gives the slots.
/// </summary>
internal sealed class SequencerActor : UntypedActor, IWithTimers
{
    /// <summary>Slots that may be under way; a client that asks for more is told to come back.</summary>
    private const int MaxOpen = 1_000;

    /// <summary>Bytes of commands that are sent again at a time.</summary>
    private const int MaxSentAgain = 1 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    private readonly ReplicaContext _context;
    private readonly ReplicaId _sequencer;
    private readonly Ballot _ballot;
    private readonly LogKeeper _log;

    /// <summary>How far each member is, by its index.</summary>
    private readonly long[] _have;

    public SequencerActor(ReplicaContext context)
    {
        _context = context;
        _sequencer = context.Members.Min();
        _ballot = new Ballot(1, _sequencer);
        _log = LogKeeper.Open(context, LogOptions.Create(context.Settings, SequencerProtocol.LogRoles));
        _have = new long[context.Members.Length];
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private bool IsSequencer => _context.Self == _sequencer;

    public static Props Props(ReplicaContext context) => Akka.Actor.Props.Create(() => new SequencerActor(context));

    /// <summary>
    /// What was on disk before the crash is the log; what is decided of it comes with the first messages.
    /// </summary>
    protected override void PreStart()
    {
        foreach (var entry in _log.Read(_log.Decided + 1, _log.Last, long.MaxValue))
        {
            _context.Observer.Accepted(_context.Self, "", entry.Slot, entry.Ballot, entry.Batch);
        }

        _context.Role(KernelRoles.Gateway).Tell(new LeaderChanged(_sequencer, _ballot));
        if (IsSequencer)
        {
            _have[_context.Quorums.IndexOf(_context.Self)] = _log.Durable;
            Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, Interval);
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Propose propose when IsSequencer:
                OnPropose(propose.Batch);
                break;
            case Entry entry:
                _log.Write(new LogEntry(entry.Slot, _ballot, entry.Batch));
                break;
            case Persisted { Token: LogEntry entry }:
                OnWritten(entry);
                break;
            case Have have when IsSequencer:
                OnHave(have);
                break;
            case Decided decided:
                _log.Decide(decided.Slot, _sequencer);
                _context.Links.Send(_sequencer, new Have(_context.Self, _log.Durable));
                break;
            case Tick:
                OnTick();
                break;
            case StatusQuery:
                Sender.Tell(new RoleStatus(SequencerProtocol.Log,
                [
                    new("decided", _log.Decided.ToString(CultureInfo.InvariantCulture)),
                    new("truncated", _log.Truncated.ToString(CultureInfo.InvariantCulture)),
                ]));
                break;
            case var _ when _log.Handle(message):
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnPropose(Batch batch)
    {
        if (_log.Last - _log.Decided >= MaxOpen || !_log.Write(new LogEntry(_log.Last + 1, _ballot, batch)))
        {
            _context.Role(KernelRoles.Gateway).Tell(new ProposalRefused(batch, RefusalReason.Overloaded, null));
        }
    }

    /// <summary>The entry is on this disk. Only now anybody may hear of it.</summary>
    private void OnWritten(LogEntry entry)
    {
        _log.Written(entry);
        _context.Observer.Accepted(_context.Self, "", entry.Slot, entry.Ballot, entry.Batch);
        if (IsSequencer)
        {
            _context.Links.Broadcast(new Entry(entry.Slot, entry.Batch));
        }

        _context.Links.Send(_sequencer, new Have(_context.Self, _log.Durable));
    }

    private void OnHave(Have have)
    {
        var member = _context.Quorums.IndexOf(have.From);
        if (member < 0 || have.Slot > _log.Last)
        {
            return;
        }

        _have[member] = Math.Max(_have[member], have.Slot);
        while (_log.Decided < _log.Durable && IsOnQuorum(_log.Decided + 1))
        {
            _log.Decide(_log.Decided + 1, _sequencer);
        }
    }

    private bool IsOnQuorum(long slot)
    {
        var votes = VoteSet.Empty;
        for (var member = 0; member < _have.Length; member++)
        {
            votes = _have[member] >= slot ? votes.With(member) : votes;
        }

        return _context.Quorums.IsPhase2Quorum(votes);
    }

    /// <summary>
    /// Says what is decided, and sends again what is not: with the log's own catch-up, all loss is repaired here.
    /// </summary>
    private void OnTick()
    {
        _context.Links.Broadcast(new Decided(_log.Decided));
        foreach (var entry in _log.Read(_log.Decided + 1, _log.Durable, MaxSentAgain))
        {
            _context.Links.Broadcast(new Entry(entry.Slot, entry.Batch));
        }
    }

    private sealed record Tick : INoSerializationVerificationNeeded
    {
        public static readonly Tick Instance = new();
    }
}

using Akka.Actor;
using Akka.Event;
using Paxi.Actors.OwnMachines;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Logs;

/// <content>
/// Commands that a user's state machine without versions refuses; RefusalMessages.cs has the protocol. From a refusal on no
/// answer leaves until a majority has refused it too. Until its verdict no refusal is told and no own snapshot counts, so a
/// restart executes the slot again, and asks again.
/// </content>
public sealed partial class LogLearnerActor
{
    /// <summary>With so many slots behind its snapshot, the log needs one above all: it must have room for votes.</summary>
    private const int MostSlotsInDoubt = LogStore.LargestWindow / 2;

    /// <summary>After a snapshot has failed, none is tried for a peer for so long.</summary>
    private static readonly TimeSpan WishPause = TimeSpan.FromMinutes(1);

    private readonly HeldAnswers _held = new();

    /// <summary>Of a state that is sure; they wait for the last voters, which must not delay other clients.</summary>
    private readonly HeldAnswers _heldRefusals = new();

    /// <summary>Of voters that are ahead.</summary>
    private readonly SortedDictionary<ReplicaId, RefusalQuery> _queries = [];

    /// <summary>Replicas that are astray, and the slot that the snapshot for each must have.</summary>
    private readonly SortedDictionary<ReplicaId, long> _wishes = [];

    /// <summary>Null where refusals are the same on all replicas, or are not compared.</summary>
    private Doubts? _doubts;
    private Repairs? _repairs;
    private TimeSpan _wishesFrom;

    private bool IsAstray => _doubts?.Astray is not null;

    /// <summary>It neither leads nor reads.</summary>
    private bool StandsAside => HasLostState || _doubts is { IsSplit: true } or { Astray: not null };

    private bool NeedsSnapshot => _executed - _snapshots.DurableSlot > MostSlotsInDoubt;

    /// <summary>Of a snapshot that may take the place of the state: it never goes back, nor is the durable one written over.</summary>
    private long LeastSlot => Math.Max(_executed, _snapshots.DurableSlot + 1);

    /// <param name="kept">Of the epoch before.</param>
    private void WatchRefusals(Doubts? kept)
    {
        if (_state.Watch is { ComparesRefusals: true } watch && _state.GetType() == typeof(ReplicatedState))
        {
            (_doubts, _state.Refused) = (kept ?? new Doubts(watch, _executed), []);
            _repairs = watch.Repairs.GetOrAdd(_context.LogName, static _ => new Repairs());
            _snapshots.MayCount = slot => slot < _doubts.First || NeedsSnapshot;
        }
    }

    private void StartRefusals()
    {
        if (_repairs is not null)
        {
            _repairs.Learner = Self;
            Judge();
        }
    }

    private bool HandleRefusals(object message)
    {
        switch (message)
        {
            case RefusalQuery query:
                OnQuery(query);
                return true;
            case SnapshotWish wish:
                if (_wishes.Count < VoteSet.MaxMembers)
                {
                    _wishes[wish.From] = wish.Slot;
                }

                GrantWishes();
                return true;
            case RefusalReport report:
                if (IsMember(report.From))
                {
                    _doubts!.Hear(report);
                }

                break;
            case not DoubtsDue:
                return false;
        }

        Judge();
        TakeOverWhenDue();
        return true;
    }

    // Asking.

    /// <summary>The entry was executed; its results are not told yet.</summary>
    private void NoteRefusals(LogEntry entry)
    {
        if (_state.Refused is { Count: > 0 } refused)
        {
            _doubts!.Add(entry, refused, Now);
            refused.Clear();
            Judge();
        }

        if (_queries.Count > 0)
        {
            _queries.Values.Where(query => query.Last <= _executed).ToList().ForEach(Report);
        }
    }

    private void Judge()
    {
        var (doubts, patience) = (_doubts!, _options.RetransmitInterval);
        doubts.Judge(_context, Now, patience);
        doubts.Ask(_context, Now, patience);
        foreach (var answers in _heldRefusals.TakeBefore(doubts.First).Concat(_held.TakeBefore(doubts.FirstUnsure)))
        {
            TellGateway(answers);
        }

        if (doubts.Astray is var (slot, executors))
        {
            GoAstray(slot, executors);
        }
        else
        {
            _repairs!.Trouble = doubts.IsSplit ? Perhaps(doubts.First) : null;
            _snapshots.Resume(Self);
        }

        TellBehind();
        AnswerReads();
        if (doubts.First != long.MaxValue && !Timers.IsTimerActive(DoubtsDue.Instance))
        {
            Timers.StartSingleTimer(DoubtsDue.Instance, DoubtsDue.Instance, patience / 4);
        }
    }

    private void TellGateway(Executed answers)
    {
        if (_doubts is null || answers.ExecutedTo < _doubts.First)
        {
            _context.Role(KernelRoles.Gateway).Tell(_doubts?.Disputes.Mark(answers, static () => Now) ?? answers, Self);
        }
        else if (answers.ExecutedTo < _doubts.FirstUnsure)
        {
            var byRefusal = answers.Blocks.ToLookup(HeldAnswers.HasRefusal);
            if (byRefusal.Contains(false))
            {
                _context.Role(KernelRoles.Gateway).Tell(answers with { Blocks = [.. byRefusal[false]] }, Self);
            }

            if (byRefusal.Contains(true))
            {
                Hold(_heldRefusals, answers with { Blocks = [.. byRefusal[true]] });
            }
        }
        else
        {
            Hold(_held, answers);
        }
    }

    private void Hold(HeldAnswers held, Executed answers)
    {
        if (IsAstray || !held.TryAdd(answers))
        {
            Drop(answers);
        }
    }

    /// <summary>The clients ask again.</summary>
    private void Drop(Executed answers) => _unanswered.Add(answers.Blocks.Sum(static block => block.Count));

    private void DropHeld() => _heldRefusals.TakeBefore(long.MaxValue).Concat(_held.TakeBefore(long.MaxValue)).ToList().ForEach(Drop);

    private string Where(long slot) => _context.LogName.Length == 0 ? $"slot {slot}" : $"slot {slot} of {_context.LogName}";

    private string Perhaps(long slot) => $"perhaps, in {Where(slot)}: too few voters have told";

    // Taking over.

    private void GoAstray(long slot, ReplicaId[] executors)
    {
        DropHeld();
        _snapshots.AbandonOwn();
        _wishes.Clear();
        if (_hasher is { IsPaused: false })
        {
            _hasher.Pause();
        }

        _repairs!.Trouble = _doubts!.IsPrecaution ? Perhaps(slot) : $"yes, in {Where(slot)}";
        if (!_repairs.IsSaid && !_doubts.IsPrecaution)
        {
            _repairs.IsSaid = true;
            _log.Error("replica {0} refused a command in {1} that {2} executed, so it takes over their state, now and whenever that "
                + "happens again: its state machine lacks a command, or depends on more than commands; versions prevent the first",
                _context.Self, Where(slot), string.Join(", ", executors));
        }
    }

    /// <summary>Until then it goes on executing, since that is how its log gets what it lacks.</summary>
    private void TakeOverWhenDue()
    {
        if (_doubts!.Astray is not var (_, executors) || _catchUp.IsTakingOver || _snapshots.IsWriting
            || !_repairs!.IsDue(Now, isUrgent: NeedsSnapshot))
        {
            return;
        }

        var others = _context.Members.Remove(_context.Self);
        if (!others.IsEmpty)
        {
            EndArrival();
            _catchUp.TakeOver(executors.Any(IsMember) ? [.. executors.Where(IsMember)] : [.. others],
                peer => Send(peer, new SnapshotWish(_context.Self, _context.LogName, LeastSlot)));
            Ask();
        }
    }

    /// <summary>What came is nothing that the state machine reads; the next try may end alike, so it waits as after a success.</summary>
    private void PutOffTakeover(long bytes)
    {
        _repairs!.Pause(bytes, wasRead: false, Now);
        _catchUp.EndTakeover();
        Ask();
    }

    /// <summary>The state is that of another replica now, and what was refused before has left no trace.</summary>
    private void ForgetRefusals(SnapshotHeader header, ReplicaId source)
    {
        if (IsAstray)
        {
            _repairs!.Count++;
            _repairs.Pause(header.Length, wasRead: true, Now);
            _log.Info("{0} has taken over the state of {1} in {2}", _context.Self, source, Where(header.Slot));
            _hasher?.Resume();
        }

        DropHeld();
        (_doubts, _repairs!.Trouble) = (new Doubts(_state.Watch!, _executed, source), null);
        _queries.Values.ToList().ForEach(Report);
    }

    // Answering.

    private void OnQuery(RefusalQuery query)
    {
        if (query.Last <= _executed || IsAstray || !IsMember(query.From) || !_queries.TryAdd(query.From, query))
        {
            Report(query);
        }
        else if (_options.Roles.KeeperLearnsLate)
        {
            _context.Role(_options.Roles.Keeper).Tell(new CommitSeen(query.Last, query.From), Self);
        }
    }

    private void Report(RefusalQuery query)
    {
        _queries.Remove(query.From);
        Send(query.From, _doubts!.Book.Report(_context.Self, query, _executed, IsAstray));
    }

    private void GrantWishes()
    {
        if (IsAstray)
        {
            _wishes.Clear();
        }

        if (_wishes.Count == 0)
        {
            return;
        }

        foreach (var (peer, _) in _wishes.Where(wish => wish.Value <= _snapshots.DurableSlot).ToList())
        {
            _wishes.Remove(peer);
            _snapshots.Answer(new SnapshotRequest(peer, 0, 0));
        }

        if (!_snapshots.IsWriting && Now >= _wishesFrom && _wishes.Values.Any(slot => slot <= _executed))
        {
            WriteSnapshot(isInstall: false);
        }
    }

    private void Send(ReplicaId to, IRefusalMessage message) => _state.Watch!.Role.Tell(new ToPeer(to, message), Self);

    private sealed record DoubtsDue : INoSerializationVerificationNeeded
    {
        public static readonly DoubtsDue Instance = new();
    }
}

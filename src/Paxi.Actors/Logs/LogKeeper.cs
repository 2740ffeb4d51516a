using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// The log as the role has it that keeps it (<see cref="LogRoles.Keeper"/>), for that role's thread alone: it writes the log to the journal, hands what is decided to the learner, sends others what they lack, and cuts
/// the log behind snapshots. The role passes on what it does not know itself to <see cref="Handle"/>.
/// </summary>
public sealed class LogKeeper : LogStore
{
    /// <summary>A message with entries has no more bytes of them than this, or a single entry.</summary>
    public const int ChunkBytes = 512 * 1024;

    /// <summary>Chunks that one question brings, at most.</summary>
    private const int MostChunks = 16;

    /// <summary>With more bytes of entries than that on their way to the disk, it <see cref="IsDiskBehind"/>.</summary>
    public const long MostUnwrittenBytes = 64 << 20;

    /// <summary>Bytes of stored entries that go into the learner's mailbox at a start; it reads the rest itself.</summary>
    private const long MostHandedBytes = 64 << 20;

    private readonly ReplicaContext _context;
    private readonly LogOptions _options;

    /// <summary>The learner begins with everything up to this slot.</summary>
    private readonly long _restored;

    /// <summary>Whether it goes on where the epoch before ended.</summary>
    private readonly bool _isNext;

    /// <summary>The journal was told to drop the votes up to this slot.</summary>
    private long _cut;

    /// <summary>
    /// The journal keeps the votes above this slot, also if damage has cut them off here: no snapshot has them.
    /// </summary>
    private long _covered;

    /// <summary>What the learner has yet to be told of the start.</summary>
    private readonly LogLost? _lost;

    private LogKeeper(ReplicaContext context, LogOptions options, LogRecovery recovery, StartupReplay replay)
        : base(recovery, context.Store, options.RetainBytes,
            entry => replay.Offer(context, options, recovery.Snapshot, entry))
    {
        (_context, _options, _cut) = (context, options, recovery.Truncated);
        _restored = Math.Max(recovery.Snapshot, replay.Executed);
        _covered = recovery.Snapshot;
        _lost = recovery.Damage is var (slot, damage) ? Lost(slot, damage)
            : Truncated > _covered ? new LogLost(Truncated, $"no snapshot covers the log up to slot {Truncated}")
            : null;
        if (Truncated > _covered && !JournalRepair.HasPeers(context))
        {
            throw new JournalException($"{_lost!.Cause}; no other replica has a copy, so restore a backup");
        }
    }

    private LogKeeper(ReplicaContext context, LogOptions options, LogKeeper last, LearnerComponents learner)
        : base(last, learner.SnapshotSlot)
    {
        (_context, _options, _restored, _isNext, _cut) = (context, options, learner.Executed, true, last._cut);
        _covered = Math.Max(last._covered, learner.SnapshotSlot);

        // The learner may have stopped before it was told.
        _lost = Truncated > Math.Max(_covered, learner.Snapshots.Store.LostSlot)
            ? new LogLost(Truncated, $"no snapshot covers the log up to slot {Truncated}") : null;
    }

    /// <summary>Writes on their way to the disk.</summary>
    public int Unwritten { get; private set; }

    /// <summary>Bytes on their way to the disk of entries that <see cref="Written"/> is called for.</summary>
    public long UnwrittenBytes { get; private set; }

    /// <summary>A replica with a slow disk takes no further entries then: the proposer has its quorum elsewhere or sends again, and what was decided meanwhile is caught up with.</summary>
    public bool IsDiskBehind => UnwrittenBytes > MostUnwrittenBytes;

    private IActorRef Learner => field ??= _context.Role(_options.Roles.Learner);

    /// <summary>The log as it was when the epoch before ended, or else as the journal has it.</summary>
    /// <param name="context">Of the role that has the log.</param>
    /// <param name="options">Of the log.</param>
    /// <exception cref="JournalException">What the journal has does not fit together.</exception>
    public static LogKeeper Open(ReplicaContext context, LogOptions options)
    {
        LogJournal.Reserve(context.Journal);
        var log = context.KeptFromLastEpoch<LogKeeper>(options.Roles.Keeper) is { } last
            && context.KeptFromLastEpoch<LearnerComponents>(options.Roles.Learner) is { } learner
            ? new LogKeeper(context, options, last, learner)
            : new LogKeeper(context, options, LogJournal.OpenLog(context.Store), StartupReplay.Of(context, options));
        context.KeepForNextEpoch(options.Roles.Keeper, log);
        return log;
    }

    /// <summary>
    /// Takes the entry in and writes it. When it is on the disk, the role gets <see cref="Persisted"/> with the entry as its token, and calls <see cref="Written"/>; nobody may hear before that the entry is here.
    /// </summary>
    /// <returns>
    /// False, and nothing is done: the slot is decided, or has an entry of this ballot, or is too far ahead (<see cref="LogStore.CanHold"/>), or <see cref="IsDiskBehind"/>.
    /// </returns>
    public bool Write(LogEntry entry)
    {
        if (entry.Slot <= Decided || !CanHold(entry.Slot) || IsDiskBehind
            || (TryGet(entry.Slot, out var present) && present.Ballot == entry.Ballot))
        {
            return false;
        }

        Write(entry, entry);
        return true;
    }

    /// <summary>As <see cref="Write(LogEntry)"/>, for a role that has its own rules for what may stand where: it takes the entry whatever the slot has.</summary>
    /// <param name="entry">One that the log <see cref="LogStore.CanHold"/>.</param>
    /// <param name="token">The role gets it in <see cref="Persisted"/>.</param>
    /// <param name="also">On the disk with the entry or not at all.</param>
    public void Write(LogEntry entry, object token, JournalWrite? also = null)
    {
        UnwrittenBytes += entry.Size;
        Put(entry.Slot, entry.Ballot, entry.Batch);
        var write = LogJournal.Vote(entry.Slot, entry.Ballot, Decided, entry.Batch);
        Persist(also is { } other ? [other, write] : [write], token);
    }

    /// <summary>What <see cref="Write(LogEntry)"/> took is on the disk.</summary>
    public void Written(LogEntry entry)
    {
        Unwritten--;
        UnwrittenBytes -= entry.Size;
        MarkDurable(entry.Slot, entry.Ballot);
    }

    /// <summary>
    /// Every slot up to this one is decided, and what is here of them is what was decided. The learner executes it, and fetches what is not here from others.
    /// </summary>
    /// <param name="slot">A lower one than before changes nothing.</param>
    /// <param name="proposer">Who gave the slots their commands: the results go to its clients, and it is the first to be asked.</param>
    public void Decide(long slot, ReplicaId proposer)
    {
        while (Decided < slot && TryGet(Decided + 1, out var entry))
        {
            AdvanceDecided();
            Learner.Tell(new Learn(entry.Slot, entry.Ballot, entry.Batch, proposer == _context.Self ? entry.Batch : null));
        }

        if (Decided < slot)
        {
            Learner.Tell(new CommitSeen(slot, proposer));
        }
    }

    /// <summary>
    /// Takes what the learner, other replicas and the journal have to say to the log, and <see cref="RolesStarted"/>: then the learner gets what is known to be decided.
    /// </summary>
    /// <returns>False when the message is none of these.</returns>
    public bool Handle(object message)
    {
        switch (message)
        {
            case Learned learned:
                Keep(learned.Entries);
                return true;
            case Persisted { Token: Kept kept }:
                OnKept(kept);
                return true;
            case CatchUp { FirstSlot: > 0 } question:
                Answer(question);
                return true;
            case KeysQuery keys:
                ListKeys(keys);
                return true;
            case SnapshotDurable snapshot:
                CutBehind(snapshot.Slot);
                return true;
            case LogWanted wanted:
                if (wanted.Executed >= Truncated)
                {
                    HandDecided(wanted.Executed, asked: null);
                }

                return true;
            case RolesStarted:
                CutJournal();
                if (_lost is not null)
                {
                    Learner.Tell(_lost);
                }

                // What was decided when the epoch before ended has clients that wait for it.
                HandDecided(_restored, _isNext ? _context.Self : null);
                return true;
            default:
                return false;
        }
    }

    private protected override bool DropsDamaged(long slot, JournalException damage)
    {
        if (_options.Roles.KeeperDropsDamaged)
        {
            Learner.Tell(Lost(slot, damage));
        }

        return _options.Roles.KeeperDropsDamaged;
    }

    private static LogLost Lost(long slot, JournalException damage) =>
        new(slot, $"the decided entry of slot {slot} is damaged: {damage.Message}");

    /// <summary>What the journal knows to be decided, also beyond the snapshot that the learner has read.</summary>
    private void HandDecided(long executed, ReplicaId? asked)
    {
        var next = Math.Max(Truncated, executed) + 1;
        Hand(MostHandedBytes);
        next = Math.Max(next, Truncated + 1);
        if (Math.Min(Decided, Durable) is var stored && next <= stored)
        {
            Learner.Tell(new LearnStored(next, stored, asked));
            next = stored + 1;
        }

        // What is not durable is in memory anyway.
        Hand(long.MaxValue);

        void Hand(long bytes)
        {
            foreach (var entry in Read(next, Decided, bytes))
            {
                Learner.Tell(LearnStored.Of(entry, asked));
                next = entry.Slot + 1;
            }
        }
    }

    /// <summary>Decided entries, in as many chunks as it takes; a chunk without any when there are none.</summary>
    private void Answer(CatchUp question)
    {
        var first = question.FirstSlot;
        if (first > Truncated)
        {
            Learner.Tell(new LogAsked(first));
        }

        var hasMore = true;
        for (var left = Math.Min(question.Chunks, MostChunks); hasMore && left > 0; left--)
        {
            var entries = first > Truncated ? Read(first, Decided, ChunkBytes) : [];

            // The read may have found damage.
            entries = first > Truncated ? entries : [];
            first = entries.Count > 0 ? entries[^1].Slot + 1 : first;
            hasMore = left > 1 && entries.Count > 0 && first <= Decided;
            _context.Links.Send(question.From, new CatchUpEntries(_context.Self, Truncated, Decided, entries) { HasMore = hasMore });
        }
    }

    private void Keep(IReadOnlyList<LogEntry> entries)
    {
        var writes = new List<JournalWrite>();
        var kept = new List<LogEntry>();
        foreach (var entry in entries)
        {
            if (entry.Slot != Decided + 1 || !CanHold(entry.Slot))
            {
                continue;
            }

            // The value is decided; of its ballots the highest may stand here, since every ballot from the deciding one on has this value.
            var ballot = TryGet(entry.Slot, out var vote) && vote.Ballot > entry.Ballot ? vote.Ballot : entry.Ballot;
            Put(entry.Slot, ballot, entry.Batch);
            AdvanceDecided();
            writes.Add(LogJournal.Vote(entry.Slot, ballot, Decided, entry.Batch));
            kept.Add(entry with { Ballot = ballot });
        }

        // Behind all that was written before, also when there is nothing to write.
        Persist([.. writes], new Kept(kept, LogWire.SizeOf(entries)));
    }

    private void CutBehind(long snapshot)
    {
        var until = Decided < snapshot ? snapshot : Retain(snapshot, _options.RetainSlots, _options.RetainBytes);
        if (until > Truncated)
        {
            DropTo(until);
        }

        _covered = Math.Max(_covered, snapshot);
        CutJournal();
    }

    /// <summary>
    /// Also at the start, before any vote: what a snapshot of another replica covers may be votes that lost, and the watermark of the next vote would make them decided ones for the start after this.
    /// </summary>
    private void CutJournal()
    {
        if (Math.Min(Truncated, _covered) is var until && until > _cut)
        {
            _cut = until;
            Persist(LogJournal.Truncate(_cut), new Kept([], 0));
        }
    }

    private void Persist(JournalWrite[] writes, object token)
    {
        Unwritten++;
        _context.Journal.Tell(new Persist(writes, token));
    }

    private void OnKept(Kept kept)
    {
        Unwritten--;
        foreach (var entry in kept.Entries)
        {
            MarkDurable(entry.Slot, entry.Ballot);
        }

        if (kept.LearnedBytes > 0)
        {
            Learner.Tell(new LearnedKept(kept.LearnedBytes));
        }
    }

    /// <summary>Goes to the journal and back.</summary>
    /// <param name="LearnedBytes">Of <see cref="Learned"/>, all that it had; 0 when the log was cut.</param>
    private sealed record Kept(List<LogEntry> Entries, long LearnedBytes);

    /// <summary>Those of the entries that the learner had not executed when it listed its own.</summary>
    private void ListKeys(KeysQuery query)
    {
        if (Truncated > query.Executed && query.Report is not { IsLocal: true })
        {
            query.Refuse("it takes in a snapshot");
        }

        for (var slot = query.Executed + 1; query is { WantsVotes: true, Refusal: null } && slot <= Last; slot++)
        {
            if (TryGet(slot, out var entry))
            {
                query.Add(entry.Batch);
            }
            else if (slot <= Truncated)
            {
                query.Refuse("it repairs its log");
            }
        }

        query.Needs(_context.Quorums);
    }
}

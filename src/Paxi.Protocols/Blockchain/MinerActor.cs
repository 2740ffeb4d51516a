using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Blockchain;

/// <summary>
/// A replica of the proof-of-work chain: it mines blocks, and follows the heaviest chain. The handlers follow the steps
/// of Nakamoto's section 5; then come finality and catching up.
/// <code>
/// Following     --a peer's final block is beyond the tree (Behind)--> Catching up
/// Catching up   --the log or the tree has reached that block--------> Following
/// either        --a heavier chain lacks a block that is final here--> Diverged
/// </code>
/// A node that catches up mines no block while peers keep reporting that it is behind. A diverged node only forwards
/// requests, until it restarts. <see cref="Mining"/> has the states of the proof of work, and <see cref="Finality"/>
/// those of a voting round.
/// </summary>
internal sealed class MinerActor : RoleActor
{
    private const int MaxFetchesPerTick = 256;

    private static readonly Meter s_meter = new("Paxi");
    private static readonly Counter<long> s_deepReorganizations = s_meter.CreateCounter<long>(
        "paxi.blockchain.deep_reorganizations", "{chain}", "Heavier chains that lack a block executed by this replica");

    private readonly ReplicaContext _context;
    private readonly BlockchainOptions _options;
    private readonly LogKeeper _log;
    private readonly BlockTree _tree;
    private readonly Finality _finality;
    private readonly Pool _pool = new();
    private readonly Mining _mining;
    private readonly ViewPublisher _publisher;
    private readonly RoleCounter _deepReorganizations;

    /// <summary>The blocks and peers asked since <see cref="_fetchedSince"/>. They are not asked again yet.</summary>
    private readonly HashSet<(BlockId, ReplicaId)> _fetched = [];
    private TimeSpan _fetchedSince;

    /// <summary>The end of the best chain. It is the last final block, or extends it.</summary>
    private BlockId _tip;

    /// <summary>Null unless this node is catching up.</summary>
    private CatchingUp? _catchingUp;

    /// <summary>Null unless this node has diverged; then it is the peer that has the heavier chain.</summary>
    private ReplicaId? _divergedFrom;

    /// <summary>Opening a round clears this, and a new tip, a new final block or a tick sets it.</summary>
    private bool _mayOpenRound;

    /// <summary>The bytes of blocks that wait for the disk.</summary>
    private long _unwrittenBytes;
    private long _minedCount;
    private long _forkCount;
    private long _reorganizationCount;
    private long _invalidCount;

    public MinerActor(ReplicaContext context)
    {
        (_context, _options) = (context, new BlockchainOptions(context.Settings));
        _deepReorganizations = new RoleCounter(s_deepReorganizations, context.Self);
        _log = LogKeeper.Open(context, _options.Log);
        _tree = new BlockTree(BlockchainJournal.ReadFinal(context.Store), TreeBytes);
        _finality = new Finality(_tree, context.Quorums, BlockchainJournal.ReadVotes(context.Store));
        _mining = new Mining(context, _options, _tree, _pool, this);
        _publisher = new ViewPublisher(context, _tree);
        _tip = _tree.Root;
    }

    private IActorRef Gateway => _context.Role(KernelRoles.Gateway);

    private IActorRef Learner => _context.Role(BlockchainProtocol.Log.Learner);

    private View OwnView => new(_context.Self, _tip, _tree.Root, _finality.Own);

    /// <summary>The highest block of the best chain that has enough confirmations.</summary>
    private BlockId DeepBlock => _tree.At(_tip, _mining.DeepHeight(_tip));

    /// <summary>Enough bytes for a full chain of each member. Beyond them, unused forks are pruned.</summary>
    private long TreeBytes => 2L * Mining.MaxOpenBytes * _context.Members.Length;

    /// <summary>The limit has a factor of four, because a member's view names up to four chains.</summary>
    private bool HasRoomForBlocks => _unwrittenBytes < LogKeeper.MostUnwrittenBytes && _tree.Bytes < 4 * TreeBytes;

    public static Props Props(ReplicaContext context) => Akka.Actor.Props.Create(() => new MinerActor(context));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case StatusQuery:
                Sender.Tell(Status());
                break;
            case OwnerQuery:
                Sender.Tell(new OwnerAnswer(null, Ballot.Zero));
                break;
            case var _ when _divergedFrom is { } peer:
                ForwardRequests(message, peer);
                break;
            case ReadRequests reads:
                Learner.Tell(new ReadAt(reads.Batch, 0, TimeSpan.MaxValue));
                break;
            case Propose propose:
                OnClientRequest(propose.Batch);
                break;
            case Request request when BatchReader.TryValidateBlocks(request.Batch, out _):
                _pool.TryAdd(request, isAsked: false);
                _mining.Update(_tip);
                break;
            case Fetch fetch when IsPeer(fetch.From):
                OnFetch(fetch);
                break;
            case Persisted { Token: FinalEntry final }:
                _log.Written(final.Entry);
                Execute(final.Entry, final.IsAsked);
                break;
            case Persisted { Token: StoredBlocks stored }:
                _unwrittenBytes -= stored.Bytes;
                break;
            default:
                OnChainEvent(message);
                break;
        }
    }

    /// <summary>Handles the messages that can change the best chain or the last final block.</summary>
    private void OnChainEvent(object message)
    {
        switch (message)
        {
            case RolesStarted:
                Recover();
                break;
            case Mining.Found:
                OnProofFound();
                break;
            case Blocks blocks when IsPeer(blocks.From):
                OnBlocks(blocks);
                break;
            case View view when IsPeer(view.From):
                OnView(view);
                break;
            case Persisted { Token: ViewPublisher.Written written }:
                _publisher.OnDurable(written);
                _finality.Hear(written.View);
                break;
            case Behind behind when IsPeer(behind.From):
                OnBehind(behind);
                break;
            case Learned learned:
                _log.Handle(learned);
                AnswerLearned(learned.Entries);
                break;
            case Tick:
                OnTick();
                break;
            case var _ when !_log.Handle(message):
                Unhandled(message);
                return;
        }

        if (_divergedFrom is null)
        {
            Advance();
        }
    }

    private bool IsPeer(ReplicaId id) => id != _context.Self && _context.Quorums.IndexOf(id) >= 0;

    private void Recover()
    {
        _log.Handle(RolesStarted.Instance);
        while (_log.TryGet(_log.Decided + 1, out var entry))
        {
            Execute(entry, isAsked: false);
        }

        var blocks = BlockchainJournal.ReadBlocks(_context.Store).ToList();
        blocks.ForEach(_tree.Add);
        _tree.Connect();
        Store([.. blocks.Where(block => !_tree.Ancestors(block.Id).Any()).Select(BlockchainJournal.Delete)]);
        _finality.Rebase();
        ChooseTip();
        _publisher.Publish(OwnView);
        _mining.Update(_tip);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.RetransmitInterval);
    }

    // Steps 1 to 3: new requests are broadcast, and each node works on a proof of work for a block of them.

    private void OnClientRequest(Batch batch)
    {
        var request = batch.ToRequest();
        if (_pool.TryAdd(request, isAsked: true))
        {
            _context.Links.Broadcast(request);
        }
        else
        {
            Gateway.Tell(new ProposalRefused(batch, RefusalReason.Overloaded, null));
        }

        _mining.Update(_tip);
    }

    // Step 4: a node that finds a proof of work broadcasts the block.

    private void OnProofFound()
    {
        if (_catchingUp is not { IsMiningPaused: true } && HasRoomForBlocks && _mining.CreateBlock(_tip) is { } block
            && _tree.IsNew(block.Id))
        {
            _minedCount++;
            _tree.Add(block);
            ConnectOrphans();
            _context.Links.Broadcast(new Blocks(_context.Self, [block]));
        }

        _mining.Restart(_tip);
    }

    // Step 5: nodes accept only valid blocks, and request those that they have missed.

    private void OnBlocks(Blocks blocks)
    {
        if (blocks.Chain.Count == 0 || !HasRoomForBlocks)
        {
            return;
        }

        foreach (var block in blocks.Chain.Where(block => _tree.IsNew(block.Id)))
        {
            if (!block.IsValid(_options.Difficulty))
            {
                _invalidCount++;
                ConnectOrphans();
                return;
            }

            _tree.Add(block);
        }

        ConnectOrphans();
        FetchMissing(blocks.Chain[^1].Id, blocks.From);
    }

    private void ConnectOrphans()
    {
        var connected = _tree.Connect();
        Store([.. connected.Select(BlockchainJournal.Put)], connected.Sum(static block => (long)block.Size));
    }

    /// <summary>The journal keeps the order, so these writes are durable before any later vote.</summary>
    private void Store(JournalWrite[] writes, long bytes = 0)
    {
        if (writes.Length > 0)
        {
            _unwrittenBytes += bytes;
            _context.Journal.Tell(new Persist(writes, new StoredBlocks(bytes)));
        }
    }

    /// <summary>Asks the peer for the missing blocks of a chain that it has.</summary>
    private void FetchMissing(BlockId tip, ReplicaId peer)
    {
        var missing = _tree.BelowOrphans(tip);
        if (_tree.Has(missing))
        {
            return;
        }

        if (missing.Height <= _tree.Root.Height)
        {
            // The chain forks below the last final block. Votes overrule any weight; without them, weight decides.
            if (!_options.HasVotes && tip.Outweighs(_tip))
            {
                Diverge(tip, peer);
            }
        }
        else if (HasRoomForBlocks && _fetched.Count < MaxFetchesPerTick && _fetched.Add((missing, peer)))
        {
            _context.Links.Send(peer, new Fetch(_context.Self, missing, _tip, _tree.Root));
        }
    }

    private void OnFetch(Fetch fetch)
    {
        if (fetch.Wanted.Height <= _tree.Root.Height)
        {
            var isRival = BlockchainJournal.HasRival(_context.Store, fetch.Final);
            _context.Links.Send(fetch.From, new Behind(_context.Self, _tree.Root, isRival));
        }
        else if (_tree.Has(fetch.Wanted))
        {
            var bytes = LogKeeper.ChunkBytes;
            var chain = _tree.Ancestors(fetch.Wanted).TakeWhile((block, index) =>
                ((bytes -= block.Size) >= 0 && !_tree.Extends(fetch.Tip, block.Id)) || index == 0);
            _context.Links.Send(fetch.From, new Blocks(_context.Self, [.. chain.Reverse()]));
        }
    }

    // Step 6: nodes work on the heaviest chain.

    /// <summary>Moves the tip and the last final block as far as the known blocks and votes allow.</summary>
    private void Advance()
    {
        var before = (_tip, _tree.Root);
        if (_catchingUp is { Goal: var goal } && goal.Height <= _log.Decided)
        {
            // A snapshot does not list its requests. Those with a client at this node are mined again.
            _pool.Remove(request => !_pool.IsAsked(request));
            MoveRoot(goal);
        }

        if (_options.HasVotes)
        {
            Vote();
        }
        else
        {
            ChooseTip();
            MakeFinal(DeepBlock);
        }

        if (before != (_tip, _tree.Root))
        {
            _mining.Update(_tip);
        }
    }

    private void ChooseTip()
    {
        var best = _tree.Heaviest(through: _finality.Own.Lock);
        if (best == _tip)
        {
            return;
        }

        if (!_tree.Has(best))
        {
            throw new InvariantException(
                "the best chain contains the last final block", $"{best} does not extend {_tree.Root}");
        }

        _reorganizationCount += _tree.Extends(best, _tip) ? 0 : 1;
        (_tip, _mayOpenRound) = (best, true);
    }

    // Finality: deep blocks are voted on, and final blocks become the slots of the log.

    private void OnView(View view)
    {
        _finality.Hear(view);
        foreach (var id in view.Named())
        {
            FetchMissing(id, view.From);
        }
    }

    private void Vote()
    {
        MakeFinal(_finality.Conclude());
        ChooseTip();
        var step = _finality.Own.Step;
        _finality.Prevote(DeepBlock, _mayOpenRound);
        _mayOpenRound &= _finality.Own.Step == step;
        _finality.Precommit();
        if (_finality.Own.Prevote is not null && _finality.Own.Step != _publisher.LastWritten?.Votes.Step)
        {
            _publisher.Publish(OwnView);
        }
    }

    /// <summary>Appends the chain up to this block to the log, if the log has room.</summary>
    private void MakeFinal(BlockId final)
    {
        if (final == _tree.Root || _log.IsDiskBehind || (final.Height > _log.Decided && !_log.CanHold(final.Height)))
        {
            return;
        }

        foreach (var block in _tree.Ancestors(final).TakeWhile(block => block.Id.Height > _log.Decided).Reverse())
        {
            var entry = new LogEntry(block.Id.Height, new Ballot(1, block.Miner), block.ToBatch());
            var token = new FinalEntry(entry, block.Requests.Any(_pool.IsAsked));
            _log.Write(entry, token, BlockchainJournal.Final(block.Id));
        }

        var done = _tree.Requests(final);
        _pool.Remove(request => done.Contains(request.Hash));
        _forkCount += _tree.Forks(final.Height);
        MoveRoot(final);
    }

    private void MoveRoot(BlockId final)
    {
        if (!_tree.Extends(_tip, final))
        {
            _reorganizationCount += _tree.Has(final) && !_tree.Extends(final, _tip) ? 1 : 0;
            _tip = final;
        }

        var old = BlockchainJournal.Forget(_tree.Root.Height, final.Height);
        Store([BlockchainJournal.Final(final), .. old, .. _tree.MoveRoot(final).Select(BlockchainJournal.Delete)]);
        _finality.Rebase();
        _mayOpenRound = true;
        if (_catchingUp?.Goal.Height <= final.Height)
        {
            _catchingUp = null;
        }

        ConnectOrphans();
    }

    /// <summary>The log entry of a final block is durable.</summary>
    private void Execute(LogEntry entry, bool isAsked)
    {
        if (!_options.HasVotes)
        {
            _context.Observer.Accepted(_context.Self, "", entry.Slot, new Ballot(1, _context.Self), entry.Batch);
        }

        _log.Decide(entry.Slot, isAsked ? _context.Self : entry.Ballot.Owner);
    }

    /// <summary>Recovers from lost messages: a view repeats the votes, and makes peers fetch missing blocks.</summary>
    private void OnTick()
    {
        _publisher.OnTick(OwnView);
        _mayOpenRound = true;
        _catchingUp?.OnTick();
        if (_fetched.Count == 0 || !_context.Saturation.MayBeQueued(_fetchedSince, Now))
        {
            _fetched.Clear();
            _fetchedSince = Now;
        }

        if (_tree.Bytes > TreeBytes)
        {
            PruneForks();
        }

        // A learner skips decisions while it installs a snapshot.
        Learner.Tell(new CommitSeen(_log.Decided, _context.Self));
    }

    /// <summary>Deletes the forks that no member's view names.</summary>
    private void PruneForks()
    {
        var views = _finality.Views.Append(OwnView).Append(_publisher.LastWritten ?? OwnView);
        Store([.. _tree.KeepOnly(views.SelectMany(static view => view.Named())).Select(BlockchainJournal.Delete)]);
    }

    // Catching up: peers keep final blocks only in their logs, which the learner fetches.

    private void OnBehind(Behind behind)
    {
        if (behind.Final.Height <= _tree.Root.Height || _tree.Has(behind.Final))
        {
            return;
        }

        if (behind.IsRival)
        {
            Diverge(behind.Final, behind.From);
            return;
        }

        // The first goal stays, because under load the newest one would always be ahead of the log.
        _catchingUp = new CatchingUp(_catchingUp?.Goal ?? behind.Final);
        Learner.Tell(new CommitSeen(behind.Final.Height, behind.From));
    }

    /// <summary>Entries from a peer's log were executed without answers. The sessions have their results.</summary>
    private void AnswerLearned(IReadOnlyList<LogEntry> entries)
    {
        var executed = entries.SelectMany(static entry => CommandsOf(entry.Batch)).ToHashSet();
        var done = _pool.Remove(request => _pool.IsAsked(request) && executed.IsSupersetOf(CommandsOf(request.Batch)));
        foreach (var request in done)
        {
            Learner.Tell(new Learn(entries[^1].Slot, entries[^1].Ballot, entries[^1].Batch, request.Batch));
        }
    }

    private static List<(ulong Session, long Sequence)> CommandsOf(Batch batch)
    {
        var commands = new List<(ulong, long)>();
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                commands.Add((reader.Session, reader.Sequence));
            }
        }

        return commands;
    }

    // Diverged: answers cannot be taken back, so this node cannot follow a deep reorganization.

    private void Diverge(BlockId heavier, ReplicaId peer)
    {
        if (_divergedFrom is null)
        {
            _divergedFrom = peer;
            _deepReorganizations.Add();
            Timers.CancelAll();
            Context.GetLogger().Warning(
                "Deep reorganization: the heavier chain {0} of {1} lacks block {2}, which is final on this replica. "
                + "Acknowledged writes may be lost, and this replica now only forwards requests.",
                heavier, peer, _tree.Root);
        }
    }

    private void ForwardRequests(object message, ReplicaId peer)
    {
        if (message is Propose propose)
        {
            Gateway.Tell(new PassOn(peer, propose.Asked, propose.Hops, propose.Batch));
        }
        else if (message is ReadRequests reads)
        {
            Gateway.Tell(new ReadsRefused(reads.Batch, RefusalReason.NoLeader, peer));
        }
    }

    protected override RoleStatus Status() => StatusOf(BlockchainProtocol.Role,
        ("tip", _tip),
        ("final", _tree.Root),
        ("work", _tip.Work),
        ("round", _options.HasVotes ? _finality.Own.Round : 0),
        ("mined", _minedCount),
        ("forks", _forkCount),
        ("reorganizations", _reorganizationCount),
        ("deep_reorganizations", _deepReorganizations),
        ("invalid", _invalidCount),
        ("pool_bytes", _pool.Bytes),
        ("block_bytes", _tree.Bytes),
        ("orphan_bytes", _tree.OrphanBytes));

    /// <summary>This node waits for the log, and for a few ticks does not mine on its stale tip.</summary>
    private sealed class CatchingUp(BlockId goal)
    {
        private int _pausedTicks = 3;

        /// <summary>A peer's final block above the root. It becomes the root when the log reaches it.</summary>
        public BlockId Goal => goal;

        public bool IsMiningPaused => _pausedTicks > 0;

        public void OnTick() => _pausedTicks = Math.Max(0, _pausedTicks - 1);
    }

    /// <summary>A journal token.</summary>
    private sealed record StoredBlocks(long Bytes);

    /// <summary>A journal token: the log entry of a final block, and whether a client here waits for it.</summary>
    private sealed record FinalEntry(LogEntry Entry, bool IsAsked);
}

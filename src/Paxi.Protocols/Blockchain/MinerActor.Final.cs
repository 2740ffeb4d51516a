using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Blockchain;

/// <content>From the best chain to the log: depth, votes, and the start from the disk.</content>
internal sealed partial class MinerActor
{
    /// <summary>The last view that went to the journal.</summary>
    private View? _written;
    private bool _isWriting;
    private bool _hasSpoken;

    /// <summary>A round that brought nothing is followed by the next only after news or a tick.</summary>
    private bool _mayOpen;

    private View Current => new(_context.Self, _tip, _tree.Root, _finality.Own);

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
        Store([.. blocks.Where(block => !_tree.Down(block.Id).Any()).Select(BlockchainJournal.Delete)]);
        _finality.Rebase();
        ChooseTip();
        Speak();
        Mine();
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.RetransmitInterval);
    }

    private void Advance()
    {
        if (_winner is not null)
        {
            return;
        }

        var before = (_tip, _tree.Root);
        if (_goal is { } goal && goal.Height <= _log.Decided)
        {
            // Which requests a snapshot has brought is not known. Those that somebody waits for here are mined again.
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
            Confirm(_tree.At(_tip, Deep));
        }

        if (before != (_tip, _tree.Root))
        {
            Mine();
        }
    }

    private void ChooseTip()
    {
        var best = _tree.Heaviest(through: _finality.Own.Lock);
        if (best != _tip)
        {
            _reorganizations += _tree.Extends(best, _tip) ? 0 : 1;
            (_tip, _mayOpen) = (best, true);
        }
    }

    private void Vote()
    {
        Confirm(_finality.Conclude());
        ChooseTip();
        var step = _finality.Own.Step;
        _finality.Prevote(_tree.At(_tip, Deep), _mayOpen);
        _mayOpen &= _finality.Own.Step == step;
        _finality.Precommit();
        if (_finality.Own.Prevote is not null && _finality.Own.Step != _written?.Votes.Step)
        {
            Speak();
        }
    }

    /// <summary>Tells all where this replica stands, once that is on the disk.</summary>
    private void Speak()
    {
        if (_isWriting)
        {
            return;
        }

        var view = Current;
        if (view == _written)
        {
            _context.Links.Broadcast(view);
            return;
        }

        (_written, _isWriting) = (view, true);
        var said = new Said(view, [.. _tree.Down(view.Votes.Precommit ?? view.Final).Reverse()]);
        _context.Journal.Tell(new Persist([BlockchainJournal.Put(view.Votes)], said));
    }

    private void OnSaid(Said said)
    {
        // Nobody owns a round; to the observer it is one ballot of all.
        var ballot = new Ballot(unchecked((uint)said.View.Votes.Round), _context.Members[0]);
        foreach (var block in _context.Observer.Watches ? said.Precommitted : [])
        {
            _context.Observer.Accepted(_context.Self, "", block.Id.Height, ballot, block.ToBatch());
        }

        (_isWriting, _hasSpoken) = (false, true);
        _finality.Hear(said.View);
        _context.Links.Broadcast(said.View);
    }

    /// <summary>Repairs all loss: a view makes others fetch what they lack, and has the votes.</summary>
    private void OnTick()
    {
        if (!_hasSpoken)
        {
            Speak();
        }

        (_hasSpoken, _mayOpen, _catchUpTicks) = (false, true, Math.Max(0, _catchUpTicks - 1));
        if (_fetched.Count == 0 || !_context.Saturation.MayBeQueued(_fetchedSince, Now))
        {
            _fetched.Clear();
            _fetchedSince = Now;
        }

        Sweep();

        // A learner passes over what is decided while it installs a snapshot.
        Learner.Tell(new CommitSeen(_log.Decided, _context.Self));
    }

    /// <summary>The chain up to that block is final: it goes into the log.</summary>
    private void Confirm(BlockId final)
    {
        if (final == _tree.Root || _log.IsDiskBehind || (final.Height > _log.Decided && !_log.CanHold(final.Height)))
        {
            return;
        }

        foreach (var block in _tree.Down(final).TakeWhile(block => block.Id.Height > _log.Decided).Reverse())
        {
            var entry = new LogEntry(block.Id.Height, new Ballot(1, block.Miner), block.ToBatch());
            _log.Write(entry, new Confirmed(entry, block.Requests.Any(_pool.IsAsked)), BlockchainJournal.Final(block.Id));
        }

        var done = _tree.Requests(final);
        _pool.Remove(request => done.Contains(request.Hash));
        _forks += _tree.Forks(final.Height);
        MoveRoot(final);
    }

    private void MoveRoot(BlockId final)
    {
        if (!_tree.Extends(_tip, final))
        {
            _reorganizations += _tree.Has(final) && !_tree.Extends(final, _tip) ? 1 : 0;
            _tip = final;
        }

        var old = BlockchainJournal.Forget(_tree.Root.Height, final.Height);
        Store([BlockchainJournal.Final(final), .. old, .. _tree.MoveRoot(final).Select(BlockchainJournal.Delete)]);
        _finality.Rebase();
        _mayOpen = true;
        if (_goal?.Height <= final.Height)
        {
            (_goal, _catchUpTicks) = (null, 0);
        }

        Connect();
    }

    /// <summary>The entry of a final block is on the disk.</summary>
    private void Execute(LogEntry entry, bool isAsked)
    {
        if (!_options.HasVotes)
        {
            _context.Observer.Accepted(_context.Self, "", entry.Slot, new Ballot(1, _context.Self), entry.Batch);
        }

        _log.Decide(entry.Slot, isAsked ? _context.Self : entry.Ballot.Owner);
    }

    /// <summary>What came from another's log was executed without results; the sessions have them.</summary>
    private void AnswerLearned(IReadOnlyList<LogEntry> entries)
    {
        var executed = entries.SelectMany(static entry => CommandsOf(entry.Batch)).ToHashSet();
        foreach (var request in _pool.Remove(request => _pool.IsAsked(request) && executed.IsSupersetOf(CommandsOf(request.Batch))))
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

    private sealed record Said(View View, Block[] Precommitted);

    private sealed record Confirmed(LogEntry Entry, bool IsAsked);
}

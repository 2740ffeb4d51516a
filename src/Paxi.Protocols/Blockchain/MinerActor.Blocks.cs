using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;

namespace Paxi.Protocols.Blockchain;

/// <content>Blocks of others: checking, keeping, and fetching what is missing.</content>
internal sealed partial class MinerActor
{
    private const int MostFetchesPerTick = 256;
    private const int CatchUpTicks = 3;

    /// <summary>What was asked of whom since the last tick at which no answer was queued.</summary>
    private readonly HashSet<(BlockId, ReplicaId)> _fetched = [];
    private TimeSpan _fetchedSince;
    private long _unwrittenBytes;

    /// <summary>A final block of another replica: it becomes the root when the log has come that far.</summary>
    private BlockId? _goal;

    /// <summary>For so many more ticks this replica waits for the log, and does not mine on a stale tip.</summary>
    private int _catchUpTicks;

    /// <summary>After a deep reorganization: who has the heavier chain.</summary>
    private ReplicaId? _winner;

    /// <summary>Bytes for a full chain of each member.</summary>
    private long Room => 2L * MostOpenBytes * _context.Members.Length;

    /// <summary>The view of a member names four chains at most.</summary>
    private bool TakesBlocks => _unwrittenBytes < LogKeeper.MostUnwrittenBytes && _tree.Bytes < 4 * Room;

    private void OnBlocks(Blocks blocks)
    {
        if (blocks.Chain.Count == 0 || !TakesBlocks)
        {
            return;
        }

        foreach (var block in blocks.Chain.Where(block => _tree.IsNew(block.Id)))
        {
            if (!block.IsValid(_options.Difficulty))
            {
                _invalid++;
                Connect();
                return;
            }

            _tree.Add(block);
        }

        Connect();
        Want(blocks.Chain[^1].Id, blocks.From);
    }

    private void OnView(View view)
    {
        _finality.Hear(view);
        foreach (var id in view.Named())
        {
            Want(id, view.From);
        }
    }

    private void Connect()
    {
        var connected = _tree.Connect();
        Store([.. connected.Select(BlockchainJournal.Put)], connected.Sum(static block => (long)block.Size));
    }

    /// <summary>The journal keeps the order, so these are durable before any vote that follows.</summary>
    private void Store(JournalWrite[] writes, long bytes = 0)
    {
        if (writes.Length > 0)
        {
            _unwrittenBytes += bytes;
            _context.Journal.Tell(new Persist(writes, new Stored(bytes)));
        }
    }

    /// <summary>Asks for what is missing of a chain that the peer has.</summary>
    private void Want(BlockId id, ReplicaId peer)
    {
        var missing = _tree.BelowOrphans(id);
        if (_tree.Has(missing))
        {
            return;
        }

        if (missing.Height <= _tree.Root.Height)
        {
            // It passes the root by. Votes overrule any weight; without them the heavier chain is the true one.
            if (!_options.HasVotes && id.Outweighs(_tip))
            {
                GiveUp(id, peer);
            }
        }
        else if (TakesBlocks && _fetched.Count < MostFetchesPerTick && _fetched.Add((missing, peer)))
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
            var chain = _tree.Down(fetch.Wanted).TakeWhile((block, index) =>
                ((bytes -= block.Size) >= 0 && !_tree.Extends(fetch.Tip, block.Id)) || index == 0);
            _context.Links.Send(fetch.From, new Blocks(_context.Self, [.. chain.Reverse()]));
        }
    }

    private void OnBehind(Behind behind)
    {
        if (behind.Final.Height <= _tree.Root.Height || _tree.Has(behind.Final))
        {
            return;
        }

        if (behind.IsRival)
        {
            GiveUp(behind.Final, behind.From);
            return;
        }

        // The first goal stays: under load the newest would always be ahead of the log.
        (_goal, _catchUpTicks) = (_goal ?? behind.Final, CatchUpTicks);
        Learner.Tell(new CommitSeen(behind.Final.Height, behind.From));
    }

    /// <summary>Forks that nobody stands on go when they take too much room.</summary>
    private void Sweep()
    {
        if (_tree.Bytes > Room)
        {
            var named = _finality.Views.Append(Current).Append(_written ?? Current).SelectMany(static view => view.Named());
            Store([.. _tree.KeepOnly(named).Select(BlockchainJournal.Delete)]);
        }
    }

    /// <summary>A deep reorganization. Answers cannot be taken back, so this replica says so and stands aside.</summary>
    private void GiveUp(BlockId heavier, ReplicaId peer)
    {
        if (_winner is null)
        {
            _winner = peer;
            _deepReorganizations.Add();
            Timers.CancelAll();
            Context.GetLogger().Warning(
                "Deep reorganization: the heavier chain {0} of {1} lacks block {2}, which is final on this replica. "
                + "Acknowledged writes may be lost, and this replica now only forwards requests.",
                heavier, peer, _tree.Root);
        }
    }

    private sealed record Stored(long Bytes);
}

using Paxi.Actors.Quorums;

namespace Paxi.Protocols.Blockchain;

/// <summary>
/// Makes blocks final by voting, without a leader or a clock, so that a partition cannot undo them. A block is "deep"
/// when it has enough confirmations (see BlockchainMessages.cs). In each round a replica
/// <list type="number">
/// <item>prevotes the highest deep block of its best chain, or its lock if that is higher;</item>
/// <item>with the prevotes of a majority, precommits the highest block that a majority has prevoted;</item>
/// <item>with the precommits of a majority, takes the highest block that a majority has precommitted as final, and
/// the highest single precommit as its lock for the next round. Its best chain must contain its lock.</item>
/// </list>
/// Majorities intersect, so a round's precommits lie on one chain, and a replica that leaves the round has seen one at
/// or above each block that became final in it. All later locks, and so all votes, are at or above that block.
/// </summary>
internal sealed class Finality(BlockTree tree, QuorumSystem quorums, Votes stored)
{
    /// <summary>The latest view of each member. This replica's own is included once it is durable.</summary>
    private readonly View?[] _views = new View?[quorums.Members.Length];

    public Votes Own { get; private set; } = stored;

    public IEnumerable<View> Views => _views.OfType<View>();

    public void Hear(View view)
    {
        ref var known = ref _views[quorums.IndexOf(view.From)];
        known = known?.Votes.Step > view.Votes.Step ? known : view;
    }

    /// <summary>
    /// Replaces this replica's votes for removed blocks with votes for the new root. Such a vote supports only final
    /// blocks, and peers can count it without fetching blocks that no longer exist.
    /// </summary>
    public void Rebase()
    {
        BlockId? Rebased(BlockId? vote) => vote is { } id && !tree.Has(id) ? tree.Root : vote;
        Own = new Votes(Own.Round, Rebased(Own.Lock)!.Value, Rebased(Own.Prevote), Rebased(Own.Precommit));
    }

    /// <summary>Step 1, if this replica has a reason to open the round or another one has opened it.</summary>
    public void Prevote(BlockId deep, bool mayOpen)
    {
        if (Own.Prevote is not null)
        {
            return;
        }

        var hasWork = Own.Lock != tree.Root || tree.Ancestors(deep).Any(static block => block.Requests.Count > 0);
        if ((mayOpen && hasWork) || Views.Any(view => view.Votes.Round == Own.Round && view.Votes.Prevote is not null))
        {
            Own = Own with { Prevote = deep.Height > Own.Lock.Height ? deep : Own.Lock };
        }
    }

    /// <summary>Step 2.</summary>
    public void Precommit()
    {
        if (Own is { Prevote: not null, Precommit: null } && Tally(static votes => votes.Prevote) is { } count)
        {
            Own = Own with { Precommit = count.Agreed };
        }
    }

    /// <summary>Step 3. It also adopts the round, lock and final block of a replica that is ahead.</summary>
    /// <returns>The highest block of the tree that is known to be final.</returns>
    public BlockId Conclude()
    {
        var final = tree.Root;
        if (Tally(static votes => votes.Precommit) is { } count)
        {
            (final, Own) = (count.Agreed, new Votes(Own.Round + 1, count.Highest));
        }

        foreach (var view in _views)
        {
            if (view?.Final.Height > final.Height && tree.Has(view.Final))
            {
                final = view.Final;
            }

            if (view?.Votes.Round > Own.Round && CountableVote(view.Votes.Lock) is { } locked)
            {
                Own = new Votes(view.Votes.Round, locked);
            }
        }

        return final;
    }

    /// <summary>A vote counts only if its chain is stored here, so a majority stores each final block.</summary>
    private BlockId? CountableVote(BlockId? vote) =>
        vote is not { } id ? null : id.Height <= tree.Root.Height ? tree.Root : tree.Has(id) ? id : null;

    /// <summary>Counts this round's prevotes or precommits; null unless a majority has voted.</summary>
    private (BlockId Agreed, BlockId Highest)? Tally(Func<Votes, BlockId?> kind)
    {
        Span<BlockId?> votes = stackalloc BlockId?[_views.Length];
        var (voters, highest) = (VoteSet.Empty, tree.Root);
        for (var member = 0; member < votes.Length; member++)
        {
            // A vote that was rebased must not be mistaken for one that was cast, so the voter's root must be final
            // here.
            votes[member] = _views[member] is { } view && view.Votes.Round == Own.Round
                && view.Final.Height <= tree.Root.Height ? CountableVote(kind(view.Votes)) : null;
            if (votes[member] is { } vote)
            {
                (voters, highest) = (voters.With(member), vote.Height > highest.Height ? vote : highest);
            }
        }

        return quorums.IsPhase2Quorum(voters) ? (Agreed(votes), highest) : null;
    }

    private BlockId Agreed(ReadOnlySpan<BlockId?> votes)
    {
        var (agreed, support) = (tree.Root, new Dictionary<BlockId, VoteSet>());
        for (var member = 0; member < votes.Length; member++)
        {
            foreach (var block in tree.Ancestors(votes[member] ?? tree.Root))
            {
                var voters = support[block.Id] = support.GetValueOrDefault(block.Id, VoteSet.Empty).With(member);
                agreed = block.Id.Height > agreed.Height && quorums.IsPhase2Quorum(voters) ? block.Id : agreed;
            }
        }

        return agreed;
    }
}

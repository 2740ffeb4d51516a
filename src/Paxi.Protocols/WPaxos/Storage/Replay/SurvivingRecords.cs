using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Chooses the records whose parts take effect in a <see cref="VoteReplay"/>. The vote for a part does not show that
/// the other parts got any, so executing it alone could apply half of a transaction that never committed. A record
/// survives if it is known to be decided, or if the replay reaches all its parts.
/// </summary>
internal static class SurvivingRecords
{
    /// <param name="votes">The votes of all objects that are replayed. Those of each object are sorted by slot.</param>
    /// <param name="stateOf">Returns an object's last executed slot and its tie, before any vote is executed.</param>
    /// <param name="receipts">Those of the same states. They are read only if the votes leave a record open.</param>
    public static HashSet<TransactionId> Find(
        IEnumerable<Proposal> votes, Func<ObjectKey, (long Slot, Share? Tie)> stateOf, IEnumerable<Receipt> receipts)
    {
        var surviving = new HashSet<TransactionId>();
        var reached = new List<Proposal>();
        foreach (var log in votes.GroupBy(static vote => vote.Place.Object).Where(static log => log.Any(IsPart)))
        {
            // Replicas delete the votes for executed slots at different times, so those must not affect the result.
            var (executed, tie) = stateOf(log.Key);
            Proposal[] open = [.. log.Where(vote => vote.Place.Slot > executed)];
            surviving.UnionWith(open.Where((vote, at) => IsPart(vote) && IsDecided(vote, open.Skip(at))).Select(IdOf));
            reached.AddRange(Reachable(open, executed, tie).Where(IsPart));
        }

        surviving.UnionWith(reached.GroupBy(IdOf).Where(IsComplete).Select(static parts => parts.Key));
        var inDoubt = reached.Select(IdOf).Except(surviving).ToHashSet();
        if (inDoubt.Count > 0)
        {
            surviving.UnionWith(receipts.Select(static receipt => receipt.Id).Where(inDoubt.Contains));
        }

        return surviving;
    }

    private static bool IsPart(Proposal vote) => vote.Share is { Kind: ShareKind.Part };

    private static TransactionId IdOf(Proposal part) => part.Share!.Id;

    /// <summary>
    /// Whether a later vote states the slot as decided (rule 3 in TransactionMessages.cs). If that vote has a higher
    /// ballot, the decided value may be a no-op that this journal lacks.
    /// </summary>
    private static bool IsDecided(Proposal part, IEnumerable<Proposal> log) =>
        log.Any(later => later.Decided >= part.Place.Slot && later.Place.Ballot <= part.Place.Ballot);

    /// <summary>Only the primary's part names all objects of the record.</summary>
    private static bool IsComplete(IEnumerable<Proposal> parts) =>
        parts.FirstOrDefault(static part => part.Place.Object == part.Share!.Primary.Object) is { } primary
        && parts.Count() == primary.Share!.Places.Count;

    /// <summary>The votes that <see cref="VoteReplay.TryExecute"/> accepts, whichever parts become no-ops.</summary>
    private static IEnumerable<Proposal> Reachable(Proposal[] log, long executed, Share? tie)
    {
        foreach (var vote in log)
        {
            if (vote.Place.Slot != ++executed || !TwoPhaseExecutor.MayFollow(tie, vote.Share))
            {
                yield break;
            }

            yield return vote;
            tie = vote.Share is { Ties: true } ? vote.Share : null;
        }
    }
}

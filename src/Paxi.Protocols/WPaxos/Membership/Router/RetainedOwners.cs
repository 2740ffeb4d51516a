using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The state that a router passes in memory to the router of an epoch with the same quorums. Phase 1 remains valid
/// there, so its objects stay available even if a zone that phase 1 needs is down.
/// </summary>
/// <param name="Unexecuted">The decisions that may not have reached the learner.</param>
internal sealed record RetainedOwners(
    OwnerTable Table, Neighbours Neighbours, OwnerLeases Leases, ContendedObjects Contended, long LastRound,
    Proposal[] Unexecuted)
{
    /// <summary>The held ranges. They need the table, which has the keys that were created in them.</summary>
    public required HeldRanges Ranges { get; init; }

    /// <summary>The objects that still have to return to their home zones.</summary>
    public ObjectKey[] AwayFromHome { get; init; } = [];

    /// <summary>The parts of the joint rounds in progress, whether or not their actors have proposed them.</summary>
    public Proposal[] Parts { get; init; } = [];

    /// <summary>Collects the state of a router that has stopped.</summary>
    public static RetainedOwners Of(
        RouterContext router, OwnerTable table, Announcer announcer, RouterReads reads, RouterMoves moves,
        Coordinator transactions) =>
        new(table, router.Neighbours, reads.Leases, router.Contended, router.LastRound, announcer.Unexecuted())
        {
            Ranges = router.Ranges,
            AwayFromHome = moves.Returns.ToArray(),
            Parts = transactions.PartsInProgress(),
        };

    /// <summary>Passes the state to the parts of the next router, which already uses <see cref="Table"/>.</summary>
    public void Restore(RouterContext router, RouterReads reads, RouterMoves moves)
    {
        router.LastRound = LastRound;
        router.Neighbours.Resume(Neighbours);
        router.Contended.Resume(Contended);
        router.Ranges.Resume(Ranges);
        reads.Leases.Resume(Leases);
        Array.ForEach(AwayFromHome, moves.Returns.Postpone);
    }

    /// <summary>
    /// Prepares the owned objects to continue from the learner's executed slots. An owner must never propose two values
    /// for a slot in one ballot, so it gives an object up unless all its later proposals are known.
    /// </summary>
    public void Align(List<ObjectKey> erased, Func<ObjectKey, long> executedOf, Func<Place, Proposal?> voteAt)
    {
        erased.ForEach(Table.Erase);
        var known = Unexecuted.Concat(Parts).ToLookup(static proposal => proposal.Place);
        var stopped = Table.TakeStopped();
        AddUnproposedParts(stopped);
        foreach (var key in Unexecuted.Select(static proposal => proposal.Place.Object))
        {
            var row = Table[key];
            stopped.TryAdd(key, new StoppedOwner(row.Ballot, row.Decided, row.HasNewSlot, IsAtRest: true, []));
        }

        foreach (var (key, owner) in stopped)
        {
            if (Table[key] is { IsOwned: true } row && (owner?.Ballot != row.Ballot
                || !TryResume(key, owner, executedOf(key), place => known[place].FirstOrDefault() ?? voteAt(place))))
            {
                Table[key] = OwnerRow.Seen(row.Ballot, TimeSpan.Zero);
            }
        }
    }

    /// <summary>
    /// An actor may have stopped before it handled its <see cref="Put"/>. Without that part, the recovery would have to
    /// give up all objects of the round (rule 6 in TransactionMessages.cs).
    /// </summary>
    private void AddUnproposedParts(Dictionary<ObjectKey, StoppedOwner?> stopped)
    {
        foreach (var part in Parts)
        {
            var (key, ballot, slot) = part.Place;
            if (stopped.GetValueOrDefault(key) is { Open: [] } owner && owner.Ballot == ballot
                && owner.Decided == slot - 1)
            {
                stopped[key] = owner with { IsAtRest = false, Open = [part] };
            }
        }
    }

    private bool TryResume(ObjectKey key, StoppedOwner owner, long executed, Func<Place, Proposal?> proposalAt)
    {
        var unexecuted = new List<Proposal>();
        for (var slot = executed + 1; slot <= owner.Decided && proposalAt(new(key, owner.Ballot, slot)) is { } found;
            slot++)
        {
            unexecuted.Add(found);
        }

        if (executed + unexecuted.Count != owner.Decided)
        {
            return false;
        }

        Table[key] = OwnerRow.Owned(owner.Ballot, executed, owner.HasNewSlot);
        if (!owner.IsAtRest || unexecuted.Count > 0)
        {
            Table.Interrupted.Add(key, [.. unexecuted, .. owner.Open]);
        }

        return true;
    }
}

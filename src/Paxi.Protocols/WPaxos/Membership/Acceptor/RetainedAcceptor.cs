using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>The state that an acceptor passes in memory to the acceptor of the next epoch.</summary>
internal sealed record RetainedAcceptor(AcceptorTable Table, GrantedLeases? Leases, Dictionary<ReplicaId, long> Rounds)
{
    /// <summary>The deletions of the votes that the last checkpoints cover.</summary>
    public List<JournalWrite> VoteDeletions { get; } = [];

    /// <summary>Brings the table to the state that loading the journal would give, with few lookups.</summary>
    /// <param name="slots">The sum of the slots of all checkpoints, which is compared with the table's own.</param>
    public void Align(
        List<ObjectKey> erased, Func<ObjectKey, Place> checkpointOf, IEnumerable<Place> checkpoints, long slots)
    {
        erased.ForEach(Table.Remove);
        for (var index = 0; index < Table.Objects; index++)
        {
            if (Table.RowAt(index) is var row && (row.Votes is not null || row.Decided > row.Truncated))
            {
                Table.Reset(checkpointOf(Table.KeyAt(index)), VoteDeletions);
                row = Table.RowAt(index);
            }

            slots -= row.Truncated;
        }

        // No row is ahead of its checkpoint, so a different sum means that the acceptor has missed a checkpoint.
        foreach (var checkpoint in slots == 0 ? [] : checkpoints)
        {
            Table.Reset(checkpoint, VoteDeletions);
        }
    }

    public Proposal? VoteAt(Place place) =>
        Table.Find(place.Object).TryGetVote(place.Slot, out var vote) && vote.Ballot == place.Ballot
            ? vote.Proposal
            : null;
}

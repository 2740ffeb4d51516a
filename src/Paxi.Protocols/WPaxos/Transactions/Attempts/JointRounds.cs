using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Proposes the parts of a record, and tells their owner actors that they are decided only when all have a quorum (rule
/// 2 in TransactionMessages.cs).
/// </summary>
internal sealed class JointRounds(RunningAttempts attempts, OwnerPool owners)
{
    /// <param name="parts">One for each object of the attempt.</param>
    /// <param name="commands">The batch of the primary's slot.</param>
    public void Begin(Transaction attempt, Share[] parts, Batch commands)
    {
        attempt.Step = new Voting();
        attempt.Round = (parts, commands);
        for (var index = 0; index < parts.Length; index++)
        {
            attempts.Propose(attempt, index, BatchOf(index, commands), parts[index], isJoint: true);
        }

        // Failing would give up the ballots, and phase 1 may need more zones than this round does.
        attempt.Deadline = TimeSpan.MaxValue;
    }

    /// <param name="attempt">The attempt that has reserved the part's object.</param>
    /// <param name="notified">The members that were asked to vote.</param>
    public void OnQuorum(Transaction attempt, Proposal part, VoteSet notified)
    {
        // The votes of an earlier round of the same record are in other ballots, and do not count.
        if (attempt.Step is not Voting voting || part.Share!.Id != attempt.Id
            || attempt.Reserved[Array.BinarySearch(attempt.Objects, part.Place.Object)].Ballot != part.Place.Ballot)
        {
            return;
        }

        voting.Quorums[part.Place.Object] = new SlotDecided(part.Place.Ballot, part.Place.Slot, notified);
        if (voting.Quorums.Count == attempt.Objects.Length)
        {
            attempt.Step = new TransactionStep.Closing();
            Array.ForEach(attempt.Objects, key => owners.Tell(key, voting.Quorums[key]));
        }
    }

    /// <summary>What the owner actors propose for the attempt's joint round; empty if it has none.</summary>
    public static IEnumerable<Proposal> ProposalsOf(Transaction attempt) => attempt.Round is var (parts, commands)
        ? attempt.Places(after: 1).Select((place, index) =>
            new Proposal(place, BatchOf(index, commands), parts[index], Decided: place.Slot - 1))
        : [];

    private static Batch BatchOf(int index, Batch commands) => index == 0 ? commands : Batch.NoOp;

    /// <summary>Every part must get a quorum.</summary>
    private sealed record Voting : TransactionStep
    {
        /// <summary>If a recovery decides the record, the retry's dry run finds its outcome.</summary>
        public override bool MayRetry => true;

        public Dictionary<ObjectKey, SlotDecided> Quorums { get; } = [];
    }
}

using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Stores each key of an <see cref="InitialState"/> as a checkpoint at slot 1, in the first ballot of the first voter
/// of its placement rule. A journal looks the same after all replicas have executed such a slot and restarted. So the
/// key needs phase 1 like any other, and a range promise reports it as existing.
/// </summary>
internal static class InitialCheckpoints
{
    /// <exception cref="WireFormatException">The part is malformed.</exception>
    public static List<JournalWrite> Install(ReadOnlyMemory<byte> part, KeyQuorums quorums)
    {
        Ballot[] ballots = [.. quorums.Groups.Select(static group => Ballot.Zero.Next(FirstVoterOf(group)))];
        var writes = new List<JournalWrite>();
        for (var reader = new WireReader(part); !reader.End;)
        {
            var key = new ObjectKey(reader.Bytes().Span);
            writes.Add(WPaxosJournal.State(new Place(key, ballots[quorums.Of(key).Index], 1), reader.Bytes().Span));
        }

        return writes;
    }

    private static ReplicaId FirstVoterOf(KeyGroup group) =>
        group.Quorums.Members.Where((_, index) => group.Voters.Contains(index)).First();
}

using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Which votes around holds and commits are not proposed again.</summary>
public sealed class BuryTests
{
    private static readonly ReplicaId s_self = new(1, 1);
    private static readonly ObjectKey s_key = new("x");
    private static readonly Share s_commit = new(ShareKind.Commit, default, [], Batch.NoOp, []);

    [Fact]
    public void One_pass_discards_the_same_votes_as_a_comparison_of_every_pair()
    {
        var random = new SeededRandom(1);
        var buried = 0;
        for (var time = 0; time < 5_000; time++)
        {
            const int Executed = 2;
            var isTied = random.Next(4) == 0;
            var votes = Enumerable.Range(Executed + 1, 8).Where(_ => random.Next(5) > 0).Select(slot => new Proposal(
                new Place(s_key, new Ballot((uint)random.Next(1, 4), s_self), slot), Batch.NoOp,
                random.Next(3) == 0 ? s_commit : null, Math.Max(0, slot - random.Next(1, 5)))).ToList();
            var phase1 = new ObjectPhase1(new Ballot(9, s_self), Executed, QuorumSystem.Majority([s_self]));
            phase1.Add(0, new Promise(s_self, s_key, phase1.Ballot, Executed + 1, IsLast: true, 0, 0, votes));
            DeadVotes.Discard(phase1, Executed, isTied);

            var left = votes.FindAll(vote => !isTied || vote.Decided >= Executed);
            foreach (var begun in votes.Where(vote => vote.Share is not null && left.Contains(vote)))
            {
                foreach (var behind in left.FindAll(vote => vote.Decided < begun.Place.Slot && vote.Place.Slot > begun.Place.Slot))
                {
                    if (behind.Place.Ballot != begun.Place.Ballot)
                    {
                        left.Remove(behind.Place.Ballot < begun.Place.Ballot ? behind : begun);
                    }
                }
            }

            Assert.Equal(left, votes.Where(vote => phase1.VoteIn(vote.Place.Slot) is not null));
            Assert.Equal(left.Count == 0 ? Executed : left[^1].Place.Slot, phase1.Last);
            buried += votes.Count - left.Count;
        }

        Assert.InRange(buried, 1_000, int.MaxValue);
    }
}

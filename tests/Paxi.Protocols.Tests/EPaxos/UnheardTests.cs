using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Quorums;
using Paxi.Protocols.EPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>One of five hears all, and is sent 80 MiB of 1.5's commits. They depend on an instance that it has missed.</summary>
public sealed class UnheardTests
{
    private static readonly ReplicaId[] Members = [new(1, 1), new(1, 2), new(1, 3), new(1, 4), new(1, 5)];
    private static readonly Frontier Missed = Frontier.Empty.With(new(Members[3], 1));
    private static readonly Proposal Megabyte = new(Commands.Of(1, new Set("k", new byte[1 << 20])), 1, Missed, 0);

    [Theory]
    [InlineData("", 63)]
    [InlineData("1.2", 63)]
    [InlineData("1.5", 80)]
    [InlineData("1.2 1.3", 80)]
    public void The_backlog_is_bounded_unless_the_sender_or_a_majority_hears_the_replica(string heardBy, int taken)
    {
        var replica = new Lone(Members);
        foreach (var peer in Members[1..])
        {
            var hears = heardBy.Split(' ').Contains($"{peer}") ? VoteSet.All(5) : VoteSet.All(5).Without(0);
            replica.Parts.Take(new PeerHeartbeat(peer, hears, Frontier.Empty, Frontier.Empty, Frontier.Empty));
        }

        replica.Parts.OnTick();
        for (var index = 1; index <= 80; index++)
        {
            replica.Parts.Take(new Commit(Members[4], new(Members[4], index), IsNoOp: false, Megabyte, Missed));
        }

        Assert.Equal(taken, replica.Parts.Table[Members[4]].Count);
    }
}

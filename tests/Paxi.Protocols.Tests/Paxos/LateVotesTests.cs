using Paxi.Actors.Clients;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>
/// A leader stands still while its votes arrive and a rival begins. When it goes on, its acceptor may vote for the rival
/// before it counts those votes: then its learner has executed what no acceptor knows to be decided.
/// </summary>
public sealed class LateVotesTests
{
    private const int Seeds = 12;

    /// <summary>The rival dies, and the old leader leads again: it must not leave the others behind.</summary>
    [Fact]
    public void A_decision_that_only_one_learner_knows_reaches_the_other_replicas()
    {
        var ahead = 0;
        for (var seed = 1UL; seed <= Seeds; seed++)
        {
            using var cluster = new SimulatedCluster(
                new PaxosProtocol(), new ClusterOptions { Seed = seed, ShufflesReadyWork = true, Settings = "lease.duration = 0" });
            ahead += Run(cluster) ? 1 : 0;
            Advance(cluster, 15_000);
            Assert.True(cluster.HasConverged(), $"seed {seed}: the replicas have not executed the same");
            cluster.ThrowIfFailed();
        }

        Assert.True(ahead > 0, "no learner was ahead of its acceptor");
    }

    /// <returns>Whether the learner of the old leader has executed more than its acceptor knows to be decided.</returns>
    private static bool Run(SimulatedCluster cluster)
    {
        cluster.Start();
        var client = cluster.AddClient();
        client.Execute(new Set("k", "old"u8.ToArray()));
        Advance(cluster, 100);
        var old = cluster.Leader!.Value;
        var others = cluster.Replicas.Where(id => id != old).ToArray();
        foreach (var other in others)
        {
            cluster.Network.Link(other, old).IsHeld = true;
        }

        client.Send(new Set("k", "late"u8.ToArray()), static _ => { });
        Advance(cluster, 20);
        cluster.Node(old).Pause();

        // Nobody but the old leader hears what the rival proposes.
        cluster.Elected += () =>
        {
            if (cluster.Leader != old)
            {
                cluster.Network.Link(cluster.Leader!.Value, others.First(id => id != cluster.Leader)).IsCut = true;
            }
        };
        cluster.World.Run(() => cluster.Leader != old, TimeSpan.FromSeconds(10));
        Advance(cluster, 20);
        var rival = cluster.Leader!.Value;
        var third = others.First(id => id != rival);
        cluster.Node(rival).Crash();
        cluster.Node(third).Pause();
        foreach (var other in others)
        {
            var link = cluster.Network.Link(other, old);
            while (link.HeldCount > 0)
            {
                link.Deliver();
            }

            link.IsHeld = false;
        }

        cluster.Node(old).Resume();
        Advance(cluster, 50);
        var status = cluster.StatusOf(old)!;
        var isAhead = long.Parse(status.Find(PaxosRoles.Learner, "executed")!) > long.Parse(status.Find(PaxosRoles.Acceptor, "decided")!);

        // The old leader is the first to miss the rival.
        Advance(cluster, 1_500);
        cluster.Node(third).Resume();
        Advance(cluster, 1_000);
        cluster.Network.Heal();
        cluster.Node(rival).Start();
        return isAhead;
    }

    private static void Advance(SimulatedCluster cluster, double milliseconds) =>
        cluster.World.Advance(TimeSpan.FromMilliseconds(milliseconds));
}

using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>4.1 joins while the voters keep the lists of sweeps for 3.1, which is down.</summary>
[Trait("Category", "medium")]
public sealed class JoinHistoryTests : SweepScenario
{
    private const byte HistoryTable = 7;

    private static readonly ReplicaId s_joiner = ReplicaId.Parse("4.1");

    public JoinHistoryTests()
    {
        Start();
        Do("3.1", new Set("k", Value()));
        Cluster.Node("3.1").Crash();
        BuryAndSweep("k");
        Cluster.StartSpares();
    }

    [Fact]
    public void Writes_and_sweeps_continue_while_the_new_replica_lacks_the_lists()
    {
        PassLosingPages(1);
        var answers = Cluster.ChangeMembers(Cluster.Replicas[0], [s_joiner], []);
        PassLosingPages(3);
        Bury("other");
        PassLosingPages(15);
        Assert.Equal(2, Sweeps);
        Assert.Empty(answers);

        PassLosingPages(6, static _ => false);
        Assert.Null(Assert.Single(answers).Error);
        Cluster.Node("1.1").Crash();
        Cluster.Node("2.1").Crash();
        Cluster.Node("3.1").Start();
        Cluster.Network.Link("3.1", "4.1").IsHeld = false;
        Return("3.1");
        Assert.Equal(0, Figure("3.1", WPaxosRoles.Acceptor, "objects"));
    }

    [Fact]
    public void A_replica_that_has_caught_up_needs_no_page_to_join_even_after_a_restart()
    {
        Pass(2);
        Cluster.Node("4.1").Crash();
        Cluster.StartSpares();
        var answers = Cluster.ChangeMembers(Cluster.Replicas[0], [s_joiner], []);
        PassLosingPages(5);
        Assert.Null(Assert.Single(answers).Error);
    }

    [Fact]
    public void The_copy_resumes_after_a_restart()
    {
        BuryAndSweep("second");
        Until(() => Records("4.1", HistoryTable) == 2);
        Cluster.Node("4.1").Crash();
        BuryAndSweep("third");
        Cluster.StartSpares();
        PassLosingPages(3, static page => page.After == 0);
        Assert.Equal(3, Records("4.1", HistoryTable));
    }

    [Fact]
    public void The_join_ends_if_the_lists_are_deleted_meanwhile_and_the_first_voter_is_down()
    {
        PassLosingPages(2);
        Cluster.Node("3.1").Start();
        PassLosingPages(10);
        Assert.Equal(0, Records("2.1", HistoryTable));
        Cluster.Node("1.1").Crash();
        var answers = Cluster.ChangeMembers(Cluster.Replicas[1], [s_joiner], []);
        PassLosingPages(12, static _ => false);
        Assert.Null(Assert.Single(answers).Error);
    }

    [Fact]
    public void A_replica_that_never_votes_does_not_accumulate_lists()
    {
        Until(() => Records("4.1", HistoryTable) == 1);
        Cluster.Node("3.1").Start();
        for (var name = 0; name < 3; name++)
        {
            BuryAndSweep($"{name}");
            Pass(2);
            Assert.InRange(Records("4.1", HistoryTable), 0, 1);
        }
    }

    /// <summary>Delivers all other messages to 4.1. Its links stay held between the calls.</summary>
    private void PassLosingPages(int seconds, Func<HistoryPage, bool>? isLost = null)
    {
        var links = Cluster.Replicas.Select(voter => Cluster.Network.Link(voter, s_joiner)).ToList();
        links.ForEach(static link => link.IsHeld = true);
        for (var step = 0; step < 50 * seconds; step++)
        {
            Pass(0.02);
            foreach (var link in links)
            {
                foreach (var held in link.Held)
                {
                    _ = held is Envelope { Messages: [HistoryPage page] } && isLost?.Invoke(page) != false
                        ? link.Drop()
                        : link.Deliver();
                }
            }
        }
    }
}

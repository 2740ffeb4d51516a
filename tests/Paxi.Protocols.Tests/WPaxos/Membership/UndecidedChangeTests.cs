using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Only the driver of a change, 1.1, has voted for its joint epoch, and then restarts.</summary>
[Trait("Category", "medium")]
public sealed class UndecidedChangeTests : SweepScenario
{
    private static readonly ReplicaId s_driver = new(1, 1), s_second = new(2, 1), s_third = new(3, 1);
    private static readonly ReplicaId s_spare = new(4, 1);
    private static readonly string[] s_thirdZone = ["3.1", "3.2", "3.3"];

    private Epoch Newest => Cluster.Epochs.Newest;

    [Fact]
    public void The_change_is_completed_without_another_proposal()
    {
        Start();
        Interrupt(() => Cluster.ChangeMembers(s_driver, [], [s_third]));

        Until(() => Newest is { IsJoint: false, Voters.Length: 2 });
        Do("1.1", new Set("k", Value()));
    }

    [Fact]
    public void The_end_of_a_sweep_enters_no_joint_epoch_that_could_not_end()
    {
        Start();
        Interrupt(() => Cluster.ChangeMembers(s_driver, [], [s_third]));
        Cluster.Node("2.1").Crash();
        Bury("gone");
        Until(() => IsSealed("1.1"));
        Pass(30);

        Do("3.1", new Set("k", Value()));
        Assert.False(Newest.IsJoint);

        Cluster.Node("2.1").Start();
        Until(() => Sweeps > 0 && !Newest.IsJoint);
        Do("1.1", new Set("gone", Value()));
    }

    [Fact]
    public void A_majority_without_the_vote_discards_a_change_whose_new_voter_is_gone()
    {
        Start();
        Cluster.StartSpares();
        Pass(1);
        Interrupt(() => Cluster.ChangeMembers(s_driver, [s_spare], [s_second, s_third]));
        Cluster.Node("4.1").Crash();

        BuryAndSweep("gone");
        Assert.Equal([s_driver, s_second, s_third], Newest.Members.ToArray());
        Do("3.1", new Set("gone", Value()));
    }

    [Fact]
    public void A_change_of_the_placement_waits_for_the_zone_that_it_needs()
    {
        Start();
        var wanted = new Placement(1, 0, [new PlacementRule("far/", [3], 0)]);
        Interrupt(() => Cluster.ChangePlacement(s_driver, wanted));
        Cluster.Node("3.1").Crash();
        Pass(30);

        Assert.False(Newest.IsJoint);
        Do("1.1", new Set("far/k", Value()));

        Cluster.Node("3.1").Start();
        Until(() => !Newest.IsJoint && Newest.Placement == wanted);
    }

    [Fact]
    public void The_end_of_a_sweep_discards_a_change_of_the_placement_whose_zone_is_down()
    {
        Start(nodes: 3);
        Interrupt(() => Cluster.ChangePlacement(s_driver, new Placement(1, 0, [new PlacementRule("far/", [3], 0)])));
        Array.ForEach(s_thirdZone, name => Cluster.Node(name).Crash());

        BuryAndSweep("gone");
        Assert.False(Newest.IsJoint);
        Assert.Empty(Newest.Placement!.Rules);
        Do("1.1", new Set("far/k", Value()));
    }

    [Theory]
    [InlineData(1, "")]
    [InlineData(1, "2.1")]
    [InlineData(3, "")]
    [InlineData(3, "2.3")]
    [InlineData(3, "2.2 2.3")]
    public void An_interrupted_removal_neither_stops_nor_removes_a_zone_that_has_returned(int nodes, string down)
    {
        Start(nodes: nodes);
        var (lost, stopped) = (s_thirdZone[..nodes], down.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        InterruptRemoval(lost);
        Cluster.Node("1.1").Crash();
        Array.ForEach(stopped, name => Cluster.Node(name).Crash());
        Array.ForEach(lost, name => Cluster.Node(name).Start());
        Pass(10);

        Cluster.Node("1.1").Start();
        Pass(20);
        Assert.False(Newest.IsJoint);
        Do("3.1", new Set("k", Value()));

        Array.ForEach(stopped, name => Cluster.Node(name).Start());
        Pass(20);
        Assert.Equal((false, 3 * nodes), (Newest.IsJoint, Newest.Voters.Length));
    }

    [Fact]
    public void An_interrupted_removal_that_may_have_been_decided_is_completed()
    {
        Start();
        InterruptRemoval(["3.1"]);

        Until(() => Newest is { IsJoint: false, Voters.Length: 2 });
        Do("1.1", new Set("k", Value()));
    }

    [Fact]
    public void An_interrupted_removal_waits_for_every_survivor_while_its_zone_is_lost()
    {
        Start(nodes: 3);
        InterruptRemoval(s_thirdZone);
        var before = Newest;
        Cluster.Node("2.3").Crash();
        Pass(20);
        Assert.Equal(before, Newest);

        Cluster.Node("2.3").Start();
        Until(() => Newest.Number > before.Number);
        Assert.Equal((false, 9), (Newest.IsJoint, Newest.Voters.Length));
    }

    [Fact]
    public void A_late_promise_of_the_returned_zone_still_discards_its_removal()
    {
        Start();
        InterruptRemoval(["3.1"]);
        Cluster.Node("1.1").Crash();
        Cluster.Node("3.1").Start();
        Pass(10);

        var toThird = Cluster.Network.Link(s_driver, s_third);
        toThird.IsHeld = true;
        Cluster.Node("1.1").Start();
        Until(() => toThird.Held.OfType<Envelope>().Any(static sent => sent.Messages.OfType<EpochPrepare>().Any()));
        Pass(1);
        toThird.IsHeld = false;

        Pass(20);
        Assert.Equal((false, 3), (Newest.IsJoint, Newest.Voters.Length));
    }

    [Fact]
    public void A_returned_zone_is_not_removed_by_a_voter_that_cannot_hear_it()
    {
        Start();
        InterruptRemoval(["3.1"]);
        Cluster.Node("1.1").Crash();
        Cluster.Node("3.1").Start();
        Pass(10);

        Cluster.Network.CutOneWay(["3.1"], ["1.1"]);
        Cluster.Node("1.1").Start();
        Pass(30);
        Assert.Equal((false, 3), (Newest.IsJoint, Newest.Voters.Length));
        Do("3.1", new Set("k", Value()));
    }

    private static bool IsAccept(object sent) =>
        sent is Envelope envelope && envelope.Messages.OfType<EpochAccept>().Any();

    private void InterruptRemoval(string[] lost)
    {
        Array.ForEach(lost, name => Cluster.Node(name).Crash());
        Pass(10);
        Interrupt(() => Cluster.Tell(s_driver, new RemoveLostZone(3, TimeSpan.FromSeconds(1)), static _ => { }));
    }

    private void Interrupt(Action request)
    {
        var before = Newest;
        var links = before.Voters.Where(to => to != s_driver && Cluster.Node(to).IsUp)
            .Select(to => Cluster.Network.Link(s_driver, to)).ToArray();
        Array.ForEach(links, static link => link.IsHeld = true);
        request();
        Until(() =>
        {
            foreach (var link in links)
            {
                while (link.HeldCount > 0 && !IsAccept(link.Held[0]))
                {
                    link.Deliver();
                }
            }

            return links.All(static link => link.HeldCount > 0);
        });

        // The driver stores its own vote.
        Pass(0.1);
        Cluster.Node("1.1").Crash();
        foreach (var link in links)
        {
            while (link.HeldCount > 0)
            {
                link.Drop();
            }

            link.IsHeld = false;
        }

        Cluster.Node("1.1").Start();
        Assert.Equal(before, Newest);
    }
}

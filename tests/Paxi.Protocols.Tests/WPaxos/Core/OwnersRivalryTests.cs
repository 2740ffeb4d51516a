using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The rules that keep replicas from taking an object from each other forever.</summary>
public sealed class OwnersRivalryTests() : OwnersSpec(
    "steal.adaptive = off, retransmit-interval = 50ms, heartbeat-interval = 20ms, election-timeout = 500ms")
{
    /// <summary>The back-off after a first loss is at most half a heartbeat interval and one millisecond.</summary>
    private const int LongestFirstBackOff = 11;

    /// <summary>After a retransmission the round trip can only be estimated, and the estimate must count.</summary>
    [Theory]
    [InlineData("y=1", 40)]
    [InlineData("y=1", 300)]
    [InlineData("y,z=1", 40)]
    [InlineData("y,z=1", 300)]
    public void A_new_owner_keeps_its_object_for_a_few_round_trips(string command, int roundTrip)
    {
        Propose("x=1", session: 99);
        Advance(roundTrip);
        Assert.Equal(roundTrip > 50, Sent<Prepare>().Count(static sent => sent.To == Replica("3.1")) > 1);
        PromisedByAll("x", Ballot(1, "1.1"));
        Vote();

        Tell(new BallotSeen(Key("y"), Ballot(3, "3.2")));
        Known = (Ballot(3, "3.2"), 0);
        Advance(3 * roundTrip);
        Propose(command);
        Assert.Empty(Sent<Prepare>());
        Assert.Equal(Replica("3.2"), Assert.Single(Told<PassOn>()).To);

        Advance(4 * roundTrip);
        Propose(command, sequence: 2);
        Assert.Equal(Ballot(4, "1.1"), Sent<Prepare>()[0].Message.Ballot);
    }

    /// <summary>The request has no hops left, so it cannot be passed to the winner.</summary>
    [Fact]
    public void A_request_is_dropped_after_its_object_was_taken_back_six_times()
    {
        Propose("x=1", hops: GatewayActor.MaxHops);
        for (var attempt = 0; attempt <= 6; attempt++)
        {
            Assert.Equal("0", Status("dropped"));
            Outbid(AwaitPrepare().Prepare);
        }

        Advance(1_000);
        Assert.Empty(Sent<Prepare>());
        Assert.Equal(("1", "0"), (Status("dropped"), Status("waiting")));
    }

    /// <summary>Rivals that each get one slot decided between two steals must still back off.</summary>
    [Fact]
    public void One_decided_slot_does_not_reset_the_back_off()
    {
        Propose("x=0", hops: GatewayActor.MaxHops);
        for (var loss = 0; loss < 5; loss++)
        {
            Outbid(AwaitPrepare().Prepare);
        }

        var prepare = AwaitPrepare().Prepare;
        var pauses = new List<int>();
        for (var slot = 1; slot <= 5; slot++)
        {
            PromisedByAll("x", prepare.Ballot, prepare.FirstSlot);
            Assert.NotEmpty(Vote());
            Known = (prepare.Ballot, slot);
            Outbid(prepare);
            Propose($"x={slot}", hops: GatewayActor.MaxHops, sequence: slot + 1);
            (prepare, var pause) = AwaitPrepare();
            pauses.Add(pause);
        }

        Assert.Contains(pauses, static pause => pause > LongestFirstBackOff);
    }

    /// <summary>Every acceptor reports the same unsettled votes. One report in sixteen leads to a steal.</summary>
    [Fact]
    public void Unsettled_votes_are_mostly_left_to_the_owner()
    {
        var keys = Enumerable.Range(0, 64).Select(static number => Key($"k{number}")).ToList();
        keys.ForEach(key => Tell(new BallotSeen(key, Ballot(3, "3.2"))));
        Tell(new Unsettled([.. keys.Select(static key => (key, default(Actors.Ballot)))]));

        var stolen = Sent<Prepare>().Count(static sent => sent.To == Self);
        Assert.InRange(stolen, 1, keys.Count / 4);
        Assert.Equal(keys.Count - stolen, Sent<Handover>().Count(static sent => sent.To == Replica("3.2")));
    }

    private void Outbid(Prepare prepare) =>
        Tell(new Reject(Replica("3.1"), prepare.Object, prepare.Ballot, Ballot(prepare.Ballot.Counter + 1, "3.1")));

    /// <summary>Advances the time until phase 1 begins, and returns how many milliseconds that took.</summary>
    private (Prepare Prepare, int Pause) AwaitPrepare()
    {
        for (var pause = 0; pause < 1_000; pause++)
        {
            if (Sent<Prepare>() is [var first, ..])
            {
                return (first.Message, pause);
            }

            Advance(1);
        }

        throw new TimeoutException("Phase 1 did not begin within a second of virtual time.");
    }
}

/// <summary>Owner actors become idle long before the pause after a lost ballot is over.</summary>
public sealed class IdleRivalTests()
    : OwnersSpec("steal.adaptive = off, retransmit-interval = 2s, heartbeat-interval = 20ms, owners.idle = 100ms")
{
    /// <summary>The count of losses, which makes the pauses grow, is discarded with the actor.</summary>
    [Fact]
    public void An_owner_actor_that_has_lost_is_not_passivated_during_its_pause()
    {
        Own("x");
        Tell(new BallotSeen(Key("x"), Ballot(2, "3.1")));
        Advance(1_000);
        Assert.Equal("1", Status("active"));
        Advance(4_000);
        Assert.Equal("0", Status("active"));
    }
}

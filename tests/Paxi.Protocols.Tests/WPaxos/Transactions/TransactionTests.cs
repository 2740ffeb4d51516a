using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>How a coordinator admits and routes transactions and takes their objects.</summary>
public sealed class TransactionTests : CoordinatorSpec
{
    [Fact]
    public void A_burst_of_transactions_starts_a_bounded_number_of_actors()
    {
        for (var number = 1UL; number <= 20; number++)
        {
            Propose($"{string.Join(',', Enumerable.Range(0, 100).Select(key => $"{number}/{key}"))}=1", session: number);
        }

        Assert.Equal("1010", Status("active"));
    }

    [Fact]
    public void The_queue_of_an_overloaded_object_leaves_room_for_other_transactions()
    {
        for (var session = 1UL; session <= 1024; session++)
        {
            Propose("x,y=1", session: session);
        }

        Sent<Prepare>();
        Propose("a,b=1", session: 1025);
        Assert.Contains("a", Sent<Prepare>().Select(static sent => sent.Message.Object.ToString()));
    }

    /// <summary>Nothing is put before all are reserved; who loses one gives all back, and gathers anew after a pause.</summary>
    [Fact]
    public void A_replica_that_loses_an_object_while_gathering_gives_all_back_and_tries_again()
    {
        Own("x");
        Propose("x,y=1");
        Assert.Equal("y", Asked());
        Tell(new Reject(Replica("3.1"), Key("y"), Ballot(1, "1.1"), Ballot(7, "2.1")));
        Propose("x=2", session: 2);
        VoteFor("x 2");
        Advance(400);
        Assert.Equal("y", Asked());
    }

    [Fact]
    public void A_transaction_goes_to_the_fastest_live_claimant_until_the_claims_expire()
    {
        Own("x");
        Tell(new Claims(Replica("2.1"), RoundTripMilliseconds: [9], [StableHash.Of(Key("y"))]));
        Tell(new Claims(Replica("3.1"), RoundTripMilliseconds: [5], [StableHash.Of(Key("z"))]));
        Propose("x,y,z=1");
        Assert.Equal(Replica("3.1"), Assert.Single(Told<PassOn>()).To);

        Tell(new PeerSuspected(Replica("3.1"), IsSuspected: true));
        Propose("x,y,z=1");
        Assert.Equal(Replica("2.1"), Assert.Single(Told<PassOn>()).To);
        Assert.Empty(Sent<Prepare>());

        Advance(300);
        Propose("x,y=1", sequence: 2);
        Assert.Equal("y", Asked());
    }

    [Fact]
    public void A_transaction_that_has_begun_takes_no_object_that_was_claimed_since()
    {
        Own("y");
        Propose("x,y=1");
        Assert.Equal("x", Asked());
        Tell(new BallotSeen(Key("y"), Ballot(5, "2.1")));
        Tell(new Claims(Replica("2.1"), RoundTripMilliseconds: [0], [StableHash.Of(Key("y"))]));
        PromisedByAll("x", Ballot(1, "1.1"));
        Assert.Equal(Replica("2.1"), Assert.Single(Told<PassOn>()).To);
        Assert.Empty(Sent<Prepare>());
        Assert.Equal("0", Status("waiting"));
    }

    /// <summary>Else it would lose the first one while it waits for the second one, and so would all rivals.</summary>
    [Fact]
    public void A_replica_that_has_the_first_object_does_not_wait_after_a_lost_ballot_of_the_second_one()
    {
        Own("x");
        Propose("y=1");
        Assert.Equal("y", Asked());
        Tell(new Reject(Replica("3.1"), Key("y"), Ballot(1, "1.1"), Ballot(7, "2.1")));
        Propose("x,y=2", session: 2);
        Assert.Equal("y", Asked());
    }

    /// <summary>Whoever asks again before it is over gets no second transaction for the same objects.</summary>
    [Fact]
    public void A_transaction_that_is_under_way_is_not_begun_again()
    {
        Own("x");
        Propose("x,y=1");
        Propose("x,y=1");
        Assert.Equal("1", Status("waiting"));
        Assert.Equal("y", Asked());
        Tell(new Reject(Replica("3.1"), Key("y"), Ballot(1, "1.1"), Ballot(7, "2.1")));
        Propose("x,y=1");
        Assert.Equal("0", Status("waiting"));
        Advance(400);
        Assert.Equal("1", Status("waiting"));
        Assert.Equal("y", Asked());
    }

    [Fact]
    public void Nothing_is_gathered_from_others_while_phase_1_has_no_quorum()
    {
        Own("x");
        Own("y");
        Tell(new BallotSeen(Key("z"), Ballot(5, "2.1")));
        Tell(new PeerSuspected(Replica("3.1"), IsSuspected: true));
        Tell(new PeerSuspected(Replica("3.2"), IsSuspected: true));
        Propose("x,z=1");
        Assert.Empty(Told<ObjectQuery>());
        Assert.Equal("0", Status("waiting"));
        Propose("x,y=2", sequence: 2);
        VoteFor("x 2 Part, y 2 Part");
    }
}

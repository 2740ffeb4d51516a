using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Tests.Paxos;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The acceptor of WPaxos: which votes a promise tells of.</summary>
public sealed class ObjectAcceptorTests() : RoleSpec("acceptor", protocol: WPaxosProtocol.WPaxos)
{
    private static readonly ObjectKey s_key = new("x");

    /// <summary>That a slot is decided is known in memory alone; the vote may be all that is left of it. So it is told until a checkpoint covers it, whatever else the acceptor hears.</summary>
    [Fact]
    public void A_vote_is_reported_until_a_durable_state_covers_its_slot()
    {
        Vote(1, "first");
        Vote(2, "second");
        Receive(new Decided(Third, [Make(Ballot(2, Third), 1, "other")]));
        Tell(new DecidedHere([new Place(s_key, Ballot(2, Third), 2)]));
        Assert.Equal((0, 2, "1 2"), Promise(3));
        Tell(new Checkpointed([new Place(s_key, Ballot(2, Third), 1)]));
        Advance(5);
        Assert.Equal((1, 2, "2"), Promise(4));

        // A dropped vote stays in the vote log until that is cut.
        Tell(CutVoteLog.Instance);
        Advance(5);
        CrashAndStart();
        Assert.Equal((0, 0, "2"), Promise(5));
    }

    /// <summary>It was told of decided slots and has no votes there; none of that is durable. A vote that it gives there then is, and is told of.</summary>
    [Fact]
    public void A_vote_in_a_decided_slot_is_still_reported()
    {
        Receive(new Decided(Third, [Make(Ballot(1, Third), 1, "first")]));
        Assert.Equal((0, 1, ""), Promise(2));
        Receive(new Accepts(Second, 1, 1, [Make(Ballot(2, Second), 1, "first")], []));
        Advance(5);
        Assert.Equal((0, 1, "1"), Promise(3));
    }

    [Fact]
    public void A_start_takes_the_durable_slots_from_the_learner()
    {
        Vote(1, "first");
        Vote(2, "second");

        CrashAndStart();
        Tell(new StatesLoaded([new Place(s_key, Ballot(1, Second), 1)]));

        Assert.Equal((1, 1, "2"), Promise(3));
    }

    [Fact]
    public void A_message_in_the_ballot_of_another_replica_is_refused_and_leaves_nothing()
    {
        var foreign = Make(Ballot(9, Third), 1, "foreign");
        Receive(new Accepts(Second, 1, 1, [foreign], []));
        Receive(new Confirm(Second, 1, 2, [foreign.Place]));
        Receive(new DecidedUpTo(Second, [foreign.Place]));
        Receive(new Decided(Second, [foreign]));
        Advance(5);
        Assert.Empty(Sent<Accepted>());
        Assert.Empty(Sent<Confirmed>());
        Assert.Equal(("4", "0"), (Status("refused"), Status("objects")));
    }

    [Fact]
    public void A_second_proposal_for_a_slot_in_the_same_ballot_gets_no_vote()
    {
        World.IsExpected = static failure => failure.Message.Contains("two different proposals", StringComparison.Ordinal);
        Vote(1, "first");
        var bytes = Status("vote_bytes");
        Receive(new Accepts(Second, 1, 2, [Make(Ballot(1, Second), 1, "a different one")], []));
        Advance(5);
        Assert.Empty(Sent<Accepted>());
        Assert.Equal(("1", bytes), (Status("refused"), Status("vote_bytes")));
    }

    [Fact]
    public void A_ballot_is_promised_up_to_the_largest_counter()
    {
        Receive(new Prepare(Second, s_key, Ballot(Paxi.Actors.Ballot.LargestCounter, Second), 1));
        Advance(5);
        Assert.Empty(Sent<Promise>());
        Assert.Empty(Sent<Reject>());
        Assert.Equal((0, 0, ""), Promise(Paxi.Actors.Ballot.LargestCounter - 1));
    }

    /// <summary>An owner's read: answered without the disk, and refused from the moment on in which a higher ballot is promised, durable or not.</summary>
    [Fact]
    public void A_read_is_confirmed_until_a_higher_ballot_is_promised()
    {
        Receive(new Confirm(Second, 1, 7, [new Place(s_key, Ballot(2, Second), 1)]));
        Assert.Empty(Assert.Single(Sent<Confirmed>()).Refused);
        Receive(new Prepare(Third, s_key, Ballot(3, Third), 1));
        Receive(new Confirm(Second, 1, 8, [new Place(s_key, Ballot(2, Second), 1)]));
        var refused = Assert.Single(Assert.Single(Sent<Confirmed>()).Refused);
        Assert.Equal((0, s_key, Ballot(3, Third)), (refused.Index, refused.Object, refused.Promised));
        Assert.Empty(Sent<Promise>());
    }

    private void Vote(long slot, string content)
    {
        Receive(new Accepts(Second, 1, slot, [Make(Ballot(1, Second), slot, content)], []));
        Advance(5);
        Assert.Empty(Assert.Single(Sent<Accepted>()).Refused);
    }

    private (long Truncated, long Decided, string Votes) Promise(uint counter)
    {
        Receive(new Prepare(Second, s_key, Ballot(counter, Second), 1));
        Advance(5);
        var promise = Assert.Single(Sent<Promise>());
        return (promise.Truncated, promise.Decided, string.Join(' ', promise.Votes.Select(static vote => vote.Place.Slot)));
    }

    private static Proposal Make(Ballot ballot, long slot, string content) => new(new Place(s_key, ballot, slot), Batch(content, sequence: slot));
}

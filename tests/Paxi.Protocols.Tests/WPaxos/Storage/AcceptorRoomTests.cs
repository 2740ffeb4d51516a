using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Tests.Paxos;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The acceptor of WPaxos: how much it holds, and who ends that.</summary>
[Trait("Category", "medium")]
public sealed class AcceptorRoomTests() : RoleSpec("acceptor", "snapshot.every-bytes = 4000b", protocol: WPaxosProtocol.WPaxos)
{
    private static readonly ObjectKey s_key = new("x");
    private static readonly Ballot s_ballot = Ballot(1, Second);

    /// <summary>It may be from before the start of the learner, which counts what it executes itself.</summary>
    [Fact]
    public void A_checkpoint_is_asked_for_when_one_would_end_enough_votes()
    {
        for (var slot = 1; slot <= 5; slot++)
        {
            Vote(slot);
        }

        CrashAndStart();
        Assert.Empty(Told<CheckpointWanted>());
        Tell(new DecidedHere([new Place(s_key, s_ballot, 3)]));
        Assert.Empty(Told<CheckpointWanted>());
        Tell(new DecidedHere([new Place(s_key, s_ballot, 5)]));
        Assert.Single(Told<CheckpointWanted>());

        // Once, and again after a while only.
        Tell(new DecidedHere([new Place(s_key, s_ballot, 6)]));
        Assert.Empty(Told<CheckpointWanted>());
        Advance(600);
        Tell(new DecidedHere([new Place(s_key, s_ballot, 7)]));
        Assert.Single(Told<CheckpointWanted>());
        Tell(new Checkpointed([new Place(s_key, s_ballot, 7)]));
        Assert.Equal(("0", "0"), (Status("votes"), Status("vote_bytes")));
        Advance(600);
        Tell(new DecidedHere([new Place(s_key, s_ballot, 8)]));
        Assert.Empty(Told<CheckpointWanted>());
    }

    /// <summary>Of votes that nobody says the end of no checkpoint can get rid of one.</summary>
    [Fact]
    public void Undecided_votes_do_not_trigger_a_checkpoint()
    {
        for (var slot = 1; slot <= 8; slot++)
        {
            Vote(slot);
        }

        Assert.Empty(Told<CheckpointWanted>());
        Receive(new DecidedUpTo(Second, [new Place(s_key, s_ballot, 8)]));
        Assert.Single(Told<CheckpointWanted>());
    }

    /// <summary>What is missing in the middle is let in: until it is decided, nothing above it can be.</summary>
    [Fact]
    public void A_full_acceptor_votes_only_in_slots_that_other_votes_wait_for()
    {
        for (var slot = 2; slot <= 32; slot++)
        {
            Vote(slot);
        }

        Tell(new DecidedHere([new Place(s_key, s_ballot, 32)]));
        Assert.Equal("0", Status("no_room"));
        var system = Node.System.ActorSystem;
        system.EventStream.Subscribe(system.ActorOf(Listener()), typeof(Warning));
        Receive(Accepts(34));
        Receive(Accepts(33));
        Advance(5);
        Assert.Empty(Sent<Accepted>());
        Assert.Equal("2", Status("no_room"));
        Assert.Contains("No room", Assert.Single(Told<Warning>()).ToString(), StringComparison.Ordinal);
        Vote(1);
        Vote(7);
    }

    /// <summary>An answer would count as a vote for both proposals.</summary>
    [Theory]
    [InlineData(33, 1)]
    [InlineData(1, 33)]
    public void A_full_acceptor_does_not_answer_a_round_of_which_it_admits_only_a_part(long first, long second)
    {
        for (var slot = 2; slot <= 32; slot++)
        {
            Vote(slot);
        }

        Tell(new DecidedHere([new Place(s_key, s_ballot, 32)]));
        Receive(new Accepts(Second, 1, 40, [.. Accepts(first).Proposals, .. Accepts(second).Proposals], []));
        Advance(5);

        Assert.Empty(Sent<Accepted>());
        Assert.Equal(("1", "32"), (Status("no_room"), Status("votes")));
    }

    /// <summary>After a restart no vote since the checkpoint is known to be decided, and they are decided again from the first on.</summary>
    [Fact]
    public void A_missing_vote_is_let_in_however_many_stand_behind_it()
    {
        var slots = Enumerable.Range(2, VoteLimit.MaxUndecided);
        Receive(new Accepts(Second, 1, 0, [.. slots.Select(static slot => Accepts(slot, 1).Proposals[0])], []));
        Advance(5);
        Assert.Single(Sent<Accepted>());
        Receive(Accepts(VoteLimit.MaxUndecided + 2));
        Advance(5);
        Assert.Empty(Sent<Accepted>());
        Vote(1);
    }

    /// <summary>No checkpoint makes room for them: three acceptors, each full of the votes of another object, would decide nothing any more.</summary>
    [Fact]
    public void Undecided_votes_may_take_64_MiB_whatever_the_checkpoint_interval_is()
    {
        for (var slot = 1; slot <= 64; slot++)
        {
            Vote(slot, 1 << 20);
        }

        Receive(Accepts(65));
        Advance(5);
        Assert.Empty(Sent<Accepted>());
    }

    private void Vote(long slot, int bytes = 1000)
    {
        Receive(Accepts(slot, bytes));
        Advance(5);
        Assert.Empty(Assert.Single(Sent<Accepted>()).Refused);
    }

    private static Accepts Accepts(long slot, int bytes = 1000) =>
        new(Second, 1, slot, [new Proposal(new Place(s_key, s_ballot, slot), Batch(new string('v', bytes), sequence: slot))], []);
}

using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Paxos;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The learner of replica 1.1 fetches the states of objects that it lacks.</summary>
public sealed class StateFetchTests() : RoleSpec("learner", protocol: WPaxosProtocol.WPaxos)
{
    private readonly ReplicatedObjects _states = new(new KeyValueStore(), new SessionLimits());

    /// <summary>A new voter reads several tables at once, and the later one may be ahead.</summary>
    [Fact]
    public void A_later_slot_that_is_needed_during_a_fetch_is_requested_after_the_answer()
    {
        Tell(new Cover(1, Second, [At("x", 5)]));
        Assert.Equal(0, Assert.Single(Assert.Single(Sent<StateRequest>(Second)).Places).Slot);
        Tell(new Cover(2, Third, [At("x", 6)]));
        Assert.Empty(Sent<StateRequest>());
        Give(Second, "x", 5);
        Assert.Equal(5, Assert.Single(Assert.Single(Sent<StateRequest>(Third)).Places).Slot);
        Give(Third, "x", 6);
        Advance(10);
        Assert.Equal([1L, 2L], Told<CoverReached>().Select(static reached => reached.Token).Order());
        Assert.Equal("0", Status("wanted"));
    }

    /// <summary>The commands that name no object are in the log of the object with the empty name.</summary>
    [Fact]
    public void A_comparison_fetches_the_object_with_the_empty_name()
    {
        Tell(new CompareTables(Second));
        Assert.Single(Sent<TableRequest>(Second));
        var digests = new ulong[CatchUpWire.Buckets];
        digests[7] = 1;
        Receive(new TableDigests(Second, digests));
        Receive(new TableEntries(Second, 7, IsLast: true, [At("", 1), At("x", 1)]));
        Assert.Equal("2", Status("wanted"));
    }

    /// <summary>The acceptor would adopt the ballot, and no proposer could exceed it.</summary>
    [Fact]
    public void A_state_with_an_invalid_ballot_is_ignored()
    {
        Give(Second, At("x", 5) with { Ballot = Ballot(Actors.Ballot.LargestCounter, Second) });
        Assert.Equal("0", Status("objects"));
    }

    [Fact]
    public void A_damaged_state_is_refused_and_the_object_stays_wanted()
    {
        World.IsExpected = static failure => failure.Message.Contains("Refused the state", StringComparison.Ordinal);
        Tell(new Cover(1, Second, [At("x", 5)]));
        Receive(new ObjectState(Second, At("x", 5), new byte[] { 0xFF, 0xFF, 0xFF }));
        Assert.Equal(("1", "0", "1"), (Status("refused"), Status("objects"), Status("wanted")));
        Give(Second, "x", 5);
        Assert.Equal(("1", "0"), (Status("objects"), Status("wanted")));
    }

    [Fact]
    public void A_comparison_asks_for_the_next_page_of_a_bucket()
    {
        Tell(new CompareTables(Second));
        var digests = new ulong[CatchUpWire.Buckets];
        digests[7] = 1;
        Receive(new TableDigests(Second, digests));
        Receive(new TableEntries(Second, 7, IsLast: false, [At("x", 1)]));
        Give(Second, "x", 1);
        Assert.Equal(new ObjectKey("x"), Sent<TableRequest>(Second)[^1].After);
    }

    /// <summary>A complete comparison makes the replica ready, and lets it serve watches.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_comparison_that_gave_up_a_fetch_is_repeated_once_and_complete_only_with_the_state(bool arrives)
    {
        Tell(new CompareTables(Second));
        ListX();
        Sent<TableRequest>(Second);
        for (var step = 0; step < 300 && Sent<TableRequest>(Second).Count == 0; step++)
        {
            Advance(100);
        }

        Assert.Empty(Told<TablesCompared>());
        ListX();
        if (arrives)
        {
            Give(Second, "x", 1);
        }

        Advance(30_000);
        Assert.Equal(arrives, Assert.Single(Told<TablesCompared>()).IsComplete);

        void ListX()
        {
            var digests = new ulong[CatchUpWire.Buckets];
            digests[7] = 1;
            Receive(new TableDigests(Second, digests));
            Receive(new TableEntries(Second, 7, IsLast: true, [At("x", 1)]));
        }
    }

    /// <summary>A request has 64 objects. One of which nobody sends the state keeps no other one waiting.</summary>
    [Fact]
    public void An_object_without_an_answer_does_not_hold_up_the_others()
    {
        const int Objects = 300;
        Tell(new Cover(1, Third, [At("silent", 1)]));
        Assert.Single(Sent<StateRequest>(Third));
        Place[] places = [.. Enumerable.Range(0, Objects).Select(static number => At($"{number}", 1))];
        Tell(new Missing(Second, places, IsWaitedFor: true));
        var given = 0;
        while (Sent<StateRequest>(Second) is { Count: > 0 } requests)
        {
            foreach (var place in requests.SelectMany(static request => request.Places))
            {
                Give(Second, place.Object.ToString(), 1);
                given++;
            }
        }

        Assert.Equal(Objects, given);
        Assert.Equal("1", Status("wanted"));
    }

    private static Place At(string key, long slot) => new(new ObjectKey(key), Ballot(1, Second), slot);

    private void Give(ReplicaId from, string key, long slot) => Give(from, At(key, slot));

    private void Give(ReplicaId from, Place place)
    {
        var writer = new WireWriter();
        WPaxosWire.WriteWithHeader(place.Object, _states, new StateHeader(null, []), writer);
        Receive(new ObjectState(from, place, writer.WrittenMemory));
    }
}

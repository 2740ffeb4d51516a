using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

public sealed class InvariantTests
{
    private static readonly ObjectKey s_key = new("k");
    private static readonly Ballot s_low = new(1, new ReplicaId(1, 1));
    private static readonly Ballot s_high = new(2, new ReplicaId(1, 1));

    private readonly AcceptorTable _table = new();

    public InvariantTests() => _table.Row(s_key).Promise(s_high);

    [Fact]
    public void A_promise_never_decreases()
    {
        AssertViolates("a promise never decreases", () => _table.Row(s_key).Promise(s_low));
        AssertViolates("a promise never decreases", () => _table.Row(s_key).See(s_low));
    }

    [Fact]
    public void A_vote_is_not_replaced_by_a_lower_one()
    {
        Vote(s_low, 1);
        Vote(s_high, 1);
        AssertViolates("a vote is replaced only", () => Vote(s_low, 1));
    }

    [Fact]
    public void A_checkpoint_admits_no_vote_below_it()
    {
        _table.Truncate(ref _table.Row(s_key), s_key, 3, []);
        Vote(s_high, 4);
        AssertViolates("a vote is above the checkpoint", () => Vote(s_high, 3));
    }

    [Fact]
    public void An_executed_slot_is_never_undone()
    {
        var table = new LearnerTable();
        table.Advance(new Place(s_key, s_low, 5), isDirty: true);
        AssertViolates("never undone", () => table.Advance(new Place(s_key, s_high, 4), isDirty: true));
    }

    [Fact]
    public void An_object_is_reserved_in_the_order_of_asking()
    {
        var reservations = new Reservations();
        var transactions = Enumerable.Range(1, 3)
            .Select(static number => new ClientTransaction(number, [new([s_key], default, TimeSpan.Zero)])).ToArray();
        Assert.Equal([true, false, false], transactions.Select(one => reservations.TryAcquire(s_key, one)).ToArray());
        Assert.False(reservations.Release(s_key, transactions[1]));
        Assert.True(reservations.Release(s_key, transactions[0]));
        Assert.Equal(2, reservations.DequeueWaiting(s_key));
        Assert.Equal(3, reservations.DequeueWaiting(s_key));
        Assert.Null(reservations.DequeueWaiting(s_key));
    }

    private static void AssertViolates(string rule, Action action) => Assert.Contains(
        rule, Assert.ThrowsAny<InvalidOperationException>(action).Message, StringComparison.Ordinal);

    private void Vote(Ballot ballot, long slot)
    {
        var place = new Place(s_key, ballot, slot);
        _table.Put(ref _table.Row(s_key), new Proposal(place, Batch.NoOp), isLogged: false);
    }
}

using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Each letter of a transaction names one of its objects.</summary>
public sealed class TransactionQueueTests
{
    private readonly TransactionQueue _queue = new();

    [Fact]
    public void Transactions_that_share_objects_leave_together_and_others_apart()
    {
        var running = Run("akx");
        Wait("ab", "xy", "kl", "bl");

        End(running);

        Assert.Equal(["ab kl bl", "xy"], Take());
    }

    [Fact]
    public void A_new_group_does_not_overtake_a_transaction_that_waits_for_two_others()
    {
        var (left, right) = (Run("ab"), Run("yz"));
        Wait("az", "ab");

        End(left);
        Assert.Empty(Take());
        Assert.True(_queue.TryAdd(Request("bc")));
        End(right);

        Assert.Equal(["az ab bc"], Take());
    }

    [Fact]
    public void A_later_transaction_joins_a_group_that_takes_the_common_object_anyway()
    {
        var running = Run("ak");
        Wait("bk", "ak", "ck");

        _queue.Free(new ObjectKey("k"), running);

        Assert.Equal(["bk ck"], Take());
        Assert.Equal(1, _queue.Count);
    }

    [Fact]
    public void A_group_is_limited_and_the_rest_keeps_its_order()
    {
        var running = Run("ab");
        Wait([.. Enumerable.Repeat("ab", 256), "ac", "ad"]);

        End(running);

        Assert.Equal(256, Assert.Single(_queue.TakeGroups()).Length);
        Assert.Equal(["ac ad"], Take());
    }

    [Fact]
    public void A_returned_transaction_stays_behind_an_older_one()
    {
        _ = Run("yz");
        Wait("xy");

        _queue.Return([Request("wx") with { Since = TimeSpan.FromSeconds(1) }]);

        Assert.Empty(Take());
    }

    [Fact]
    public void An_expired_transaction_no_longer_delays_others()
    {
        _ = Run("ab");
        Wait("bc");
        Assert.True(_queue.TryAdd(Request("cd") with { Since = TimeSpan.FromSeconds(2) }));

        Assert.Single(_queue.RemoveBefore(TimeSpan.FromSeconds(1)));

        Assert.True(_queue.HasChanged);
        Assert.Equal(["cd"], Take());
    }

    private static TransactionRequest Request(string objects) =>
        new([.. objects.Select(static letter => new ObjectKey($"{letter}"))], default, TimeSpan.Zero);

    private ClientTransaction Run(string objects)
    {
        Assert.False(_queue.TryAdd(Request(objects)));
        var attempt = new ClientTransaction(1, [Request(objects)]);
        _queue.Occupy(attempt);
        return attempt;
    }

    private void Wait(params string[] transactions) =>
        Assert.All(transactions, objects => Assert.True(_queue.TryAdd(Request(objects))));

    private void End(ClientTransaction attempt) => Array.ForEach(attempt.Objects, key => _queue.Free(key, attempt));

    private List<string> Take() => _queue.TakeGroups()
        .ConvertAll(static group => string.Join(' ', group.Select(static one => string.Concat(one.Objects))));
}

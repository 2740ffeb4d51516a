using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Store;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>A cluster below feature level 6 refuses transactions over several keys, and nothing else.</summary>
[Trait("Category", "medium")]
public sealed class TransactionUpgradeTests
{
    [Fact]
    public void A_transaction_is_refused_without_effect_until_the_upgrade_is_finished()
    {
        using var cluster = new ThreeRegionCluster(level: Levels.WithoutTransactions);
        cluster.Do(Ohio, Write("a", 7));

        AssertRefused(cluster, Transfer("a", "b"));
        Assert.Equal([7], cluster.Do(Virginia, new Get("a")).Value!.Value.ToArray());
        Assert.Null(cluster.Do(Virginia, new Get("b")).Value);

        cluster.UpgradeTo(Epoch.HighestLevel);
        cluster.Do(Ohio, Transfer("a", "b"));
        Assert.Equal([1], cluster.Do(Virginia, new Get("b")).Value!.Value.ToArray());
    }

    [Fact]
    public void A_lock_works_but_a_write_under_it_needs_the_upgrade()
    {
        using var cluster = new ThreeRegionCluster(level: Levels.WithoutTransactions);
        var keys = new KeyLock("job");
        var held = cluster.Acquire(Ohio, keys).First;
        var guarded = new Conditional([keys.IsHeld(held)], [new Put("k", "v")], []);

        AssertRefused(cluster, guarded);
        AssertSucceeds(cluster, keys.Renew(held with { Write = held.Write + 1 }));

        cluster.UpgradeTo(Epoch.HighestLevel);
        AssertSucceeds(cluster, guarded);
        AssertSucceeds(cluster, keys.Release(held));
    }

    [Fact]
    public void A_lease_and_a_transaction_on_one_key_work()
    {
        using var cluster = new ThreeRegionCluster(level: Levels.WithoutTransactions);
        var lease = KeyLeases.NewId(TimeSpan.FromMinutes(1), random: 1);

        cluster.Do(Ohio, new Transact([new Get("a"), Write("a")]));
        AssertSucceeds(cluster, new([Condition.Absent("k")], [KeyLeases.Starting(new Put("k", "v"), lease)], []));
        AssertSucceeds(cluster, KeyLeases.Renewal("k", lease));
        AssertSucceeds(cluster, KeyLeases.Revocation("k", lease));
    }

    private static void AssertRefused(ThreeRegionCluster cluster, Command command)
    {
        var reply = cluster.ClientIn(Ohio).Execute(command);
        Assert.Equal(Outcome.Failed, reply.Outcome);
        Assert.Contains("run `paxi upgrade finish`", reply.Error, StringComparison.Ordinal);
    }

    private static void AssertSucceeds(ThreeRegionCluster cluster, Conditional command) =>
        Assert.True(Assert.IsType<ConditionalResult>(cluster.Do(Ohio, command).Store).Succeeded);
}

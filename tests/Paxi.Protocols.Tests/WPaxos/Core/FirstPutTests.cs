using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The guard of a lease's first put, with transactions and sweeps.</summary>
[Trait("Category", "medium")]
public sealed class FirstPutTests : SweepScenario
{
    private static readonly long s_lease = KeyLeases.NewId(TimeSpan.FromMinutes(5), random: 7);

    [Fact]
    public void A_late_transaction_has_no_effect_after_its_key_was_written_and_deleted()
    {
        Start(settings: "");
        var deleted = Bury("primary");

        var reported = Refuse(default);

        Assert.Equal(new FirstPutGuard(deleted, Floor: 0), reported);
        Do("2.1", Registration(reported));
    }

    [Fact]
    public void A_late_transaction_has_no_effect_after_a_key_below_the_floor_was_erased()
    {
        Start();
        Do("1.1", new Set("primary", Value()));
        for (var write = 0; write < 10; write++)
        {
            Do("1.1", new Set("busy", Value()));
        }

        BuryAndSweep("busy");
        var late = Refuse(default);
        Assert.InRange(late.Revision, 1, late.Floor - 5);
        BuryAndSweep("primary");

        var reported = Refuse(late);

        Assert.Equal(0, reported.Revision);
        Do("2.1", Registration(reported));
    }

    [Fact]
    public void A_late_transaction_has_no_effect_after_its_lease_was_abandoned()
    {
        Start();
        Do("1.1", KeyLeases.Abandonment("primary", s_lease));

        Refuse(default);
        Until(() => Cluster.Epochs.Newest.Generation.RevisionFloor > 0);
        Refuse(default);
    }

    private static Conditional Registration(FirstPutGuard guard) =>
        new([], [new Actors.Store.Put("config", "late"), guard.Around(new("primary", "a") { Lease = s_lease })], []);

    /// <returns>The guard that would have held.</returns>
    private FirstPutGuard Refuse(FirstPutGuard guard)
    {
        var reply = Cluster.ClientAt("2.1").Execute(Registration(guard));
        Assert.Equal(Outcome.Failed, reply.Outcome);
        Assert.Null(Do("3.1", new Get("config")).Value);
        return Assert.NotNull(FirstPutGuard.ReportedBy(Assert.IsType<StoreRefusal>(reply.Store)));
    }
}

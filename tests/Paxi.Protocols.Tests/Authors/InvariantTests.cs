using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Authors;

public sealed class InvariantTests
{
    [Fact]
    public void An_invariant_of_the_protocol_sees_the_last_state_of_each_replica()
    {
        var report = Run(ReplicaInvariant.Always<Stored>("few slots", all => all.Count(each => each.Slot >= 5) < 3));

        Assert.Equal("few slots", report.Violation?.Check);
        Assert.Matches(
            @"after a step of 1\.\d; 1\.1: Stored \{ Slot = \d+ \}; 1\.2: .*; 1\.3: ", $"{report.Violation}");
    }

    [Fact]
    public void A_run_passes_if_its_invariants_hold() => Assert.True(
        Run(ReplicaInvariant.Always<Stored>("the first leads", all => all.All(each => each.Slot <= all[0].Slot)))
            .Passed);

    [Fact]
    public void Each_run_has_a_new_memory()
    {
        var invariant = ReplicaInvariant.Always<Stored, List<long>>("the first never goes back", (all, seen) =>
        {
            seen.Add(all[0].Slot);
            return seen.Max() == seen[^1];
        });

        Assert.True(Run(invariant).Passed && Run(invariant).Passed);
    }

    [Fact]
    public void An_invariant_that_saw_no_state_leaves_the_run_undecided() => Assert.StartsWith(
        "the invariant \"of texts\" was never checked: no role passed a String",
        Run(ReplicaInvariant.Always<string>("of texts", _ => false)).Undecided,
        StringComparison.Ordinal);

    [Fact]
    public void An_invariant_that_throws_is_named()
    {
        var violation = Run(ReplicaInvariant.Always<Stored>("three", all => all[2].Slot > 0)).Violation;

        Assert.Equal("three", violation?.Check);
        Assert.StartsWith("the invariant threw ", violation!.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, "1.1 and 1.2 both claim 1; 1.2: Stored { Slot = 1 }")]
    public void A_claim_outlasts_a_crash_and_a_state_does_not(bool isExclusive, string? message)
    {
        var observers = new Dictionary<string, ReplicaContext>();
        var protocol = new Variant(context => observers[$"{context.Self}"] = context)
        {
            Invariants =
            [
                isExclusive
                    ? ReplicaInvariant.Exclusive<Stored>("one", state => state.Slot)
                    : ReplicaInvariant.Always<Stored>("one", all => all.Count == 1),
            ],
        };
        using var cluster = new SimulatedCluster(protocol);
        cluster.Tolerates = Tolerated.Everything;
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(1));

        observers["1.1"].Observer.Changed(ReplicaId.Parse("1.1"), new Stored(1));
        cluster.Node("1.1").Crash();
        observers["1.2"].Observer.Changed(ReplicaId.Parse("1.2"), new Stored(1));

        Assert.Equal(message, cluster.Checks.Violation?.Message);
    }

    [Fact]
    public void A_test_adds_invariants_and_checks_by_its_options()
    {
        var invariant = ReplicaInvariant.Exclusive<Stored>("one holder", state => state.Slot);
        var protocol = new Variant(Reports);

        var byInvariant = SimulationRun.Run(protocol, Variant.Calm with { ReplicaInvariants = [invariant] });
        var byCheck = SimulationRun.Run(protocol, Variant.Calm with { MoreChecks = () => [new NoDecisions()] });

        Assert.Equal(("one holder", "no decisions"), (byInvariant.Violation?.Check, byCheck.Violation?.Check));
    }

    private static RunReport Run(ReplicaInvariant invariant) =>
        SimulationRun.Run(new Variant(Reports) { Invariants = [invariant] }, Variant.Calm);

    private static ReplicaContext Reports(ReplicaContext context) =>
        Variant.OnVote(context, (slot, _) => context.Observer.Changed(context.Self, new Stored(slot)));

    private sealed record Stored(long Slot);

    private sealed class NoDecisions : Check
    {
        public override string Name => "no decisions";

        public override string Source => "this test";

        public override void Decided(ReplicaId replica, string log, long slot, BatchView batch) => Violate("decided");
    }
}

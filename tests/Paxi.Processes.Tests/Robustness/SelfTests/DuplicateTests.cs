using Xunit;

namespace Paxi.Processes.Tests.Robustness;

[Trait("Category", "quick")]
public sealed class DuplicateTests
{
    private const string Taken = "paxi.id 1.2 is taken by the replica at host2.test:4211";

    [Theory]
    [InlineData(null, true)]
    [InlineData(null, true, Taken)]
    [InlineData(2, true, "asking the seed nodes for the configuration", Taken)]
    [InlineData(0, false, Taken)]
    [InlineData(2, false, "the configuration is invalid")]
    [InlineData(2, false)]
    [InlineData(null, false, "journal in /data/1.2")]
    [InlineData(null, false, "started after 1.0 s, without a vote")]
    [InlineData(null, false, "1.2 has no vote yet in epoch 1: 1.1, 1.2, 1.3; asking for votes for 1.2")]
    [InlineData(null, false, "ready after 1.0 s")]
    [InlineData(2, false, "1.2 votes: epoch 5: 1.1, 1.2, 1.3", Taken)]
    public void A_duplicate_may_only_be_refused(int? exitStatus, bool passes, params string[] lines) =>
        Assert.Equal(passes, DuplicateCheck.FindViolation(lines, exitStatus, isHealthy: false) is null);

    [Fact]
    public void A_duplicate_that_serves_is_found_without_a_message() =>
        Assert.NotNull(DuplicateCheck.FindViolation([], exitStatus: null, isHealthy: true));

    [Theory]
    [InlineData(0)]
    [InlineData(MaintenancePlanner.FirstSeed)]
    public void Half_of_the_seeds_with_seed_nodes_have_a_duplicate(int first)
    {
        var plans = Enumerable.Range(first, 100).Select(seed => Plan.Of(seed))
            .Where(plan => plan.Duplicate is not null).ToList();

        Assert.Equal(25, plans.Count);
        Assert.DoesNotContain(plans, plan => plan.Discovery == Discovery.List);
        Assert.Empty(Plan.Protocols.Except(plans.Select(plan => plan.Topology.Protocol)));
    }

    [Fact]
    public void The_first_seed_of_CI_has_a_duplicate() =>
        Assert.NotNull(Plan.Of(RunOptions.ParseSeeds(RunOptions.DefaultSeeds).First()).Duplicate);
}

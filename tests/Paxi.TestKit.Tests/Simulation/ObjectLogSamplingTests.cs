using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.Simulation;

/// <summary>What the swarm draws where each object has a log, and what can be told to it.</summary>
[Trait("Category", "medium")]
public sealed class ObjectLogSamplingTests
{
    [Fact]
    public void Every_grid_that_is_drawn_can_run()
    {
        var (zoneFaults, nodeFaults) = (new SortedSet<string>(StringComparer.Ordinal), new SortedSet<int>());
        foreach (var plan in Plans("wpaxos", new RunOptions { Zones = 5 }))
        {
            var settings = Settings(plan);
            zoneFaults.Add(settings.GetString("grid.fz"));
            nodeFaults.Add(settings.GetInt("grid.fn"));
            GivenSettings.Check(
                TestProtocols.Find("wpaxos"), plan.ZoneSizes.IsEmpty ? [3, 3, 3, 3, 3] : plan.ZoneSizes, plan.Settings);
        }

        Assert.Equal(["0", "1", "2", "3", "4", "auto"], zoneFaults);
        Assert.Equal([-1, 0, 1, 2], nodeFaults);
    }

    [Fact]
    public void Sizes_ranges_and_lasting_faults_are_drawn()
    {
        var plans = Plans("kpaxos", new RunOptions());
        Assert.Contains(plans, static plan => !plan.ZoneSizes.IsEmpty);
        Assert.All(plans.Where(static plan => !plan.ZoneSizes.IsEmpty),
            static plan => Assert.True(plan.ZoneSizes.Min() < 3 && plan.ZoneSizes.Max() == 3));
        Assert.Contains(
            plans, static plan => Settings(plan).GetString("partition").Contains(":k", StringComparison.Ordinal));
        Assert.Contains(plans, static plan => Settings(plan).GetByteSize("snapshot.every-bytes") <= 4096);
        Assert.Equal(Enum.GetValues<RunFocus>(), plans.Select(static plan => plan.Focus).Distinct().Order());
        Assert.Equal(Enum.GetValues<LastingKind>(),
            plans.Select(static plan => plan.Lasting?.Kind).OfType<LastingKind>().Distinct().Order());
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("vpaxos")]
    public void Other_protocols_get_no_plans_meant_for_per_object_logs(string algorithm) => Assert.All(
        Plans(algorithm, new RunOptions()),
        static plan => Assert.True(
            plan is { Focus: RunFocus.None or RunFocus.LargeValues, ZoneSizes.IsEmpty: true, Lasting: null }));

    [Fact]
    public void Explicit_options_are_not_randomized() => Assert.All(
        Plans("wpaxos", new RunOptions { ZoneSizes = [3, 1, 2], Settings = "grid.fz = 1" }),
        static plan => Assert.Equal((1, false, true),
            (Settings(plan).GetInt("grid.fz"), Settings(plan).GetBoolean("grid.rows"), plan.ZoneSizes.IsEmpty)));

    [Fact]
    public void Zones_have_the_sizes_that_are_asked_for()
    {
        using var cluster = new SimulatedCluster(
            TestProtocols.Find("wpaxos"), new ClusterOptions { ZoneSizes = [3, 1, 2], SpareZones = 1 });
        Assert.Equal(("1.1 1.2 1.3 2.1 3.1 3.2", "4.1 4.2"),
            (string.Join(' ', cluster.Replicas), string.Join(' ', cluster.Spares)));
    }

    private static Config Settings(FaultPlan plan) =>
        Reference.Section(ConfigurationFactory.ParseString(plan.Settings));

    private static FaultPlan[] Plans(string algorithm, RunOptions options) =>
        [.. Enumerable.Range(1, 200).Select(
            seed => SimulationRun.SamplePlan(TestProtocols.Find(algorithm), options with { Seed = (ulong)seed }))];
}

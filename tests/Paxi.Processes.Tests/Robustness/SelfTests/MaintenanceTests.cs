using Xunit;

namespace Paxi.Processes.Tests.Robustness;

[Trait("Category", "quick")]
public sealed class MaintenanceTests
{
    [Fact]
    public void Every_plan_has_four_procedures_and_ends_with_a_rolling_restart() =>
        Assert.All(Enumerable.Range(MaintenancePlanner.FirstSeed, 1000), seed =>
        {
            var plan = Plan.Of(seed);
            var steps = plan.Rounds.SelectMany(round => round.Events).ToList();
            Assert.InRange(steps.Count(step => step is ReplaceVoter or MoveVoter or RemoveVoter), 4, 6);
            Assert.IsType<RollingRestart>(steps[^1]);
            Assert.Equal(plan.ToString(), Plan.Of(seed, plan.Topology.Protocol).ToString());

            var voters = plan.Topology.Count;
            Assert.All(steps, step =>
                Assert.InRange(voters += step switch { AddVoter => 1, RemoveVoter => -1, _ => 0 }, 3, 5));
        });

    [Fact]
    public void Ranges_of_seeds_take_turns() =>
        Assert.Equal([1, 7, 20, 2, 21, 3], RunOptions.ParseSeeds("1..3,7,20..21"));

    [Theory]
    [InlineData("up", true, "absent", true)]
    [InlineData("up", true, "up", false)]
    [InlineData("up", true, "down", false)]
    [InlineData("up", false, "absent", false)]
    [InlineData("weaklyup", true, "absent", false)]
    [InlineData("absent", false, "absent", false)]
    public void Only_the_voters_are_members_and_they_are_up(string voter, bool isReachable, string removed, bool passes)
    {
        var status = $$"""
            { "members": [
              { "id": "1.1", "cluster": "{{voter}}", "reachable": {{(isReachable ? "true" : "false")}} },
              { "id": "1.2", "cluster": "{{removed}}", "reachable": false } ] }
            """;
        Assert.Equal(passes, AkkaClusterCheck.FindMismatch(status, ["1.1"]) is null);
    }

    [Fact]
    public void A_second_actor_system_is_found()
    {
        Assert.Null(AkkaClusterCheck.FindRestart(["1.1: ready after 1.0 s"]));
        Assert.NotNull(AkkaClusterCheck.FindRestart(["1.1: restarting its actor system to rejoin"]));
        Assert.NotNull(AkkaClusterCheck.FindRestart([$"1.1: {StartupHook.Prefix}{StartupHook.SecondSystem}"]));
    }
}

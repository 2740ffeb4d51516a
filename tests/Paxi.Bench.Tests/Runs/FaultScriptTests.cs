using Paxi.Actors;
using Paxi.Bench.Runs;
using Paxi.Node.Common;
using Xunit;

namespace Paxi.Bench.Tests.Runs;

public sealed class FaultScriptTests
{
    private static readonly ReplicaId[] Members = [new(1, 1), new(1, 2), new(1, 3)];

    [Fact]
    public void Steps_are_read_in_the_order_of_their_times()
    {
        var steps = FaultScript.Parse("at 7s restart # all\n2.5s kill leader; 3s partition 1.1,1.2 for 2s\n4s slow 1.3 50ms for 1s;5s flaky owner 0.3 for 1.5s", Members, TimeSpan.FromSeconds(10));
        Assert.Equal(
            ["kill leader", "partition 1.1,1.2", "slow 1.3 50 ms", "flaky owner 0.3", "restart killed"], steps.Select(static step => step.ToString()));
        Assert.Equal([2.5, 3, 4, 5, 7], steps.Select(static step => step.At.TotalSeconds));
        Assert.Equal([null, 2.0, 1, 1.5, null], steps.Select(static step => step.For?.TotalSeconds));
    }

    [Fact]
    public void Tabs_blanks_after_commas_and_both_units_of_time_are_read()
    {
        var steps = FaultScript.Parse(
            "500ms\tpartition 1.1, 1.2\tfor 250ms; 1s slow 1.3 0.5s for 1s", Members, TimeSpan.FromSeconds(10));
        Assert.Equal(
            [("partition 1.1,1.2", 500, 250), ("slow 1.3 500 ms", 1000, 1000)],
            steps.Select(static step => ($"{step}", step.At.TotalMilliseconds, step.For!.Value.TotalMilliseconds)));
    }

    [Theory]
    [InlineData("1s kill leader; 2s restart 1.3; 3s kill 1.3")]
    [InlineData("1s kill 1.1,1.1; 2s restart; 3s kill 1.1")]
    public void What_may_be_done_is_not_refused(string text) =>
        Assert.Equal(text.Split(';').Length, FaultScript.Parse(text, Members, TimeSpan.FromSeconds(10)).Count);

    [Theory]
    [InlineData("", "has no faults")]
    [InlineData("5 kill leader", "'5' is not a time such as 5s")]
    [InlineData("5s", "is not a valid fault")]
    [InlineData("5s blow 1.1", "unknown fault blow; expected one of: kill, restart, partition, slow, flaky")]
    [InlineData("5s kill 2.1", "unknown replica 2.1; expected one of: leader, owner, 1.1, 1.2, 1.3")]
    [InlineData("5s kill", "is not a valid fault")]
    [InlineData("5s kill 1.1 now", "is not a valid fault")]
    [InlineData("15s kill 1.1", "must start before the end of the run at 10s")]
    [InlineData("10s kill 1.1", "must start before the end of the run at 10s")]
    [InlineData("5s restart leader", "must name replicas")]
    [InlineData("5s partition 1.1,1.2,1.3 for 1s", "must leave at least one replica")]
    [InlineData("5s partition 1.1", "is not a valid fault")]
    [InlineData("5s partition 1.1 for 0s", "must last longer than 0s")]
    [InlineData("1s restart", "the restart at 1s is invalid: no replica is down")]
    [InlineData("1s restart 1.1", "'restart 1.1' at 1s is invalid: 1.1 is running")]
    [InlineData("1s kill 1.1; 2s restart 1.2", "'restart 1.2' at 2s is invalid: 1.2 is running")]
    [InlineData("1s kill 1.1; 2s kill 1.1", "'kill 1.1' at 2s is invalid: 1.1 is already killed")]
    [InlineData("1s kill 1.1; 2s slow 1.1 50ms for 1s", "'slow 1.1 50 ms' at 2s is invalid: 1.1 is down")]
    [InlineData("1s kill leader; 2s restart; 3s restart", "the restart at 3s is invalid: no replica is down")]
    [InlineData("5s slow 1.1 50 for 1s", "'50' is not a time such as 50ms")]
    [InlineData("5s flaky 1.1 1.5 for 1s", "'1.5' is not a fraction from 0 to 1")]
    public void A_wrong_step_is_told_in_one_line(string text, string says)
    {
        var fault = Assert.Throws<UsageException>(() => FaultScript.Parse(text, Members, TimeSpan.FromSeconds(10)));
        Assert.Contains(says, fault.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', fault.Message);
    }
}

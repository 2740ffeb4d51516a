using Paxi.Actors.Wire;
using Paxi.Protocols.EPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>Random schedules of recoveries and checkpoints. <c>PAXI_SCHEDULES=100000</c> runs so many of each size.</summary>
[Trait("Category", "medium")]
public sealed class ScheduleTests
{
    private static readonly int Count = int.Parse(Environment.GetEnvironmentVariable("PAXI_SCHEDULES") ?? "300");

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(7)]
    public void No_schedule_breaks_a_check_and_any_majority_finishes_it(int replicas)
    {
        var (refuted, waited) = (false, false);
        Assert.Null(FirstFault(replicas, Count, message =>
        {
            refuted |= message is Validated { IsRefuted: true };
            waited |= message is Waiting;
            return message;
        }));
        Assert.True(replicas != 5 || (refuted && waited), "what never happened is not proven");
    }

    [Fact]
    public void A_recovery_that_ignores_conflicting_instances_is_caught() =>
        Assert.Contains("neither depends", FirstFault(5, 20_000, static message => message is Validated answer ? answer with { Rivals = [] } : message));

    [Fact]
    public void A_compaction_that_ignores_the_instances_seen_by_the_majority_is_caught() =>
        Assert.Contains("instances agree",
        FirstFault(3, 20_000, static message => message is Checkpointed answer ? answer with { Seen = Frontier.Empty } : message));

    private static string? FirstFault(int replicas, int count, Func<IWireMessage, IWireMessage> onTheWay) => Enumerable.Range(1, count)
        .Select(seed => new Schedule((ulong)seed, replicas, onTheWay).Run() is { } fault ? $"schedule {seed}: {fault}" : null)
        .FirstOrDefault(static fault => fault is not null);
}

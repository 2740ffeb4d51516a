using Akka.Configuration;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Links;
using Paxi.Protocols.Chain;
using Xunit;

namespace Paxi.Protocols.Tests.Chain;

public sealed class ChainPartsTests
{
    private readonly Sequencer _sequencer = new(ChainOptions.Create(Reference.Section(ConfigurationFactory.Empty)));

    [Fact]
    public void The_head_returns_the_requests_of_a_decided_slot_once()
    {
        Assign(1);
        var second = Assign(2);
        Assert.Same(second, _sequencer.TakeRequests(2));
        Assert.Null(_sequencer.TakeRequests(2));
        Assert.Null(_sequencer.TakeRequests(1));
    }

    [Fact]
    public void Assigning_a_slot_twice_violates_an_invariant()
    {
        Assign(1);
        var violation = Assert.ThrowsAny<InvalidOperationException>(() => Assign(1));
        Assert.Contains("the head assigns each slot once", violation.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Resends_back_off_until_an_acknowledgement_arrives()
    {
        var schedule = new ResendSchedule(new LinkSaturation());
        int[] DueTicks(long decided) =>
            [.. Enumerable.Range(1, 25).Where(tick => schedule.OnTick(decided, held: 2, TimeSpan.FromSeconds(tick)))];

        Assert.Equal([2, 4, 8, 16, 24], DueTicks(decided: 0));
        Assert.Equal([3, 5, 9, 17, 25], DueTicks(decided: 1));
        Assert.Empty(DueTicks(decided: 2));
    }

    private Batch Assign(long slot)
    {
        Assert.True(_sequencer.Waiting.TryAdd(BatchWriter.Block(7, slot, [(slot, new byte[1])]), TimeSpan.Zero));
        return _sequencer.Assign(slot, TimeSpan.Zero);
    }
}

using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>An epoch ends before its roles have had a turn.</summary>
public sealed class ShortEpochTests() : RoleSpec(PaxosRoles.Learner)
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void An_executed_entry_that_the_log_lacks_is_stored_in_a_later_epoch(int epochs)
    {
        Receive(new CatchUpEntries(Second, 0, 1, [new LogEntry(1, Ballot(1, Second), Batch("a"))]));
        for (var epoch = 0; epoch < epochs; epoch++)
        {
            NextEpoch();
        }

        Advance(5);
        Assert.Equal("1", Status("executed"));
        Assert.Equal(1, Assert.Single(Assert.Single(Told<Learned>()).Entries).Slot);
    }
}

using System.Runtime.InteropServices;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Xunit;

namespace Paxi.Node.Tests.Budgets;

public sealed class SessionResultTests
{
    private static readonly byte[] Megabyte = new byte[1 << 20];

    [Fact]
    public void A_small_heap_drops_the_results_of_ended_clients_but_remembers_their_writes()
    {
        var table = new SessionTable(new SessionLimits().Within(768 << 20));
        var sessions = Enumerable.Range(1, 40).Select(id => table.Open((ulong)id, 1)!).ToList();
        sessions.ForEach(session => table.Record(session, 1, CommandStatus.Done, Megabyte));

        Assert.Equal(24 << 20, sessions.Sum(static session => session.HeldBytes));
        Assert.Equal(CommandStatus.ResultDropped, sessions[0][0].Status);
        Assert.Equal(CommandStatus.Done, sessions[^1][0].Status);
        Assert.Equal(new SessionLimits(), new SessionLimits().Within(heapBytes: null));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_small_result_does_not_keep_the_buffer_of_a_large_one(bool isAcknowledged)
    {
        var session = new Session(1, 1);
        session.Add(1, CommandStatus.Done, Megabyte);
        session.Add(2, CommandStatus.Done, [7]);
        if (isAcknowledged)
        {
            session.AdvanceTo(2);
        }
        else
        {
            session.DropOldest();
        }

        Assert.True(MemoryMarshal.TryGetArray(session[session.Count - 1].Result, out var kept));
        Assert.Equal(7, Assert.Single(kept));
        Assert.InRange(kept.Array!.Length, 1, 4096);
    }
}

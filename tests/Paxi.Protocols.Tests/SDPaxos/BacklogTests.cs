using Paxi.Protocols.SDPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.SDPaxos;

public sealed class BacklogTests
{
    [Theory]
    [InlineData(1, 4096)]
    [InlineData(1 << 20, 16)]
    public void A_full_backlog_evicts_its_last_item_for_an_earlier_one(int bytes, int room)
    {
        var backlog = new Backlog<string>();
        for (var number = 2; number < 2 * room; number++)
        {
            backlog.Put(number, "early", bytes);
        }

        backlog.Put(1, "next", bytes);
        Assert.Equal((room, "next", "early", null), (backlog.Count, backlog.First, backlog.Find(room), backlog.Find(room + 1)));
    }
}

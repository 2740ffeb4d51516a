using Paxi.Actors.Journal;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

[Trait("Category", "medium")]
public sealed class FullDiskSweepTests : SweepScenario
{
    [Fact]
    public void A_sweep_waits_for_disk_space_and_says_so()
    {
        Start();
        SetFreeBytes(20 << 20);
        Bury("k");
        Pass(5);
        Assert.Equal(0, Sweeps);
        Assert.Equal("space on the disk of 1.1", StatusOf("1.1").Find(WPaxosRoles.Sweeper, "blocked_by"));

        SetFreeBytes(500 << 20);
        Until(() => Cluster.Coverage["keys swept"] == 1);
    }

    private void SetFreeBytes(long bytes)
    {
        foreach (var node in Cluster.Nodes)
        {
            node.Disk.Space = new DiskSpace(bytes, SizeBytes: 1 << 30);
        }
    }
}

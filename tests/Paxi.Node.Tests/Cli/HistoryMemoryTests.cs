using Paxi.Actors;
using Paxi.Node.Cli;
using Paxi.Node.Diagnosis;
using Xunit;

namespace Paxi.Node.Tests.Cli;

public sealed class HistoryMemoryTests
{
    private const long MiB = 1 << 20;

    [Theory]
    [InlineData(1000, 64, null)]
    [InlineData(1000, 364, "Lower the quota with `paxi quota 800m`.")]
    [InlineData(800, 364, null)]
    [InlineData(1000, 2000, "Add memory, or choose a smaller history.")]
    public void A_larger_history_warns_until_the_quota_leaves_room(long quota, long history, string? remedy)
    {
        ReplicaQuota[] replicas =
        [
            new(new ReplicaId(1, 1), 0, quota * MiB, 4000 * MiB, quota * MiB, 1),
            new(new ReplicaId(1, 2), 0, quota * MiB, 1000 * MiB, quota * MiB, 1),
        ];

        var warning = HistoryMemory.Warning(replicas, history * MiB, 64 * MiB);

        Assert.Equal(remedy, warning?.Split("history. ", 2)[1]);
    }
}

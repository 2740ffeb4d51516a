using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Logs;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

public sealed class SnapshotDueTests
{
    private const int Mebibyte = 1 << 20;

    [Theory]
    [InlineData(15, true, 64)]
    [InlineData(20, true, 80)]
    [InlineData(100, true, 256)]
    [InlineData(2000, true, 500)]
    [InlineData(100, false, 64)]
    [InlineData(2000, false, 500)]
    public void The_log_is_the_longer_the_more_a_snapshot_costs(long snapshotMebibytes, bool isOnDisk, int logMebibytes)
    {
        var options = LogOptions.Create(Reference.Whole.GetConfig("paxi"), new LogRoles(Keeper: "keeper"));
        var (due, batch) = (new SnapshotDue(options, 0, 3, isOnDisk), new Batch(1, new byte[Mebibyte - LogEntry.Overhead]));
        Assert.Equal(logMebibytes, Enumerable.Range(1, 1000).First(slot => due.IsDue(new LogEntry(slot, default, batch), 0, snapshotMebibytes * Mebibyte)));
    }
}

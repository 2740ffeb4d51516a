using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Logs;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

public sealed class SnapshotScheduleTests
{
    private const int Mebibyte = 1 << 20;

    [Theory]
    [InlineData(15, true, 64)]
    [InlineData(20, true, 80)]
    [InlineData(100, true, 256)]
    [InlineData(2000, true, 500)]
    [InlineData(100, false, 64)]
    [InlineData(2000, false, 500)]
    public void A_more_expensive_snapshot_is_due_after_a_longer_log(
        long snapshotMebibytes, bool isOnDisk, int logMebibytes)
    {
        var options = LogOptions.Create(Reference.Whole.GetConfig("paxi"), new LogRoles(Keeper: "keeper"));
        var due = new SnapshotSchedule(options, 0, 3, isOnDisk);
        var batch = new Batch(4000, new byte[Mebibyte - LogEntry.Overhead]);
        Assert.Equal(logMebibytes, Enumerable.Range(1, 1000).First(slot => due.IsDue(new LogEntry(slot, default, batch), 0, snapshotMebibytes * Mebibyte)));
    }

    /// <summary>The state grows twice as fast as the log, up to its final size.</summary>
    [Theory]
    [InlineData(5000, 10, 0, true, 1024)]
    [InlineData(5000, 10, 1, true, 956)]
    [InlineData(5000, 10, 2, true, 888)]
    [InlineData(400, 10, 0, true, 500)]
    [InlineData(20, 10, 0, true, 64)]
    [InlineData(5000, 4000, 0, true, 64)]
    [InlineData(5000, 10, 0, false, 64)]
    public void A_snapshot_that_frees_no_space_waits_within_limits(
        long finalMebibytes, int writesInMebibyte, int place, bool isOnDisk, int logMebibytes)
    {
        var options = LogOptions.Create(Reference.Whole.GetConfig("paxi"), new LogRoles(Keeper: "keeper"));
        var due = new SnapshotSchedule(options, place, 3, isOnDisk);
        var batch = new Batch(10, new byte[Mebibyte - LogEntry.Overhead]);
        Assert.Equal(logMebibytes, Enumerable.Range(1, 3000).First(slot => due.IsDue(
            new LogEntry(slot, default, batch), 0, 0,
            stateBytes: Math.Min(2 * slot, finalMebibytes) * Mebibyte, writes: writesInMebibyte)));
    }

    [Theory]
    [InlineData(0, 64)]
    [InlineData(1, 43)]
    [InlineData(2, 22)]
    public void Replicas_that_end_a_postponement_together_do_not_stay_together(int place, int logMebibytes)
    {
        var options = LogOptions.Create(Reference.Whole.GetConfig("paxi"), new LogRoles(Keeper: "keeper"));
        var due = new SnapshotSchedule(options, place, 3, isOnDisk: true);
        var entry = new LogEntry(1, default, new Batch(10, new byte[Mebibyte - LogEntry.Overhead]));
        Assert.DoesNotContain(Enumerable.Range(1, 100), _ => due.IsDue(entry, 0, 0, stateBytes: 300 * Mebibyte));
        Assert.True(due.IsDue(entry, 0, 0, stateBytes: Mebibyte));
        due.Begin();

        Assert.Equal(logMebibytes, Enumerable.Range(1, 100).First(_ => due.IsDue(entry, 0, Mebibyte)));
    }

    [Theory]
    [InlineData(100, 10, true, false, 256)]
    [InlineData(600, 10, true, false, 600)]
    [InlineData(2000, 10, true, false, 1024)]
    [InlineData(8000, 10, true, false, 2000)]
    [InlineData(1000, 128, true, false, 512)]
    [InlineData(1000, 10, false, false, 250)]
    [InlineData(1000, 10, true, true, 256)]
    public void A_log_of_few_commands_may_grow_as_large_as_the_snapshot(
        long snapshotMebibytes, int commandsInMebibyte, bool isOnDisk, bool keepsOlderLog, int logMebibytes)
    {
        var options = LogOptions.Create(Reference.Whole.GetConfig("paxi"), new LogRoles(Keeper: "keeper"));
        var due = new SnapshotSchedule(options, 0, 3, isOnDisk);
        var batch = new Batch(commandsInMebibyte, new byte[Mebibyte - LogEntry.Overhead]);
        for (var round = 0; round < 2; round++, due.Begin())
        {
            Assert.Equal(logMebibytes, Enumerable.Range(1, 3000).First(slot =>
                due.IsDue(new LogEntry(slot, default, batch), 0, snapshotMebibytes * Mebibyte, keepsOlderLog)));
        }
    }
}

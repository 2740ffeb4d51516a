using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Cli;
using Paxi.Node.Export;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>The field <c>limits</c> in the last line of a backup.</summary>
public sealed class BackupLimitsTests
{
    [Fact]
    public void Format_1_is_read() => Assert.Equal(
        new BackupLimits(1, 2, 3, 0),
        Read("""{"format":1,"quota_bytes":1,"history_bytes":2,"max_versions":3,"max_old_version_bytes":0}"""));

    [Fact]
    public void A_later_format_is_ignored() => Assert.Null(Read("""{"format":2,"quota_bytes":"1g"}"""));

    [Theory]
    [InlineData(true, 7L)]
    [InlineData(false, null)]
    public async Task A_replica_that_has_not_yet_enabled_revisions_is_asked_again(bool hasHistory, long? expected)
    {
        var answers = new Queue<long?>([null, 7]);
        var retention = await ClusterLimits.ReadRetentionAsync(Answer, hasHistory, CancellationToken.None);
        Assert.Equal(expected, retention!.HistoryBytes);

        Task<Reply> Answer() => Task.FromResult(
            new Reply { Outcome = Outcome.Done, Store = new RetentionResult(answers.Dequeue(), 16, null, 0, false) });
    }

    private static BackupLimits? Read(string limits)
    {
        using var file = new MemoryStream(Encoding.UTF8.GetBytes($$"""
            {"paxi_export":1,"revision":2}
            {"end":true,"count":0,"limits":{{limits}} }

            """));
        return new ExportReader(file).Check().Limits;
    }
}

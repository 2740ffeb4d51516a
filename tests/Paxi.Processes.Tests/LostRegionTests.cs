using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Processes.Tests;

public sealed class LostRegionTests(ITestOutputHelper output)
{
    private const string Refusal = "was removed with --accept-loss";

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    [ExtendedFact]
    public async Task A_region_is_cut_off_lost_and_removed_while_clients_work()
    {
        const string Rules = "grid.fz = 1\nplacement = [{ prefix = east-, zones = [3], fz = 0 }]";
        await using var cluster = new ProcessCluster(3, Rules, algorithm: "wpaxos", nodes: 1)
        {
            Lifetime = TimeSpan.FromMinutes(8),
        };
        await cluster.StartAllAsync();
        await using var clients = RecordedClients.StartAtEachReplica(cluster, TimeSpan.FromMilliseconds(20));
        await cluster.UntilPutAsync(2, "east-key", "announced");
        await cluster.UntilAsync(
            "zone 1 has the write", async () => await cluster.GetAsync(0, "/east-key?read=any") == "announced");
        await clients.UntilAcknowledgedAsync(30);

        foreach (var other in Enumerable.Range(0, 2))
        {
            await cluster.GetAsync(2, $"/drop?id={cluster.Id(other)}&t=0");
            await cluster.GetAsync(other, "/drop?id=3.1&t=5");
        }

        await cluster.UntilPutAsync(2, "east-key", "isolated");
        await clients.UntilAcknowledgedAsync(30);
        Assert.Contains("still answers", await LeaveAsync(1, "--accept-loss", "--lock-ttl", "3"),
            StringComparison.Ordinal);

        await cluster.KillAsync(2);
        Assert.Matches("(?s)last heard.*\"east-\": MAY LOSE.*paxi leave 3 --accept-loss", await LeaveAsync(1));
        await using (var interrupted = StartLeave("--accept-loss", "--lock-ttl", "3"))
        {
            await cluster.UntilAsync("the removal has begun", async () =>
                !(await cluster.GetAsync(0, "/members")).Contains(": 1.1, 2.1, 3.1\n", StringComparison.Ordinal));
            await interrupted.KillAsync();
        }

        await clients.UntilAcknowledgedAsync(30);
        Assert.Matches(": 1.1, 2.1$", await LeaveAsync(0, "--accept-loss", "--lock-ttl", "3"));
        await AssertRestoredAsync(1);
        await RunAsync(0, PaxiProcess.Start(
            "leave", "3", "--accept-loss", "--lock-ttl", "3", "--at", cluster.Rest[0].ToString()));
        await RunAsync(2, PaxiProcess.Start(
            "leave", "9", "--accept-loss", "--lock-ttl", "3", "--at", cluster.Rest[0].ToString()));

        cluster.StartWith(2, "--join", cluster.Rest[0].ToString());
        await cluster.UntilAsync("the old disk is refused", async () =>
            (await cluster.StatusAsync(2, static status => status.GetRawText()))
                ?.Contains(Refusal, StringComparison.Ordinal) == true);
        await cluster.KillAsync(2);
        var (disk, backup) = (Path.Combine(cluster.Data, "3.1"), Path.Combine(cluster.Directory, "lost.backup"));
        await RunAsync(0, PaxiProcess.Start("backup", backup, "--data", disk));
        Assert.Contains("isolated", await File.ReadAllTextAsync(backup), StringComparison.Ordinal);

        Directory.Delete(disk, recursive: true);
        cluster.StartWith(2, "--join", cluster.Rest[0].ToString());
        await cluster.UntilAsync("an empty replica votes for zone 3", async () =>
            (await cluster.GetAsync(0, "/members")).Contains(": 1.1, 2.1, 3.1\n", StringComparison.Ordinal));
        await AssertRestoredAsync(2);
        await clients.FinishAsync(0, 1, 2);

        PaxiProcess StartLeave(params string[] options) =>
            PaxiProcess.Start(["leave", "3", "--config", cluster.ConfigurationFile, .. options]);

        Task<string> LeaveAsync(int status, params string[] options) => RunAsync(status, StartLeave(options));

        async Task AssertRestoredAsync(int index) => Assert.Equal(
            "announced",
            await cluster.UntilAnswerAsync("it is served", async () => await cluster.GetAsync(index, "/east-key")));
    }

    private async Task<string> RunAsync(int expected, PaxiProcess command)
    {
        await using var owned = command;
        var status = await command.ExitStatusAsync(s_timeout);
        var printed = string.Join('\n', command.Errors.Concat(command.Output));
        output.WriteLine(printed);
        Assert.Equal(expected, status);
        return printed;
    }
}

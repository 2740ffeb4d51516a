using System.Globalization;
using System.IO.Compression;
using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

public sealed class BackupTests
{
    [Fact]
    public async Task A_backup_of_wpaxos_under_writes_and_without_the_owner_restores_into_paxos()
    {
        await using var old = new ProcessCluster(3, algorithm: "wpaxos");
        await using var young = new ProcessCluster(1);
        await Task.WhenAll(old.StartAllAsync(), young.StartAllAsync());
        await using var writer = PaxiClient.Connect(PaxiSettings.Load(old.ConfigurationFile, SettingsOverrides.None));
        using var end = new CancellationTokenSource();
        var acknowledged = 0;
        var writing = Task.Run(async () =>
        {
            while (!end.IsCancellationRequested)
            {
                var value = Text(acknowledged + 1);
                var replies = await Task.WhenAll(writer.SendAsync(new Set($"k{acknowledged + 1}", value)), writer.SendAsync(new Set("last", value)));
                Interlocked.Add(ref acknowledged, replies.All(static reply => reply.Outcome == Outcome.Done) ? 1 : 0);
            }
        });
        await old.UntilAsync("keys are written", () => Task.FromResult(Volatile.Read(ref acknowledged) >= 50));
        await old.KillAsync(0);

        var (before, file) = (Volatile.Read(ref acknowledged), Path.Combine(old.Directory, "keys.backup"));
        var saved = await RunAsync(old, "backup", file);
        await end.CancelAsync();
        await writing;
        var restored = await RunAsync(young, "restore", file);

        Assert.True(saved.GetProperty("one_instant").GetBoolean());
        Assert.True(saved.GetProperty("whole_transactions").GetBoolean());
        Assert.Equal(saved.GetProperty("keys").GetInt64(), restored.GetProperty("restored").GetInt64());
        Assert.InRange(int.Parse(await young.GetAsync(0, "/last"), CultureInfo.InvariantCulture), before, acknowledged + 1);
        foreach (var number in Enumerable.Range(1, before))
        {
            Assert.Equal($"{number}", await young.GetAsync(0, $"/k{number}"));
        }

        var again = await RunAsync(young, "backup", $"{file}.2");
        Assert.True(again.GetProperty("one_instant").GetBoolean());
        Assert.Equal(Entries(file), Entries($"{file}.2"));
    }

    /// <summary>The steps of docs/operations/recovery.md. With wpaxos, the lost zone decided the write alone.</summary>
    [Theory]
    [InlineData("paxos", 3, 1)]
    [ExtendedData("wpaxos", 1, 2)]
    public async Task A_survivor_without_a_quorum_is_saved_and_restored(string algorithm, int nodes, int survivor)
    {
        await using var old = new ProcessCluster(3, "grid.fz = 0", algorithm: algorithm, nodes: nodes);
        await using var young = new ProcessCluster(1);
        await Task.WhenAll(old.StartAllAsync(), young.StartAllAsync());
        await old.PutAsync(0, "account", "100");
        await old.UntilAsync(
            "the survivor has the write", async () => await old.GetAsync(survivor, "/account?read=any") == "100");
        await old.KillAsync(0);
        await old.KillAsync(3 - survivor);

        var (running, stopped) = (Path.Combine(old.Directory, "running"), Path.Combine(old.Directory, "stopped"));
        var saved = await RunAsync(old, "backup", running, "--read", "any");
        Assert.Equal(old.Id(survivor), saved.GetProperty("replica").GetString());
        await old.KillAsync(survivor);
        await RunAsync(old, "backup", stopped, "--data", Path.Combine(old.Data, old.Id(survivor)));
        Assert.Equal(Entries(running), Entries(stopped));

        await RunAsync(young, "restore", stopped);
        Assert.Equal("100", await young.GetAsync(0, "/account"));
    }

    /// <summary>Only the program's runtime configuration makes .NET report the cut, so this needs a process.</summary>
    [Theory]
    [InlineData(0, 0)]
    [InlineData(8, 2)]
    public async Task An_export_is_refused_if_gzip_lacks_its_checksum(int cutBytes, int status)
    {
        using var packed = new MemoryStream();
        await using (var gzip = new GZipStream(packed, CompressionMode.Compress))
        {
            gzip.Write("{\"paxi_export\":1,\"revision\":2}\n{\"end\":true,\"count\":0}\n"u8);
        }

        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllBytesAsync(file, packed.ToArray()[..^cutBytes]);
            await using var paxi = PaxiProcess.Start("restore", file, "--verify");
            Assert.Equal(status, await paxi.ExitStatusAsync(TimeSpan.FromMinutes(2)));
            Assert.All(paxi.Errors, static line => Assert.Contains("gzip data", line, StringComparison.Ordinal));
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static byte[] Text(int number) => System.Text.Encoding.UTF8.GetBytes($"{number}");

    private static IEnumerable<string> Entries(string file) =>
        File.ReadLines(file).Where(static line => line.StartsWith("{\"key\"", StringComparison.Ordinal));

    internal static async Task<JsonElement> RunAsync(ProcessCluster cluster, params string[] command)
    {
        await using var paxi = PaxiProcess.Start(
            [.. command, "--json", "--timeout", "60", "--config", cluster.ConfigurationFile]);
        Assert.True(await paxi.ExitStatusAsync(TimeSpan.FromMinutes(2)) == 0, string.Join('\n', paxi.Errors));
        return JsonSerializer.Deserialize<JsonElement>(Assert.Single(paxi.Output));
    }
}

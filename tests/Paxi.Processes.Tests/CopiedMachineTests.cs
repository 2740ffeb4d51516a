using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>Clones, snapshots and spare machines of a cluster of three.</summary>
public sealed class CopiedMachineTests
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Neither_a_clone_nor_an_empty_process_displaces_a_running_voter()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        await cluster.UntilPutAsync(1, "k", "before");

        // The clone listens at another port, as it would on another machine, but announces the voter's address.
        await using var clone = StartSecond(
            cluster, await SnapshotAsync(cluster, 1), $"akka.remote.dot-netty.tcp.port = {FreePorts.Take(1)[0]}");
        await using var empty = StartSecond(
            cluster, Path.Combine(cluster.Directory, "empty"), NewAddress(), "--join", cluster.Rest[0].Authority);

        Assert.Equal(2, await empty.ExitStatusAsync(s_timeout));
        Assert.Contains("--id 1.2 is taken", Assert.Single(empty.Errors), StringComparison.Ordinal);
        await UntilLoggedAsync(cluster, cluster[0], "refusing a second process at 127.0.0.1");
        await UntilLoggedAsync(cluster, cluster[0], "second process with the ID 1.2");
        await cluster.KillAsync(2);
        await cluster.UntilPutAsync(1, "k", "after");
    }

    [ExtendedFact]
    public async Task A_copy_that_joins_from_another_address_exits_while_the_original_runs()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        await cluster.UntilPutAsync(1, "k", "before");

        await using var copy = StartSecond(
            cluster, await SnapshotAsync(cluster, 1), NewAddress(), "--join", cluster.Rest[0].Authority);

        Assert.Equal(2, await copy.ExitStatusAsync(s_timeout));
        Assert.Contains("--id 1.2 is taken", Assert.Single(copy.Errors), StringComparison.Ordinal);
        await cluster.KillAsync(2);
        await cluster.UntilPutAsync(1, "k", "after");
    }

    [ExtendedFact]
    public async Task After_snapshots_of_all_machines_the_messages_lead_to_a_serving_cluster()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        var snapshots = new List<string>();
        for (var index = 0; index < cluster.Count; index++)
        {
            var value = $"before {cluster.Id(index)}";
            await cluster.UntilPutAsync(index, "k", value);
            await cluster.UntilAsync(
                "the replica has the write", async () => await cluster.GetAsync(index, "/k?read=any") == value);
            snapshots.Add(await SnapshotAsync(cluster, index));

            // The later snapshots know of this start, which this one lacks.
            await cluster.KillAsync(index);
            cluster.Start(index);
            await UntilLoggedAsync(cluster, cluster[index], "ready after");
        }

        await cluster.KillAllAsync();
        foreach (var (index, snapshot) in snapshots.Index())
        {
            var directory = Path.Combine(cluster.Data, cluster.Id(index));
            Directory.Delete(directory, recursive: true);
            Directory.Move(Path.Combine(snapshot, cluster.Id(index)), directory);
            cluster.Start(index);
        }

        await Task.WhenAll(Enumerable.Range(0, cluster.Count).Select(index => cluster.UntilAsync(
            $"{cluster.Id(index)} advises a backup",
            async () => (await cluster.GetAsync(index, "/status"))
                .Contains("paxi backup FILE --data DIR", StringComparison.Ordinal))));
        await cluster.KillAllAsync();
        var file = Path.Combine(cluster.Directory, "keys.backup");
        await RunAsync(cluster, "backup", file, "--data", Path.Combine(cluster.Data, "1.3"));

        var aside = Path.Combine(cluster.Directory, "aside");
        Directory.Move(cluster.Data, aside);
        Enumerable.Range(0, cluster.Count).ToList().ForEach(cluster.Start);
        await cluster.BootstrapAsync();
        await cluster.UntilReadyAsync();
        await RunAsync(cluster, "restore", file, "--timeout", "60");

        // The third machine gets its old directory back, which must not affect the new cluster.
        await cluster.KillAsync(2);
        Directory.Delete(Path.Combine(cluster.Data, "1.3"), recursive: true);
        Directory.Move(Path.Combine(aside, "1.3"), Path.Combine(cluster.Data, "1.3"));
        cluster.Start(2);
        await cluster.UntilAsync("the old machine runs", async () => await cluster.GetAsync(2, "/status") != "");
        var read = await cluster.UntilAnswerAsync("1.1 reads", async () => await cluster.GetAsync(0, "/k"));
        Assert.Equal("before 1.3", read);
        await cluster.UntilPutAsync(1, "k", "after");
    }

    private static string NewAddress() =>
        $"paxi.address.\"1.2\" = \"akka.tcp://paxi@127.0.0.1:{FreePorts.Take(1)[0]}\"";

    /// <summary>Returns a data directory with a copy of that of a running replica.</summary>
    private static async Task<string> SnapshotAsync(ProcessCluster cluster, int index)
    {
        var copy = Directory.CreateDirectory(Path.Combine(cluster.Directory, $"copy{index}")).FullName;
        cluster[index].Pause();
        await ExternalProgram.RunAsync("cp", "-R", Path.Combine(cluster.Data, cluster.Id(index)), copy);
        cluster[index].Resume();
        return copy;
    }

    private static PaxiProcess StartSecond(ProcessCluster cluster, string data, string setting, params string[] more)
    {
        var file = $"{data}.hocon";
        var http = $"paxi.http-address.\"1.2\" = \"http://127.0.0.1:{FreePorts.Take(1)[0]}\"";
        File.WriteAllLines(file, [File.ReadAllText(cluster.ConfigurationFile), http, setting]);
        return PaxiProcess.Start(["server", "--id", "1.2", "--config", file, "--data", data, .. more]);
    }

    /// <summary>Runs a subcommand that must succeed.</summary>
    private static async Task RunAsync(ProcessCluster cluster, params string[] command)
    {
        await using var paxi = PaxiProcess.Start([.. command, "--config", cluster.ConfigurationFile]);
        Assert.True(await paxi.ExitStatusAsync(s_timeout) == 0, string.Join('\n', paxi.Lines));
    }

    private static bool HasLogged(PaxiProcess process, string text) =>
        process.Lines.Any(line => line.Contains(text, StringComparison.Ordinal));

    private static Task UntilLoggedAsync(ProcessCluster cluster, PaxiProcess process, string text) =>
        cluster.UntilAsync(text, () => Task.FromResult(HasLogged(process, text)));
}

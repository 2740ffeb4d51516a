using Paxi.Actors.Configuration;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>Nodes and clients that know one address of a deployment, and no file.</summary>
public sealed class NoFileTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Two_join_a_founder_and_serve_after_a_power_cut_without_it()
    {
        // With another number of versions they would be refused.
        await using var cluster = new ProcessCluster(1, "store.max-versions = 5");
        var founder = PaxiSettings.Load(cluster.ConfigurationFile, SettingsOverrides.None).Replicas[0];
        string[] places = [.. FreePorts.Take(5).Select(static port => $"127.0.0.1:{port}")];
        string[] second = [.. Server("1.2", places[0], founder.Rest!.Authority), "--http-address", places[1]];
        string[] third = [.. Server("1.3", places[2], $"localhost:{founder.Remote.Port}"), "--http-address", places[3]];
        await cluster.StartAllAsync();
        await cluster.PutAsync(0, "k", "kept");
        await using (PaxiProcess one = PaxiProcess.Start(second), other = PaxiProcess.Start(third))
        {
            await UntilSaidAsync(one, "1.2 votes");
            await UntilSaidAsync(other, "1.3 votes");
            await cluster.KillAllAsync();
        }

        await using PaxiProcess again = PaxiProcess.Start(second), otherAgain = PaxiProcess.Start(third);
        await UntilSaidAsync(again, "ready");
        await UntilSaidAsync(otherAgain, "ready");
        await using var get = PaxiProcess.Start("get", "k", "--timeout", "50", "--at", $"{founder.Remote},{places[3]}");
        Assert.Equal(0, await get.ExitStatusAsync(WaitTimeout));
        Assert.Equal(["kept"], get.Output);

        var otherData = Path.Combine(cluster.Directory, "twin");
        await using var twin = PaxiProcess.Start([.. Server("1.2", places[4], places[3])[..^1], otherData]);
        Assert.Equal(2, await twin.ExitStatusAsync(WaitTimeout));
        Assert.Contains("--id 1.2 is taken", Assert.Single(twin.Errors), StringComparison.Ordinal);

        // The founder's file lists nobody else.
        cluster.Start(0);
        await cluster.UntilAsync("the founder serves", async () => await cluster.GetAsync(0, "/k") == "kept");
        Assert.Contains(places[3], await cluster.GetAsync(0, "/members?with=configuration"), StringComparison.Ordinal);

        string[] Server(string id, string address, string join) =>
            ["server", "--id", id, "--address", address, "--join", join, "--with", "1.2,1.3", "--data", cluster.Data];

        Task UntilSaidAsync(PaxiProcess process, string start) => cluster.UntilAsync(start, () =>
        {
            Assert.False(process.HasExited, string.Join('\n', process.Errors));
            return Task.FromResult(process.Output.Any(line => line.StartsWith(start, StringComparison.Ordinal)));
        });
    }
}

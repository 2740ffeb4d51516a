using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Node.Cli;
using Paxi.Node.Tests.Cli;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary><c>paxi upgrade</c> against running servers.</summary>
[Trait("Category", "processes")]
public sealed class UpgradeCommandTests : CommandLineSpec
{
    [Fact]
    public async Task It_needs_the_REST_port_of_only_one_voter()
    {
        await using var cluster = new TestCluster(2);
        await cluster.StartAsync(1, 2);
        await cluster.UntilLedAsync();
        var hidden = cluster.Settings.Find(TestCluster.Id(1)).Rest!.Port;
        var file = Path.Combine(cluster.Directory, "outside.hocon");
        File.WriteAllText(file, File.ReadAllText(cluster.ConfigurationFile)
            .Replace($":{hidden}", $":{FreePorts.Take(1)[0]}", StringComparison.Ordinal));

        var ran = await RunAsync($"upgrade finish --config {file}");
        Assert.True(ran.Status == 0, ran.Error);
        Assert.Contains($"Every voter runs {Releases.Own}", ran.Out, StringComparison.Ordinal);

        await cluster.StopAsync(1);
        ran = await RunAsync($"upgrade finish --config {file}");
        Assert.Equal(1, ran.Status);
        Assert.Contains("no answer from 1.1", ran.Error, StringComparison.Ordinal);
    }

    private protected override IClusterAccess Open(string? config) =>
        ClusterAccess.Load(config, SettingsOverrides.None);
}

using Paxi.Actors.Configuration;
using Paxi.Node.Cli;
using Paxi.Node.Configuration;
using Paxi.Node.Tests.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>The commands in a directory without a configuration file, which the test host's directory is.</summary>
public sealed class FirstRunTests : CommandLineSpec
{
    [Fact]
    public void The_built_in_sample_takes_options_and_begins_where_every_local_cluster_does()
    {
        var sample = SampleConfiguration.Load(new SettingsOverrides { Algorithm = "paxos" });
        var sized = PaxiSettings.Load(null, new SettingsOverrides { Zones = 2, Nodes = 2 });

        Assert.Equal(("paxos", 9), (sample.Algorithm, sample.Replicas.Length));
        Assert.Equal("wpaxos", Deployment.Of(SampleConfiguration.Load(SettingsOverrides.None)).Protocol.Name);
        Assert.Equal(sized.Replicas[0], LocalLookup.ReplicaToAsk(null));
        Assert.Null(LocalLookup.ReplicaToAsk("named.hocon"));
    }

    [Theory]
    [InlineData("up --config gone.hocon", "gone.hocon does not exist")]
    [InlineData("up --zones 2", "--zones and --nodes must be used together")]
    [InlineData("server --id 1.1", "cluster.hocon was not found; write one with paxi init")]
    public async Task The_sample_is_not_used_for(string line, string error) =>
        Assert.Contains(error, await ErrorOfAsync(line.Split(' ')), StringComparison.Ordinal);

    [Fact]
    public async Task The_sample_does_not_start_on_the_data_of_fewer_replicas()
    {
        Directory.CreateDirectory(PathOf("data/1.1"));

        var error = await ErrorOfAsync("up", "--data", PathOf("data"));

        Assert.Contains("has journals of 1.1, but the built-in sample", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Init_writes_a_valid_configuration_and_overwrites_nothing()
    {
        var path = PathOf("new.hocon");

        var ran = await RunAsync("init", "--config", path);

        Assert.Equal((0, ""), (ran.Status, ran.Error));
        Assert.Contains($"paxi up --config {path}", ran.Out, StringComparison.Ordinal);
        var deployment = Deployment.Of(PaxiSettings.Load(path, SettingsOverrides.None));
        Assert.Equal(("paxos", 3), (deployment.Protocol.Name, deployment.Settings.Replicas.Length));
        Assert.False(deployment.Settings.Admin);

        Write("new.hocon", "edited");
        Assert.Contains("already exists", await ErrorOfAsync("init", "--config", path), StringComparison.Ordinal);
        Assert.Equal("edited", File.ReadAllText(path));
    }

    [Fact]
    public async Task Init_reports_its_file_in_JSON_and_a_missing_directory_as_an_error()
    {
        var ran = await RunAsync("init", "--json", "--config", PathOf("new.hocon"));

        Assert.Equal(PathOf("new.hocon"), ran.Json.GetProperty("file").GetString());
        var error = await ErrorOfAsync("init", "--config", PathOf("gone/new.hocon"));
        Assert.Contains("no such directory", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_says_what_to_do_when_no_local_cluster_runs()
    {
        await using var cluster = new TestCluster(1);

        var error = await Assert.ThrowsAsync<ConfigurationException>(() => FindAsync(cluster));

        Assert.Contains("start one with paxi up", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_client_takes_the_protocol_and_the_replicas_from_the_local_cluster()
    {
        await using var cluster = new TestCluster(2, "algorithm = epaxos, journal = memory");
        await cluster.StartAsync(1, 2);

        var found = await FindAsync(cluster);

        Assert.Equal("epaxos", found.Algorithm);
        Assert.Equal(cluster.Settings.Replicas.AsEnumerable(), found.Replicas);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_client_does_not_take_a_cluster_with_other_addresses_for_the_local_one()
    {
        await using var cluster = new TestCluster(1, "journal = memory", host: "localhost");
        await cluster.StartAsync(1);

        var error = await Assert.ThrowsAsync<ConfigurationException>(() => FindAsync(cluster));

        Assert.Contains("is not the local cluster of paxi up", error.Message, StringComparison.Ordinal);
    }

    private static Task<PaxiSettings> FindAsync(TestCluster cluster) => LocalLookup.FindAsync(
        cluster.Settings.Replicas[0], SettingsOverrides.None, TimeSpan.FromMinutes(1), CancellationToken.None);
}

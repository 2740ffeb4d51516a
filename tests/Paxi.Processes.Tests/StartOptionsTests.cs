using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>The option <c>--join</c> and <c>paxi bootstrap</c>, which matter for one start only.</summary>
public sealed class StartOptionsTests
{
    /// <summary>1.2 names 1.1, which stays down. 1.3 names 1.2, which is not running yet either.</summary>
    [Fact]
    public async Task Voters_restart_from_their_journals_when_nobody_answers_at_the_join_address()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        await cluster.PutAsync(0, "account", "100");
        await cluster.KillAllAsync();

        cluster.StartWith(1, "--join", cluster.Rest[0].Authority);
        cluster.StartWith(2, "--join", cluster.Rest[1].Authority);
        await cluster.UntilAsync("1.2 serves", async () => await cluster.GetAsync(1, "/account") == "100");
    }

    /// <summary>Its journal still lists it as a voter. Its file lists 4.1, which has never been one.</summary>
    [ExtendedFact]
    public async Task A_voter_that_was_removed_while_it_was_down_asks_for_a_vote_again()
    {
        await using var cluster = new ProcessCluster(4, joining: 1, nodes: 1);
        await cluster.StartAllAsync();
        await cluster.PutAsync(2, "account", "100");
        await cluster.KillAsync(2);
        await using (var remove = PaxiProcess.Start("remove", "3.1", "--config", cluster.ConfigurationFile))
        {
            Assert.Equal(0, await remove.ExitStatusAsync(TimeSpan.FromSeconds(60)));
        }

        File.Copy(cluster.WholeConfigurationFile, cluster.ConfigurationFile, overwrite: true);
        cluster.StartWith(2, "--join", cluster.Rest[0].Authority);
        await cluster.UntilAsync("3.1 votes again", () => Task.FromResult(
            cluster[2].Output.Any(static line => line.Contains("3.1 votes: epoch 5", StringComparison.Ordinal))));
    }

    [Fact]
    public async Task An_empty_replica_waits_for_paxi_bootstrap_which_has_an_effect_only_once()
    {
        await using var cluster = new ProcessCluster(1);
        cluster.Start(0);
        await cluster.UntilAsync("1.1 says what it needs", async () =>
            (await cluster.StatusAsync(0, static status => status.GetRawText()))?
            .Contains("paxi bootstrap", StringComparison.Ordinal) == true);

        Assert.StartsWith("Created", await cluster.BootstrapAsync(), StringComparison.Ordinal);
        await cluster.UntilReadyAsync();
        await cluster.PutAsync(0, "account", "100");
        await cluster.KillAllAsync();

        await cluster.StartAllAsync();
        Assert.StartsWith("Nothing was changed", await cluster.BootstrapAsync(), StringComparison.Ordinal);
        Assert.Equal("100", await cluster.GetAsync(0, "/account"));
    }
}

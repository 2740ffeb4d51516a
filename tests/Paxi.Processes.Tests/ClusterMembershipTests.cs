using Paxi.Actors.Configuration;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>Who is in the Akka.Cluster, after restarts in every order.</summary>
public sealed class ClusterMembershipTests
{
    /// <summary>A paused member does not learn whom a node with this setting admits.</summary>
    private const string OnlyAnswersGossip = "akka.cluster.gossip-interval = 1h\n";
    private const string ToleratesPauses = "akka.cluster.failure-detector.acceptable-heartbeat-pause = 1h\n";

    /// <summary>The former self of whoever returns is removed only when nobody is missing.</summary>
    [ExtendedTheory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    public async Task A_node_that_restarts_while_another_is_away_becomes_a_member(int restarted, int away)
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        var other = 3 - restarted - away;
        await UntilMembersAsync(cluster, other, 0, 1, 2);
        await cluster.KillAsync(away);
        await cluster.KillAsync(restarted);
        cluster.Start(restarted);
        await UntilMembersAsync(cluster, other, restarted, other);
        await UntilMembersAsync(cluster, restarted, restarted, other);
        cluster.Start(away);
        await UntilMembersAsync(cluster, other, 0, 1, 2);
        await UntilMembersAsync(cluster, away, 0, 1, 2);
    }

    /// <summary>A machine without power refuses no connection, and neither does one that stands still.</summary>
    [ExtendedFact]
    public async Task A_node_that_restarts_while_another_is_silent_serves_and_becomes_a_member_later()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        var (silent, restarted, other) = (0, 1, 2);
        await UntilMembersAsync(cluster, other, 0, 1, 2);
        await cluster.UntilPutAsync(other, "before", "kept");
        cluster[silent].Pause();
        await cluster.KillAsync(restarted);
        cluster.Start(restarted);
        await cluster.UntilPutAsync(restarted, "meanwhile", "written");

        cluster[silent].Resume();
        await UntilMembersAsync(cluster, other, 0, 1, 2);
        await UntilMembersAsync(cluster, silent, 0, 1, 2);
        await cluster.KillAsync(other);
        await cluster.UntilPutAsync(silent, "after", "written");
        var read = await cluster.UntilAnswerAsync("1.1 reads", async () => await cluster.GetAsync(silent, "before"));
        Assert.Equal("kept", read);
    }

    /// <summary>The others say nothing for longer than any start takes. They are in a cluster all the same.</summary>
    [Fact]
    public async Task The_first_seed_founds_no_second_cluster_while_the_others_are_silent()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        await UntilMembersAsync(cluster, 1, 0, 1, 2);
        await cluster.KillAsync(0);
        cluster[1].Pause();
        cluster[2].Pause();
        cluster.Start(0);
        await cluster.UntilAsync("the first seed answers", async () => await cluster.StatusAsync(0, static status => status.GetProperty("state").GetString()) is not null);
        await Task.Delay(TimeSpan.FromSeconds(8));
        Assert.Equal("", await cluster.UntilAnswerAsync("the first seed answers", () => MembersAsync(cluster, 0)));
        cluster[1].Resume();
        cluster[2].Resume();
        await UntilMembersAsync(cluster, 0, 0, 1, 2);
        await UntilMembersAsync(cluster, 1, 0, 1, 2);
    }

    [ExtendedFact]
    public async Task After_an_end_of_all_the_first_seed_founds_a_cluster_without_those_that_are_gone()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        await UntilMembersAsync(cluster, 0, 0, 1, 2);
        await cluster.KillAllAsync();
        cluster.Start(1);
        cluster.Start(0);
        await UntilMembersAsync(cluster, 0, 0, 1);
        cluster.Start(2);
        await UntilMembersAsync(cluster, 1, 0, 1, 2);
    }

    [ExtendedFact]
    public async Task A_rolling_restart_unites_the_nodes_after_one_stopped_before_announcing_a_join()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        await cluster.KillAllAsync();
        var (leader, contact, newcomer) = (0, 1, 2);
        cluster.Start(leader);
        cluster.StartWithSettings(contact, OnlyAnswersGossip + ToleratesPauses);
        await UntilMembersAsync(cluster, contact, leader, contact);
        cluster[leader].Pause();
        cluster.StartWithSettings(newcomer, ToleratesPauses);
        await UntilAdmittedAsync(cluster, newcomer);
        await cluster.KillAsync(contact);
        cluster[leader].Resume();

        cluster.Start(contact);
        await RestartEachAsync(cluster);
    }

    /// <summary>The newcomer has the lowest address of those that are left, so it makes itself Up.</summary>
    [ExtendedFact]
    public async Task A_rolling_restart_unites_two_nodes_whose_founder_stopped_before_introducing_them()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        await cluster.KillAllAsync();
        var replicas = PaxiSettings.Load(cluster.ConfigurationFile, SettingsOverrides.None).Replicas;
        var (founder, newcomer, unaware) = replicas[1].Remote.Port < replicas[2].Remote.Port ? (0, 1, 2) : (0, 2, 1);
        cluster.StartWithSettings(
            founder, OnlyAnswersGossip + ToleratesPauses + "akka.cluster.leader-actions-interval = 1h");
        await UntilMembersAsync(cluster, founder, founder);
        cluster.Start(unaware);
        await UntilMembersAsync(cluster, unaware, founder);
        cluster[unaware].Pause();
        cluster.StartWithSettings(newcomer, ToleratesPauses);
        await UntilAdmittedAsync(cluster, newcomer);
        await cluster.KillAsync(founder);
        cluster.Start(founder);
        await cluster.UntilAsync("the newcomer is Up", async () =>
            (await MembersAsync(cluster, newcomer))?.Contains(cluster.Id(newcomer), StringComparison.Ordinal) == true);

        cluster[unaware].Resume();
        await RestartEachAsync(cluster);
    }

    internal static Task UntilMembersAsync(ProcessCluster cluster, int at, params int[] members)
    {
        var expected = string.Join(' ', members.Order().Select(cluster.Id));
        return cluster.UntilAsync($"{cluster.Id(at)} sees {expected} in the cluster", async () => await MembersAsync(cluster, at) == expected);
    }

    /// <summary>The replicas serve all the time, whichever Akka.Cluster they are in.</summary>
    private static async Task RestartEachAsync(ProcessCluster cluster)
    {
        for (var index = 0; index < 3; index++)
        {
            await cluster.UntilPutAsync(index, "key", "before");
        }

        for (var index = 0; index < 3; index++)
        {
            await cluster.KillAsync(index);
            cluster.Start(index);
            await cluster.UntilPutAsync(index, "key", "after");

            // A replica serves before it is admitted. Killing the member that is admitting it would lose another join.
            await UntilListsItselfAsync(cluster, index);
        }

        for (var index = 0; index < 3; index++)
        {
            await UntilMembersAsync(cluster, index, 0, 1, 2);
        }
    }

    /// <summary>A node is not Up before the clusters are united, so any state of a member counts.</summary>
    private static Task UntilListsItselfAsync(ProcessCluster cluster, int index) => cluster.UntilAsync(
        $"{cluster.Id(index)} lists itself", async () => await cluster.StatusAsync(index, status => status
            .GetProperty("members").EnumerateArray()
            .Single(member => member.GetProperty("id").GetString() == cluster.Id(index))
            .GetProperty("cluster").GetString()) is not (null or "none" or "absent"));

    private static Task UntilAdmittedAsync(ProcessCluster cluster, int index) => cluster.UntilAsync(
        $"{cluster.Id(index)} is admitted", async () => await MembersAsync(cluster, index) is { Length: > 0 });

    /// <summary>Those that are up and reachable, as that replica sees it.</summary>
    private static Task<string?> MembersAsync(ProcessCluster cluster, int at) =>
        cluster.StatusAsync(at, static status => string.Join(' ', status.GetProperty("members").EnumerateArray()
            .Where(static member => member.GetProperty("cluster").GetString() == "up" && member.GetProperty("reachable").GetBoolean())
            .Select(static member => member.GetProperty("id").GetString())));
}

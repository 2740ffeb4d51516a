using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>A node with <c>--join</c> starts on the journal of an earlier attempt.</summary>
public sealed class RestartedJoinTests
{
    private const ulong JournalId = 12;

    [Fact]
    public async Task A_fixed_setting_can_be_corrected_until_the_replica_votes()
    {
        await using var cluster = new TestCluster(2, "store.max-versions = 7");
        var text = await File.ReadAllTextAsync(cluster.ConfigurationFile);
        await File.WriteAllTextAsync(
            cluster.ConfigurationFile, text.Replace("max-versions = 7", "max-versions = 8", StringComparison.Ordinal));
        var wrong = Deployment.Of(cluster.Settings);
        var corrected = Deployment.Of(
            PaxiSettings.Load(cluster.ConfigurationFile, new SettingsOverrides { Data = cluster.Data }));
        var (voter, self) = (cluster.Settings.Replicas[0], cluster.Settings.Replicas[1]);
        Store(wrong, self, new Epoch(1, [voter.Id]));

        var planned = await PlanAsync(corrected);

        Assert.True(planned.Start.Decision.AsksForVote);
        Store(corrected, self, new Epoch(3, [voter.Id, self.Id]));
        var refusal = await Assert.ThrowsAsync<JournalException>(() => PlanAsync(wrong));
        Assert.Contains("cannot be opened with 7", refusal.Message, StringComparison.Ordinal);

        Task<Deployment> PlanAsync(Deployment file) =>
            new ServerStart(cluster.Console, default).FromFileAsync(file.Settings, self, JoinTarget.Of(voter.Remote));
    }

    /// <summary>The old voter is down, so the change cannot complete.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task A_newcomer_is_not_announced_as_ready_in_the_joint_epoch()
    {
        await using var cluster = new TestCluster(2);
        var deployment = Deployment.Of(cluster.Settings);
        var (voter, self) = (cluster.Settings.Replicas[0], cluster.Settings.Replicas[1]);
        var before = new Epoch(1, [voter.Id])
        {
            Identity = new DeploymentIdentity(id: 7, since: 1, [new(voter.Id, JournalId + 1), new(self.Id, JournalId)]),
            Level = Epoch.HighestLevel,
        };
        Store(deployment, self, before.ToJoint([voter.Id, self.Id]));
        using var stop = new CancellationTokenSource();

        var run = NodeHost.RunServerAsync(cluster.Settings, self.Id, $"{voter.Remote}", cluster.Console, stop.Token);
        try
        {
            await cluster.UntilAsync("1.2 asks for a vote", () =>
                Task.FromResult(cluster.Console.ToString().Contains("asking for votes", StringComparison.Ordinal)));
        }
        finally
        {
            await stop.CancelAsync();
            Assert.Equal(0, await run);
        }

        Assert.Contains("s, without a vote", cluster.Console.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("ready after", cluster.Console.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_voter_that_was_removed_while_it_was_down_gets_a_vote_again()
    {
        await using var cluster = new TestCluster(3);
        var (voter, self) = (cluster.Settings.Replicas[0], cluster.Settings.Replicas[2]);
        await cluster.StartAsync(1, 2, 3);
        await cluster.PutAsync(3, "k", "v");
        await cluster.StopAsync(3);
        var removal = await cluster[1].System.ActorSelection("/user/replica")
            .Ask<ChangeEnded>(new ChangeMembers([], [self.Id]), TimeSpan.FromMinutes(2));
        Assert.Null(removal.Error);
        var line = $"1.3 votes: epoch {removal.Epoch.Number + 2}";
        using var stop = new CancellationTokenSource();

        var run = NodeHost.RunServerAsync(cluster.Settings, self.Id, $"{voter.Remote}", cluster.Console, stop.Token);
        try
        {
            await cluster.UntilAsync("1.3 votes or exits", () => Task.FromResult(run.IsCompleted
                || cluster.Console.ToString().Contains(line, StringComparison.Ordinal)));
            Assert.DoesNotContain("was removed", cluster.Console.ToString(), StringComparison.Ordinal);
            Assert.Contains(self.Id, cluster[1].Epoch.Voters);
        }
        finally
        {
            await stop.CancelAsync();
            Assert.Equal(0, await run);
        }
    }

    /// <summary>Closing the journal finishes the commit.</summary>
    private static void Store(Deployment deployment, ReplicaAddress self, Epoch epoch)
    {
        using var store = NodeStores.Open(deployment, [self])[0];
        store.Commit([EpochJournal.Named(JournalId), EpochJournal.Decided(epoch)], static _ => { });
    }
}

using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary><c>paxi up</c> either gets ready or says why not.</summary>
public sealed class UpTests
{
    private const string Ready = "\nready after";

    [Fact]
    [Trait("Category", "processes")]
    public async Task More_replicas_than_the_data_has_get_ready_and_are_named()
    {
        await using var cluster = new TestCluster(2);
        await UpAsync(cluster, WithoutSecondReplica(cluster), Ready);

        var log = await UpAsync(cluster, cluster.Settings, Ready);

        Assert.Contains("has the voters 1.1, but this command runs 1.1, 1.2;", log, StringComparison.Ordinal);
        Assert.DoesNotContain("no usable journal", log, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task Missing_voters_and_journals_are_explained()
    {
        await using var cluster = new TestCluster(2, "algorithm = wpaxos");
        var intact = await UpAsync(cluster, cluster.Settings, Ready) + await UpAsync(cluster, cluster.Settings, Ready);
        Assert.DoesNotContain("another directory", intact, StringComparison.Ordinal);

        var fewer = await UpAsync(cluster, WithoutSecondReplica(cluster), "1.1 is not ready: no quorum");
        Assert.Contains("has the voters 1.1, 1.2, but this command runs 1.1;", fewer, StringComparison.Ordinal);
        Assert.DoesNotContain(Ready, fewer, StringComparison.Ordinal);

        Directory.Delete(Path.Combine(cluster.Data, "1.2"), recursive: true);
        await UpAsync(cluster, cluster.Settings, "has no usable journal of 1.2;", "has lost the journal");
    }

    [Fact]
    public async Task Each_kind_of_problem_is_reported_once()
    {
        await using var cluster = new TestCluster(1);
        var diagnosis = new StartDiagnosis(cluster.Settings, cluster.Console);
        var id = TestCluster.Id(1);
        ReplicaStatus?[] statuses =
        [
            null, null, new(id, ReplicaState.Running, "", []), new(id, ReplicaState.Running, "disk stalled: 5 s", []),
            new(id, ReplicaState.Running, "disk stalled: 15 s", []), new(id, ReplicaState.Failed, "disk full", []),
        ];

        Array.ForEach(statuses, status => diagnosis.Report(id, status, needsLeader: false));

        Assert.Equal(
            [
                "1.1 is not ready: it does not answer, and may be reading its journal",
                "1.1 is not ready: disk stalled: 5 s",
                "1.1 is not ready: failed, leader none; disk full",
            ],
            cluster.Console.Lines);
    }

    private static PaxiSettings WithoutSecondReplica(TestCluster cluster)
    {
        var lines = File.ReadLines(cluster.ConfigurationFile)
            .Where(static line => !line.Contains("\"1.2\"", StringComparison.Ordinal));
        return PaxiSettings.Parse("one.hocon", string.Join('\n', lines), new SettingsOverrides { Data = cluster.Data });
    }

    /// <summary>Runs the replicas until they have logged these texts, and returns the log of this run.</summary>
    private static async Task<string> UpAsync(TestCluster cluster, PaxiSettings settings, params string[] texts)
    {
        var earlier = cluster.Console.Lines.Count;
        using var stop = new CancellationTokenSource();
        var run = NodeHost.RunUpAsync(settings, cluster.Console, stop.Token);
        try
        {
            await cluster.UntilAsync(string.Join(", ", texts), () => Task.FromResult(texts.All(Log().Contains)));
        }
        finally
        {
            await stop.CancelAsync();
            await run;
        }

        return Log();

        string Log() => string.Join('\n', cluster.Console.Lines.Skip(earlier));
    }
}

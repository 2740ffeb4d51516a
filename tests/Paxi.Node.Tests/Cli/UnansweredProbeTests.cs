using System.Reflection;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Cli;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Restores and imports whose questions get no answer. The configuration file usually names paxos.</summary>
[Trait("Category", "processes")]
public sealed class UnansweredProbeTests : CommandLineSpec
{
    private static readonly Reply s_timedOut =
        new() { Outcome = Outcome.Unknown, FailureKind = FailureKind.TimedOut, Error = "timed out" };

    [Theory]
    [InlineData("import")]
    [InlineData("restore")]
    public async Task After_one_timeout_a_held_lock_still_gets_a_new_token(string verb)
    {
        const string State = "job/.lock/state";
        var probes = 0;
        await using var replica = await StartAsync("m2paxos", command => command is GetStoreStatus && ++probes == 1);
        var file = FileWith(
            State, "paxi-lock/1 0000000000000000009 held 0000000000000001 0000000000000000001 600000 0 1 ");

        Assert.Equal(0, (await RunAsync(verb, file)).Status);
        Assert.InRange(LockRecord.Parse((await replica.Client.GetEntryAsync(State))!.Value)!.Fence, 10, long.MaxValue);
    }

    [Fact]
    public async Task Nothing_is_written_while_the_protocol_is_unknown()
    {
        await using var replica = await StartAsync("wpaxos", static command => command is GetStoreStatus);
        var file = FileWith("k", "v");

        var runs = await Task.WhenAll(RunAsync("restore", file), RunAsync("import", file), RunAsync("bump-revision"));

        Assert.All(runs, static run => Assert.Matches("^1 .*did not report its protocol", $"{run.Status} {run.Error}"));
        Assert.Null(await replica.Client.GetStringAsync("k"));
    }

    [Theory]
    [InlineData("import", "wpaxos")]
    [InlineData("restore", "wpaxos")]
    [InlineData("restore", "variant")]
    public async Task Nothing_is_written_unless_wpaxos_can_raise_its_floors(string verb, string name)
    {
        await using var replica = await StartAsync("wpaxos", static _ => false);
        Cluster.Algorithm = name;

        var run = await RunAsync(verb, FileWith("k", "v"));

        Assert.Matches("(?s)^1 .*no voter reports them", $"{run.Status} {run.Error}");
        Assert.Null(await replica.Client.GetStringAsync("k"));
    }

    [Theory]
    [InlineData("1.2", "no voter reports them.*1.1: it has no vote.*1.2: cannot connect")]
    [InlineData("1.1", "paxi upgrade finish")]
    public void Only_a_voter_shows_that_the_cluster_cannot_store_floors(string voter, string reason)
    {
        var report = new FloorsStatus(1, 0, 0, 0, CanRaise: false, null) { Voters = [voter] };

        var obstacle = FloorsObstacle.Of(
            [new(new(1, 1), AnswerKind.Done, null, report), new(new(1, 2), AnswerKind.Failed, "cannot connect")]);

        Assert.Matches(reason, obstacle.Reason);
    }

    [Fact]
    public async Task An_import_that_may_not_look_for_other_keys_does_not_skip_the_floors()
    {
        await using var replica = await StartAsync("wpaxos", static _ => false);
        var denied = new Reply { Outcome = Outcome.Failed, FailureKind = FailureKind.PermissionDenied, Error = "no" };
        ((InterferenceTests.Interceptor)Cluster.Store!).ScanFault = new PaxiFailedException(denied);
        Cluster.Replica = static (_, _) => null;

        var run = await RunAsync("import", Write("file", BackupOriginTests.Sample));

        Assert.Matches("^1 .*paxi bump-revision", $"{run.Status} {run.Error}");
        Assert.Null(await replica.Client.GetStringAsync("k"));
    }

    [Theory]
    [InlineData("backup", "wpaxos")]
    [InlineData("export", "wpaxos")]
    [InlineData("backup", "variant")]
    public async Task No_file_is_saved_without_the_floors_of_wpaxos(string verb, string name)
    {
        await using var replica = await StartAsync("wpaxos", static _ => false);
        Cluster.Algorithm = name;
        await replica.Client.SetAsync("k", "v");
        Cluster.Replica = static (_, _) => null;
        var file = Write("file", "earlier");

        var run = await RunAsync(verb, file, "--consistency", "per-key");

        Assert.Matches("(?s)^1 .*not written: the floors .* cannot be read", $"{run.Status} {run.Error}");
        Assert.Equal("earlier", await File.ReadAllTextAsync(file));
    }

    [Fact]
    public async Task Another_protocol_in_the_file_does_not_skip_the_floors()
    {
        await using var replica = await StartAsync("wpaxos", static _ => false);
        Cluster.Settings = Cluster.Settings with { Algorithm = "epaxos" };
        Cluster.Replica = static (_, _) => null;

        var run = await RunAsync("restore", FileWith("k", "v"));

        Assert.Matches("(?s)^1 .*no voter reports them", $"{run.Status} {run.Error}");
    }

    [Fact]
    public async Task A_description_that_contradicts_the_probe_is_rejected()
    {
        await using var replica = await StartAsync("wpaxos", static _ => false);
        Cluster.Algorithm = "paxos";

        var run = await RunAsync("restore", FileWith("k", "v"));

        Assert.Matches("^1 .*belong to the same cluster", $"{run.Status} {run.Error}");
        Assert.Null(await replica.Client.GetStringAsync("k"));
    }

    [Fact]
    public async Task A_marker_that_cannot_be_read_is_kept()
    {
        const string Marker = "shop/%restoring";
        await using var replica = await StartAsync("paxos", static command => command is Get { Key: Marker });
        await replica.Client.SetAsync(Marker, "another file");

        Assert.Equal(1, (await RunAsync("import", FileWith("shop/%offset", "0000000000000000001"))).Status);
        Assert.Equal("another file", await replica.Client.GetStringAsync(Marker));
    }

    [Fact]
    public async Task A_restore_names_the_checks_that_it_cannot_make()
    {
        await using var replica = await StartAsync("paxos", static _ => false);
        Cluster.Replica = static (_, _) => null;

        var run = await RunAsync("restore", FileWith("k", "v"));

        Assert.Matches("^0 warning: The quota and the voters cannot be checked", $"{run.Status} {run.Error}");
    }

    [Theory]
    [InlineData(StoreFault.NoOrder, Outcome.Failed)]
    [InlineData(StoreFault.Full, Outcome.Unknown)]
    public async Task Only_a_command_that_the_protocol_lacks_has_failed_after_a_timeout(StoreFault fault, Outcome end)
    {
        var replies = new Queue<Reply>(
            [s_timedOut, new Reply { Outcome = Outcome.Failed, Store = new StoreRefusal(fault, 0) }]);

        Assert.Equal(end, (await RepeatedWrite.SendAsync(() => Task.FromResult(replies.Dequeue()), default)).Outcome);
    }

    private async Task<InMemoryReplica> StartAsync(string algorithm, Func<Command, bool> isLost)
    {
        var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(algorithm));
        Cluster.Algorithm = algorithm;
        Cluster.Store = DispatchProxy.Create<IPaxiClient, InterferenceTests.Interceptor>();
        var interceptor = (InterferenceTests.Interceptor)Cluster.Store;
        interceptor.Inner = replica.Client;
        interceptor.Answer = command => isLost(command) ? Task.FromResult(s_timedOut) : null;
        return replica;
    }

    private string FileWith(string key, string value) => Write("keys.jsonl", $$"""
        {"paxi_export":1,"revision":0}
        {"key":"{{key}}","value":"{{value}}"}
        {"end":true,"count":1}

        """);
}

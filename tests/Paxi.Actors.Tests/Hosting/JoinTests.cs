using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Paxi.Actors.Membership;
using Paxi.Protocols;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Hosting;

/// <summary>Embedded replicas that join through the Akka.Cluster of their application.</summary>
[Trait("Category", "processes")]
public sealed class JoinTests : IAsyncLifetime
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(90);

    private readonly string _data = Directory.CreateTempSubdirectory("paxi-join-").FullName;
    private readonly int[] _ports = [.. FreePorts.Take(4)];
    private readonly Dictionary<int, ActorSystem> _systems = [];
    private ReplicaId[] _ids = [new(1, 1), new(2, 1), new(2, 2)];
    private string _algorithm = "paxos";
    private string _settings = "";
    private string _provider = "cluster";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await StopAllAsync();
        Directory.Delete(_data, recursive: true);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task A_new_zone_joins_in_one_change_and_is_found_again_after_a_restart(string algorithm)
    {
        _algorithm = algorithm;
        await (await BootstrapAsync()).Client.SetAsync("k", "before");
        var second = Start(1, listed: 3);
        await UntilWaitingAsync(second, "waiting for 2.1, 2.2");
        await Task.WhenAll(second.WhenReadyAsync(), Start(2, listed: 3).WhenReadyAsync()).WaitAsync(s_timeout);

        await UntilAsync(async () => await InfoAsync() is { Epoch: { IsJoint: false, Voters.Length: 3 } });
        var info = await InfoAsync();
        Assert.Equal((3, 3, algorithm), (info.Epoch!.Number, info.Replicas.Length, info.ForClient("test").Algorithm));
        Assert.Equal("before", await second.Client.SetAsync("k", "after"));

        // Without Akka.Cluster, the first replica has only the addresses that it has saved.
        await StopAllAsync();
        _provider = "remote";
        PaxiExtension[] restarted = [Start(0, listed: 1), Start(1, listed: 3), Start(2, listed: 3)];
        await Task.WhenAll(restarted.Select(static paxi => paxi.WhenReadyAsync())).WaitAsync(s_timeout);
        Assert.Equal("after", await restarted[0].Client.SetAsync("k", "restarted"));
    }

    [Fact]
    public async Task A_voter_that_has_lost_its_journal_or_was_removed_while_stopped_votes_again()
    {
        _provider = "remote";
        var all = Enumerable.Range(0, 3).Select(index => Start(index, listed: 3, joins: false)).ToList();
        await all[0].BootstrapAsync(s_timeout);
        await Task.WhenAll(all.Select(static paxi => paxi.WhenReadyAsync())).WaitAsync(s_timeout);
        var before = (await InfoAsync()).Epoch!.Number;
        await _systems[2].Terminate();
        Directory.Delete(Path.Combine(_data, "2.2"), recursive: true);

        await Start(2, listed: 3).WhenReadyAsync().WaitAsync(s_timeout);

        await UntilAsync(async () =>
            (await InfoAsync()).Epoch is { IsJoint: false, Voters.Length: 3 } now && now.Number > before);
        await _systems[2].Terminate();
        await UntilAsync(async () =>
            (await all[0].Replica!.Replica.Ask<ChangeEnded>(new ChangeMembers([], [_ids[2]]), s_timeout)).Epoch
                is { Voters.Count: 2, Before.Count: 0 });
        await UntilAsync(async () => (await InfoAsync()).Epoch!.Members.Length == 2);

        Start(2, listed: 3);

        await UntilAsync(async () => (await InfoAsync()).Epoch is { IsJoint: false, Voters.Length: 3 });
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task A_joiner_starts_with_corrected_settings_until_it_has_data(string algorithm)
    {
        const string Wrong = "store.max-versions = 7";
        _algorithm = algorithm;
        var first = await BootstrapAsync();
        await first.Client.SetAsync("k", "v");
        _settings = Wrong;
        var joiner = Start(1, listed: 2);
        await UntilWaitingAsync(joiner, "different settings");
        await _systems[1].Terminate();

        _settings = "";
        joiner = Start(1, listed: 2);
        await joiner.WhenReadyAsync().WaitAsync(s_timeout);
        Assert.Equal("v", await joiner.Client.SetAsync("k", "w"));

        await UntilAsync(async () => (await InfoAsync()).Epoch is { IsJoint: false, Voters.Length: 2 });
        Assert.True(await first.RemoveVoterAsync(_ids[1]));
        await UntilAsync(async () => (await InfoAsync()).Epoch!.Members.Length == 1);
        Assert.False(await first.RemoveVoterAsync(_ids[1]));
        await Assert.ThrowsAsync<InvalidOperationException>(() => first.RemoveVoterAsync(_ids[0]));
        await _systems[1].Terminate();
        _settings = Wrong;
        var refusal = Assert.Throws<JournalException>(() => Start(1, listed: 2));
        Assert.Contains("cannot be opened with 7", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_single_replica_of_a_second_zone_serves_without_a_vote()
    {
        (_algorithm, _provider) = ("wpaxos", "remote");
        _ids = [new(1, 1), new(1, 2), new(1, 3), new(2, 1)];
        var voters = Enumerable.Range(0, 3).Select(index => Start(index, listed: 3, joins: false)).ToList();
        await voters[0].BootstrapAsync(s_timeout);
        await voters[0].Client.SetAsync("k", "first");

        var joiner = Start(3, listed: 4);

        await UntilWaitingAsync(joiner, "2 more in zone 2");
        Assert.Equal("first", await joiner.Client.SetAsync("k", "second"));
        await _systems[3].Terminate();
        Assert.Equal("second", await voters[0].Client.SetAsync("k", "third"));
    }

    [Fact]
    public async Task A_cluster_that_forbids_changes_refuses_with_its_reason()
    {
        _settings = "epochs.changes = off";
        await (await BootstrapAsync()).WhenReadyAsync().WaitAsync(s_timeout);

        await UntilWaitingAsync(Start(1, listed: 2), MemberChangeAccess.Off.Refusal());

        Assert.Single((await InfoAsync()).Epoch!.Members);
    }

    [Fact]
    public async Task Replicas_join_and_move_without_akka_cluster_and_the_old_copy_gets_no_traffic()
    {
        _provider = "remote";
        var first = await BootstrapAsync();
        await first.Client.SetAsync("k", "before");
        await Task.WhenAll(Start(1, listed: 3).WhenReadyAsync(), Start(2, listed: 3).WhenReadyAsync())
            .WaitAsync(s_timeout);
        await _systems[2].Terminate();
        var (directory, original, port) = (Path.Combine(_data, "2.2"), Path.Combine(_data, "aside"), _ports[2]);
        Directory.Move(directory, original);
        _ports[2] = FreePorts.Take(1)[0];
        var replacement = Start(2, listed: 3);
        await replacement.WhenReadyAsync().WaitAsync(s_timeout);
        var (moved, system) = ((await InfoAsync()).Find(_ids[2])!.Remote, _systems[2]);
        Assert.Equal(_ports[2], moved.Port);

        Directory.Move(original, Path.Combine(Directory.CreateDirectory($"{_data}/old").FullName, "2.2"));
        (_systems[3], _ports[2], _settings) = (system, port, $"data = {HoconValues.Quote($"{_data}/old")}");
        await UntilWaitingAsync(Start(2, listed: 3), "from before the replica was replaced");
        await _systems[1].Terminate();

        Assert.Equal("before", await replacement.Client.SetAsync("k", "after"));
        Assert.Equal(moved, (await InfoAsync()).Find(_ids[2])!.Remote);
    }

    private static Task UntilWaitingAsync(PaxiExtension paxi, string reason) =>
        UntilAsync(async () => (await paxi.WhyNotReadyAsync())?.Contains(reason, StringComparison.Ordinal) == true);

    private static Task UntilAsync(Func<Task<bool>> holds) => new Polling(s_timeout).UntilAsync(holds);

    private async Task<ClusterInfo> InfoAsync() => ClusterInfo.Parse(
        await _systems[0].ActorSelection("/user/paxi/roster").Ask<string>(AddressBookActor.Question, s_timeout))!;

    private Task StopAllAsync() => Task.WhenAll(_systems.Values.Select(static system => system.Terminate()));

    private string AddressOf(int index) => $"\"akka.tcp://shop@127.0.0.1:{_ports[index]}\"";

    /// <summary>Creates a cluster of the first replica.</summary>
    private async Task<PaxiExtension> BootstrapAsync()
    {
        var first = Start(0, listed: 1);
        Assert.True(await first.BootstrapSingleVoterAsync(s_timeout));
        return first;
    }

    private PaxiExtension Start(int index, int listed, bool? joins = null)
    {
        var config = ConfigurationFactory.ParseString($$"""
            akka {
              loglevel = OFF
              actor.provider = {{_provider}}
              coordinated-shutdown.run-by-actor-system-terminate = off
              cluster.seed-nodes = [{{AddressOf(0)}}]
              cluster.roles = [{{string.Join(',', NodeRoles.Of(_ids[index]).Select(HoconValues.Quote))}}]
              cluster.downing-provider-class = ""
            }
            paxi {
              address { {{string.Join(',', _ids.Take(listed).Select((id, at) => $"\"{id}\" = {AddressOf(at)}"))}} }
              data = {{HoconValues.Quote(_data)}}
              client.timeout = 90s
              {{_settings}}
            }
            """);
        var system = _systems[index] = ActorSystem.Create(
            "shop", config.WithFallback(CounterHosts.Remoting(_ports[index])).WithFallback(Reference.Whole));

        // The application may use the name at which a node has its replica.
        system.ActorOf(Props.Empty, "replica");
        var paxi = PaxiExtension.Get(system);
        paxi.StartReplica(new PaxiOptions
        {
            Self = _ids[index],
            Protocol = ProtocolList.Find(_algorithm),
            Joins = joins ?? (index > 0),
        });
        return paxi;
    }
}

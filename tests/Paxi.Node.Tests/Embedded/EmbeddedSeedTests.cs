using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Paxi.Protocols;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Embedded;

/// <summary>
/// Embedded replicas that find their cluster through the seed nodes of <c>WithClustering</c>.
/// <see cref="Starts.StartScenarios"/> has what also applies to servers.
/// </summary>
[Trait("Category", "processes")]
public sealed class EmbeddedSeedTests : IAsyncLifetime
{
    /// <summary>Lets nodes reconnect sooner.</summary>
    private const string ShortGate = "1s";

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(120);

    private readonly string _data = Directory.CreateTempSubdirectory("paxi-seeds-").FullName;
    private readonly int[] _ports = [.. FreePorts.Take(7)];
    private readonly Dictionary<int, IHost> _hosts = [];
    private string _protocol = "paxos";
    private string _settings = "";
    private string _gate = "5s";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await StopAsync([.. _hosts.Keys]);
        Directory.Delete(_data, recursive: true);
    }

    [Fact]
    public async Task With_a_seed_node_that_has_no_replica_the_founders_must_be_listed()
    {
        _gate = ShortGate;
        await StartAsync(1, seeds: [1], options: null);
        var start = await BeginEmptyStartAsync(4, listsItself: true);
        await UntilNotReadyAsync(PaxiOf(4), "list the IDs in paxi.initial-voters", start);

        _settings = "initial-voters = [2.1]";
        await (await BootstrapAsync(2, seeds: [1], listsItself: true)).SetAsync("k", "v");

        Assert.Equal("v", await (await ReadyAsync(3, seeds: [1])).GetStringAsync("k"));
        await start;
        await PaxiOf(4).WhenReadyAsync().WaitAsync(s_timeout);
        Assert.Equal("v", await PaxiOf(4).Client.GetStringAsync("k"));
    }

    [ExtendedTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_wiped_founder_that_only_a_voter_knows_creates_no_cluster(bool restartsSeed)
    {
        _settings = "initial-voters = [2.1]";
        await StartAsync(1, seeds: [1], options: null);
        await BootstrapAsync(2, seeds: [1], listsItself: true);
        await ReadyAsync(3, seeds: [1]);
        await StopAsync(1, 2);
        Directory.Delete(Path.Combine(_data, "2.1"), recursive: true);
        if (restartsSeed)
        {
            await StartAsync(1, seeds: [1], options: null);
        }

        var wiped = PaxiExtension.Get(await StartAsync(2, seeds: [1], OptionsOf(2, listsItself: true)));

        await UntilNotReadyAsync(wiped, "has lost the journal");
        Assert.False(await wiped.BootstrapAsync(s_timeout));
    }

    [Fact]
    public async Task The_only_seed_node_waits_for_its_initial_voters_even_if_it_lists_itself()
    {
        _settings = "initial-voters = [1.1, 2.1]";

        var start = await BeginEmptyStartAsync(1, listsItself: true);

        await UntilNotReadyAsync(PaxiOf(1), "has not found 2.1", start);
    }

    [ExtendedFact]
    public async Task Listed_voters_find_each_other_through_a_seed_without_a_replica_even_at_new_addresses()
    {
        _protocol = "wpaxos";
        _settings = "grid.fz = 1, initial-voters = [2.1, 3.1, 4.1]";
        await StartAsync(1, seeds: [1], options: null);
        var clients = await Task.WhenAll(
            BootstrapAsync(2, seeds: [1]), ReadyAsync(3, seeds: [1]), ReadyAsync(4, seeds: [1]));
        await clients[0].SetAsync("k", "v");
        await StopAsync(1, 2, 3, 4);
        Array.Copy(_ports, 4, _ports, 1, 3);

        await StartAsync(1, seeds: [1], options: null);
        clients = await Task.WhenAll(ReadyAsync(2, seeds: [1]), ReadyAsync(3, seeds: [1]), ReadyAsync(4, seeds: [1]));

        Assert.Equal("v", await clients[1].GetStringAsync("k"));
    }

    [Fact]
    public async Task A_host_can_be_stopped_while_it_waits_for_its_seed_node()
    {
        var start = StartAsync(2, seeds: [1], new PaxiOptions
        {
            Self = new ReplicaId(2, 1),
            Protocol = ProtocolList.Find("paxos"),
            Store = () =>
            {
                _hosts[2].Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
                return new MemoryJournalStore();
            },
        });

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => start);
    }

    [Fact]
    public async Task Readiness_and_the_client_do_not_block_while_a_replica_waits()
    {
        var start = await BeginEmptyStartAsync(2, listsItself: false);
        var paxi = PaxiOf(2);

        await UntilNotReadyAsync(paxi, "waits for a cluster");

        Assert.NotNull(await Task.Run(() => paxi.Client).WaitAsync(s_timeout));
        Assert.False(start.IsCompleted);
    }

    [Theory]
    [InlineData(true, new[] { 1 }, true, new[] { 1 })]
    [InlineData(false, new[] { 1, 2 }, false, new[] { 2, 1 })]
    [InlineData(true, new[] { 1, 2 }, true, new[] { 1, 2 })]
    public async Task Two_replicas_with_journals_in_memory_that_start_together_form_one_cluster(
        bool firstListsItself, int[] firstSeeds, bool secondListsItself, int[] secondSeeds)
    {
        _gate = ShortGate;
        using var both = new Barrier(2);

        var clients = await Task.WhenAll(
            ReadyAsync(1, firstSeeds, firstListsItself, Open), ReadyAsync(2, secondSeeds, secondListsItself, Open));

        await clients[0].SetAsync("k", "v");
        Assert.Equal("v", await clients[1].GetStringAsync("k"));

        IJournalStore Open()
        {
            Assert.True(both.SignalAndWait(s_timeout));
            return new MemoryJournalStore();
        }
    }

    [Fact]
    public async Task A_replica_that_lists_itself_joins_a_seed_node_that_has_just_refused_a_connection()
    {
        var opened = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var seedListens = new ManualResetEventSlim();
        var second = ReadyAsync(2, seeds: [1], listsItself: true, store: () =>
        {
            opened.SetResult();
            Assert.True(seedListens.Wait(s_timeout));
            return new MemoryJournalStore();
        });
        await await Task.WhenAny(opened.Task, second);
        var seed = _hosts[2].Services.GetRequiredService<ActorSystem>().ActorSelection($"{AddressOf(1)}/user");
        Assert.Null((await seed.Ask<ActorIdentity>(new Identify(null), s_timeout)).Subject);

        var first = await ReadyAsync(1, seeds: [1], listsItself: true, store: () =>
        {
            seedListens.Set();
            return new MemoryJournalStore();
        });
        await first.SetAsync("k", "v");

        Assert.Equal("v", await (await second).GetStringAsync("k"));
    }

    [Fact]
    public async Task A_copy_is_refused_while_the_original_runs_and_moves_even_if_its_seed_is_down()
    {
        await BootstrapAsync(1, seeds: [1], listsItself: true);
        await ReadyAsync(2, seeds: [1]);
        await StopAsync(2);
        var copy = Path.Combine(_data, "copy");
        foreach (var file in Directory.GetFiles(Path.Combine(_data, "2.1"), "*", SearchOption.AllDirectories))
        {
            var target = new FileInfo(Path.Combine(copy, Path.GetRelativePath(_data, file)));
            target.Directory!.Create();
            File.Copy(file, target.FullName);
        }

        await ReadyAsync(2, seeds: [1]);
        await AssertRefusedAsync(StartAsync(3, seeds: [1], OptionsOf(2, data: copy)), "is taken");
        await StopAsync(1, 3);
        await AssertRefusedAsync(StartAsync(3, seeds: [1], OptionsOf(2, data: copy)), "is taken");

        await StopAsync(2, 3);
        var moved = PaxiExtension.Get(await StartAsync(3, seeds: [1], OptionsOf(2)));
        await UntilNotReadyAsync(moved, "move");
        await ReadyAsync(1, seeds: [1]);
        await moved.WhenReadyAsync().WaitAsync(s_timeout);
    }

    /// <param name="start">A start that must not complete.</param>
    private static Task UntilNotReadyAsync(PaxiExtension paxi, string reason, Task? start = null) =>
        new Polling(s_timeout) { GivesUp = () => start?.IsCompleted == true }.UntilAsync(
            async () => (await Task.Run(() => paxi.WhyNotReadyAsync()).WaitAsync(s_timeout))
                ?.Contains(reason, StringComparison.Ordinal) == true,
            $"the replica reports: {reason}");

    private static async Task AssertRefusedAsync(Task start, string reason) => Assert.Contains(
        reason, (await Assert.ThrowsAsync<ConfigurationException>(() => start)).Message, StringComparison.Ordinal);

    /// <summary>Returns the start of the host once its replica has opened an empty journal.</summary>
    private async Task<Task> BeginEmptyStartAsync(ushort zone, bool listsItself)
    {
        var opened = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var start = StartAsync(zone, seeds: [1], OptionsOf(zone, listsItself, store: () =>
        {
            opened.SetResult();
            return new MemoryJournalStore();
        }));
        await await Task.WhenAny(opened.Task, start);
        return start;
    }

    private PaxiExtension PaxiOf(int zone) =>
        PaxiExtension.Get(_hosts[zone].Services.GetRequiredService<ActorSystem>());

    private Address AddressOf(int zone) => new("akka.tcp", "shop", "127.0.0.1", _ports[zone - 1]);

    private PaxiOptions OptionsOf(
        ushort zone, bool listsItself = false, Func<IJournalStore>? store = null, string? data = null)
    {
        var self = new ReplicaId(zone, 1);
        return new PaxiOptions
        {
            Self = self,
            Protocol = ProtocolList.Find(_protocol),
            Addresses = listsItself ? [new(self, AddressOf(zone))] : null,
            Settings = $"data = {HoconValues.Quote(data ?? _data)}, client.timeout = 90s\n{_settings}",
            Store = store,
        };
    }

    private async Task<PaxiClient> BootstrapAsync(ushort zone, int[] seeds, bool listsItself = false)
    {
        var paxi = PaxiExtension.Get(await StartAsync(zone, seeds, OptionsOf(zone, listsItself)));
        Assert.True(await paxi.BootstrapSingleVoterAsync(s_timeout));
        await paxi.WhenReadyAsync().WaitAsync(s_timeout);
        return paxi.Client;
    }

    private async Task<PaxiClient> ReadyAsync(
        ushort zone, int[] seeds, bool listsItself = false, Func<IJournalStore>? store = null)
    {
        var paxi = PaxiExtension.Get(await StartAsync(zone, seeds, OptionsOf(zone, listsItself, store)));
        await paxi.WhenReadyAsync().WaitAsync(s_timeout);
        return paxi.Client;
    }

    private async Task<ActorSystem> StartAsync(int zone, int[] seeds, PaxiOptions? options)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("shop", akka =>
        {
            akka.WithRemoting("127.0.0.1", AddressOf(zone).Port)
                .WithClustering(new ClusterOptions { SeedNodes = [.. seeds.Select(seed => $"{AddressOf(seed)}")] })
                .AddHocon("akka { loglevel = OFF, cluster.downing-provider-class = \"\" }", HoconAddMode.Prepend)
                .AddHocon($"akka.remote.retry-gate-closed-for = {_gate}", HoconAddMode.Prepend)
                .AddHocon("akka.coordinated-shutdown.run-by-actor-system-terminate = off", HoconAddMode.Prepend);
            _ = options is null ? akka : akka.WithPaxi(options);
        });
        var host = _hosts[zone] = builder.Build();
        await Task.Run(() => host.StartAsync()).WaitAsync(s_timeout);
        return host.Services.GetRequiredService<ActorSystem>();
    }

    private Task StopAsync(params int[] zones) => Task.WhenAll(zones.Select(async zone =>
    {
        _hosts.Remove(zone, out var host);
        await host!.Services.GetRequiredService<ActorSystem>().Terminate();
        host.Dispose();
    }));
}

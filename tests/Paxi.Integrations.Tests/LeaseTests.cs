using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Paxi.Coordination;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Integrations.Tests;

/// <summary>The contract of Akka's <see cref="Lease"/>.</summary>
[Trait("Category", "medium")]
public sealed class LeaseTests(ReplicaFixture replica) : IClassFixture<ReplicaFixture>, IAsyncLifetime
{
    private const string Short = "heartbeat-timeout = 4s, heartbeat-interval = 100ms";

    private readonly List<ActorSystem> _systems = [];
    private readonly string _name = Guid.NewGuid().ToString("N");
    private readonly TaskCompletionSource<Exception> _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private string Key => "akka/leases/" + _name;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_systems.Select(system => system.Terminate()));

    [Fact]
    public async Task OneOwnerHoldsUntilItReleases()
    {
        var (ann, bob) = (Lease("ann"), Lease("bob"));
        var before = await replica.LeasesAsync();
        Assert.False(ann.CheckLease());
        Assert.All(await Task.WhenAll(ann.Acquire(_lost.SetResult), ann.Acquire()), Assert.True);
        Assert.True(ann.CheckLease());
        Assert.False(await bob.Acquire());
        Assert.True(await bob.Release());
        Assert.Equal("ann", (await replica.Client.GetEntryAsync(Key))!.Text);

        Assert.True(await ann.Release());
        Assert.False(ann.CheckLease());
        Assert.Empty((await replica.LeasesAsync()).Except(before));
        Assert.True(await bob.Acquire());
        Assert.True(await ann.Release());
        Assert.False(await ann.Acquire());
        Assert.False(_lost.Task.IsCompleted);
    }

    [Fact]
    public async Task AFreeLeaseIsTakenWithoutAReadAndAWaitingOwnerOnlyReads()
    {
        var line = new Line(replica.Client);
        var (ann, bob) = (Lease("ann", line), Lease("bob", line));
        Assert.True(await ann.Acquire());
        Assert.DoesNotContain(line.Replies, static reply => reply.Store is ScanResult);
        Assert.False(await bob.Acquire());
        Assert.False(await bob.Acquire());
        Assert.Equal(2, line.Replies.Count(static reply => reply.Store is ConditionalResult));
    }

    [Fact]
    public async Task OfManyAtOnceOneWins()
    {
        var provider = LeaseProvider.Get(Start(replica.Client));
        var won = await Task.WhenAll(Enumerable.Range(0, 20).Select(owner => provider.GetLease(_name, "lease", $"{owner}").Acquire()));
        Assert.Single(won, true);
    }

    [Fact]
    public async Task CallsTakeEffectInTheirOrder()
    {
        var ann = Lease("ann");
        await Task.WhenAll(ann.Acquire(), ann.Release(), ann.Acquire(), ann.Release());
        Assert.Null(await replica.Client.GetEntryAsync(Key));
        await Task.WhenAll(ann.Acquire(), ann.Release(), ann.Acquire());
        Assert.True(ann.CheckLease());
        Assert.NotNull(await replica.Client.GetEntryAsync(Key));
    }

    [Fact]
    public async Task ALeaseOutlastsItsActorSystemAndIsThereForTheSameOwner()
    {
        var first = Lease("ann");
        Assert.True(await first.Acquire(_lost.SetResult));
        await _systems[0].Terminate();
        await _lost.Task.WaitAsync(Eventually.WaitTimeout);
        Assert.False(first.CheckLease());
        await Assert.ThrowsAsync<LeaseException>(first.Acquire);
        Assert.False(await Lease("bob").Acquire());

        Assert.True(await Lease("ann").Acquire());
        Assert.True(await first.Release());
        Assert.NotNull(await replica.Client.GetEntryAsync(Key));
        Assert.True(await Lease("ann").Release());
        Assert.Null(await replica.Client.GetEntryAsync(Key));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task AnOwnerThatIsCutOffKnowsBeforeAnotherGetsIt()
    {
        var line = new Line(replica.Client);
        var (ann, bob) = (Lease("ann", line, Short), Lease("bob"));
        await Eventually.TrueAsync(() => ann.Acquire(_lost.SetResult));
        await Eventually.TrueAsync(() => line.Replies.Count(reply => reply.Store is RenewResult) >= 50);
        Assert.True(ann.CheckLease());
        Assert.False(await bob.Acquire());

        line.Intercept = _ => new TaskCompletionSource<Reply>().Task;
        await Eventually.TrueAsync(bob.Acquire);
        Assert.False(ann.CheckLease());
        Assert.IsType<LeaseTimeoutException>(await _lost.Task.WaitAsync(Eventually.WaitTimeout));
        line.Intercept = null;
        Assert.False(await ann.Acquire());
    }

    [Fact]
    public async Task WhoSleptThroughItsLeaseKnowsWithoutWaitingForTheNextRenewal()
    {
        var settings = Lease("ann", section: "heartbeat-timeout = 10h, heartbeat-interval = 1h").Settings;
        var time = new SuspendedTime();
        using var tenure = new Tenure((_, _) => Task.FromResult(true), settings, time.GetTimestamp(), time);
        Assert.True(tenure.TrySetCallback(_lost.SetResult));
        var keeping = tenure.KeepAsync();
        Assert.True(tenure.IsValid);

        time.Slept = TimeSpan.FromHours(8);
        Assert.False(tenure.IsValid);
        Assert.IsType<LeaseTimeoutException>(await _lost.Task.WaitAsync(Eventually.WaitTimeout));
        await keeping.WaitAsync(Eventually.WaitTimeout);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task ALossIsReportedWithoutTheThreadPoolWhileAnotherCallbackBlocks()
    {
        const string Section = "heartbeat-timeout = 3s, heartbeat-interval = 100ms";
        var line = new Line(replica.Client);
        var ann = Lease("ann", line, Section);
        var other = LeaseProvider.Get(Start(line, Section)).GetLease(_name + "-other", "lease", "ann");
        var onPool = new ConcurrentQueue<bool>();
        Assert.True(await ann.Acquire(Block) && await other.Acquire(Block));
        line.Intercept = _ => new TaskCompletionSource<Reply>().Task;
        await Eventually.TrueAsync(() => onPool.Count == 2);
        _lost.SetCanceled();
        Assert.Equal([false, false], onPool);
        Assert.False(ann.CheckLease() || other.CheckLease());

        void Block(Exception reason)
        {
            onPool.Enqueue(Thread.CurrentThread.IsThreadPoolThread);
            Task.WaitAny(_lost.Task);
        }
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task ARenewalTimesOutJustBeforeTheLeaseIsLost(string protocol)
    {
        await using var store = await InMemoryReplica.StartAsync(ProtocolList.Find(protocol));
        var line = new Line(store.Client);
        var timeouts = new ConcurrentQueue<TimeSpan?>();
        Assert.True(await Lease("ann", line, "heartbeat-timeout = 1h, heartbeat-interval = 20ms").Acquire());
        line.Intercept = command =>
        {
            if (command is StoreCommand { HasPriority: true })
            {
                timeouts.Enqueue(command.Timeout);
            }

            return null;
        };

        await Eventually.TrueAsync(() => timeouts.Count >= 2);
        Assert.All(timeouts, static timeout => Assert.InRange(timeout!.Value.TotalMinutes, 24, 47.999));
    }

    [Fact]
    public async Task ADeletedKeyIsALossForTheLatestCallback()
    {
        var ann = Lease("ann", section: "heartbeat-interval = 50ms");
        var isToldTwice = false;
        await ann.Acquire(_ => isToldTwice = true);
        await ann.Acquire(_lost.SetResult);
        await replica.Client.DeleteAsync(Key);
        Assert.Contains("deleted", (await _lost.Task.WaitAsync(Eventually.WaitTimeout)).Message);
        Assert.False(ann.CheckLease() || isToldTwice);
        Assert.True(await ann.Acquire());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ReleaseSettlesAnAcquireOfUnknownOutcome(bool arrivesBeforeTheRelease)
    {
        var (line, write) = (new Line(replica.Client), (Command?)null);
        var ann = Lease("ann", line);
        line.Intercept = command =>
        {
            if (command is Conditional)
            {
                (write, line.IsCut) = (command, true);
            }

            return null;
        };
        await Assert.ThrowsAsync<LeaseTimeoutException>(ann.Acquire);
        Assert.False(ann.CheckLease());
        if (arrivesBeforeTheRelease)
        {
            await replica.Client.SendAsync(write!);
            Assert.NotNull(await replica.Client.GetEntryAsync(Key));
        }

        await Assert.ThrowsAsync<LeaseTimeoutException>(ann.Release);
        line.IsCut = false;
        Assert.True(await ann.Release());
        await replica.Client.SendAsync(write!);
        Assert.Null(await replica.Client.GetEntryAsync(Key));
    }

    [Fact]
    public async Task AnAcquireWhoseAnswerIsLostLeavesTheLeaseToOthers()
    {
        var line = new Line(replica.Client);
        line.Intercept = command => command is Conditional ? LoseAnswerAsync(command) : null;
        await Assert.ThrowsAsync<LeaseTimeoutException>(Lease("ann", line).Acquire);
        await Eventually.TrueAsync(Lease("bob").Acquire);

        async Task<Reply> LoseAnswerAsync(Command command)
        {
            await replica.Client.SendAsync(command);
            return Line.Lost;
        }
    }

    [Fact]
    public async Task ASilentStoreEndsCallsByTheOperationTimeout()
    {
        var line = new Line(replica.Client) { Intercept = _ => new TaskCompletionSource<Reply>().Task };
        var ann = Lease("ann", line, "lease-operation-timeout = 50ms");
        await Assert.ThrowsAsync<LeaseTimeoutException>(() => ann.Acquire().WaitAsync(Eventually.WaitTimeout));
        await Assert.ThrowsAsync<LeaseTimeoutException>(() => ann.Release().WaitAsync(Eventually.WaitTimeout));
    }

    [Fact]
    public async Task AReleaseInPostStopIsDoneWhenTheSystemHasTerminated()
    {
        var system = Start(null, $$"""client.replicas { "1.1" = "{{replica.Address}}" }""");
        var ann = LeaseProvider.Get(system).GetLease(_name, "lease", "ann");
        Assert.True(await ann.Acquire());
        await system.ActorOf(Props.Create(() => new Releaser(ann))).Ask<ActorIdentity>(new Identify(1), Eventually.WaitTimeout);
        await system.Terminate();
        Assert.Null(await replica.Client.GetEntryAsync(Key));
    }

    [Fact]
    public async Task AProtocolWithoutCompareAndSetIsNamed()
    {
        await using var other = await InMemoryReplica.StartAsync(ProtocolList.Find("abd"));
        Assert.Contains("abd", (await Assert.ThrowsAsync<LeaseException>(Lease("ann", other.Client).Acquire)).Message);
    }

    [Theory]
    [InlineData("", "client.replicas or client.file")]
    [InlineData("key-prefix = shop/", "key-prefix is not a known setting")]
    [InlineData("heartbeat-timeot = 20s", "did you mean heartbeat-timeout?")]
    [InlineData("client.replica = x", "client.replica is not a known setting")]
    [InlineData("client.replicas = x", "must be a section")]
    [InlineData("client.replicas { 1.1 = x }", "needs quotes")]
    [InlineData("client.tls.cert = x", "client.tls.cert is not a known setting")]
    [InlineData("client.token = [a]", "must be a string")]
    [InlineData("client.first = \"1.1\"", "either File or Replicas")]
    [InlineData("lease-operation-timeout = 0s", "lease-operation-timeout")]
    public void AWrongSectionIsRefusedWhenTheLeaseIsMade(string section, string expected)
    {
        var fault = Assert.ThrowsAny<Exception>(() => LeaseProvider.Get(Start(null, section)).GetLease(_name, "lease", "ann"));
        Assert.Contains(expected, Assert.IsType<ConfigurationException>(fault.InnerException).Message);
    }

    [Fact]
    public void TheSectionsOfOtherLeasesAreNotUnknownKeys()
    {
        var system = Start(replica.Client);
        system.Settings.InjectTopLevelFallback("akka.coordination.lease.kubernetes.namespace = shop");
        Assert.False(LeaseProvider.Get(system).GetLease(_name, "lease", "ann").CheckLease());
    }

    [Fact]
    public void AMissingSectionIsNamedBeforeThereIsAnActorSystem()
    {
        var option = new PaxiLeaseOption { Connection = new ConfigurationBuilder().Build().GetSection("Paxi").Get<PaxiConnectionOptions>() };
        var fault = Assert.Throws<ConfigurationException>(() => Builder().WithPaxiLease(option));
        Assert.Contains("the section Paxi", fault.Message);
        Assert.DoesNotContain('\n', fault.Message);

        Builder().WithPaxiLease(new PaxiLeaseOption());
        Builder().AddHocon($"{PaxiLease.ConfigPath}.client.file = cluster.hocon", HoconAddMode.Prepend).WithPaxiLease(option);
        Builder().AddSetup(new PaxiLeaseSetup(replica.Client)).WithPaxiLease(option);

        static AkkaConfigurationBuilder Builder() => new(new ServiceCollection(), "shop");
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task HostingSetsItUpForResolverAndSingleton()
    {
        var option = new PaxiLeaseOption
        {
            Connection = new() { Replicas = { ["1.1"] = replica.Address } },
            Prefix = "\"hösted\"/",
            HeartbeatTimeout = TimeSpan.FromSeconds(20),
        };
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("shop", akka => akka
            .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF, cluster.periodic-tasks-initial-delay = 0s }", HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", 0)
            .WithPaxiLease(option)
            .WithClustering(new ClusterOptions { SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = option } })
            .WithSingleton<LeaseTests>("one", Props.Empty, new ClusterSingletonOptions { LeaseImplementation = option }));
        using var host = builder.Build();
        await host.StartAsync();
        var cluster = Akka.Cluster.Cluster.Get(host.Services.GetRequiredService<ActorSystem>());
        cluster.Join(cluster.SelfAddress);
        await Eventually.TrueAsync(async () => await replica.Client.CountAsync(KeyRange.Prefix(option.Prefix)) == 1);
        var entry = await replica.Client.ScanAsync(option.Prefix).SingleAsync();
        Assert.Equal(option.HeartbeatTimeout, ((LeaseResult)(await replica.Client.SendAsync(new GetLease(entry.Lease))).Store!).TimeToLive);
        await host.StopAsync();
        Assert.Equal(0, await replica.Client.CountAsync(KeyRange.Prefix(option.Prefix)));
    }

    private Lease Lease(string owner, IPaxiClient? client = null, string section = "") =>
        LeaseProvider.Get(Start(client ?? replica.Client, section)).GetLease(_name, "lease", owner);

    private ActorSystem Start(IPaxiClient? client, string section = "")
    {
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            lease { lease-class = "Paxi.Coordination.PaxiLease, Paxi.Coordination", lease-operation-timeout = 60s }
            lease { {{section}} }
            """));
        _systems.Add(ActorSystem.Create("shop", client is null ? setup : setup.And(new PaxiLeaseSetup(client))));
        return _systems[^1];
    }

    /// <summary>Its timers know nothing of the sleep.</summary>
    private sealed class SuspendedTime : TimeProvider
    {
        public TimeSpan Slept { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Slept.Ticks;
    }

    private sealed class Releaser(Lease lease) : ReceiveActor
    {
        protected override void PostStop() => _ = lease.Release();
    }
}

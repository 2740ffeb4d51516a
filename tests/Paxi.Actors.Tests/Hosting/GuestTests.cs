using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Telemetry;
using Paxi.Actors.Wire;
using Paxi.Protocols;
using Paxi.TestKit.Ports;
using Xunit;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Tests.Hosting;

/// <summary>How Paxi gets into an application's actor system.</summary>
public enum Guest
{
    None,
    Replica,
    Client,
    Extension,
    ExtensionAtStart,
}

/// <summary>
/// An application with messages, snapshots and actors of its own, which go on as they did when Paxi is taken in.
/// </summary>
[Trait("Category", "medium")]
public sealed class GuestTests : IAsyncLifetime
{
    private const string FrameKey = "akka.remote.dot-netty.tcp.maximum-frame-size";
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    private static readonly ReplicaId[] Ids = [new(1, 1), new(1, 2)];

    private readonly List<IHost> _hosts = [];
    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-guest").FullName;
    private readonly KeyValuePair<ReplicaId, Address>[] _addresses = [.. Ids.Zip(
        FreePorts.Take(Ids.Length), (id, port) => KeyValuePair.Create(id, new Address("akka.tcp", "shop", "127.0.0.1", port)))];

    private string _algorithm = "paxos";

    public static TheoryData<Guest> Guests => [.. Enum.GetValues<Guest>()];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await StopAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [MemberData(nameof(Guests))]
    public async Task The_applications_messages_travel_and_its_actors_are_deployed(Guest guest)
    {
        var near = await StartAsync(0, guest);
        var far = await StartAsync(1, guest);
        far.ActorOf(Props.Create<Greeter>(), "greeter");

        var greeter = near.ActorSelection($"{_addresses[1].Value}/user/greeter");
        Assert.Equal(new Greeting("hello world"), await AskUntilAnsweredAsync(greeter, new Greeting("world")));
        var there = Deploy.None.WithScope(new RemoteScope(_addresses[1].Value));
        var deployed = near.ActorOf(Props.Create<Greeter>().WithDeploy(there), "deployed");
        Assert.Equal(new Greeting("hello there"), await deployed.Ask<Greeting>(new Greeting("there"), WaitTimeout));

        Assert.IsType<NewtonSoftJsonSerializer>(near.Serialization.FindSerializerForType(typeof(object)));
        Assert.IsType<NewtonSoftJsonSerializer>(near.Serialization.FindSerializerFor(new Greeting("")));
        if (guest != Guest.None)
        {
            Assert.IsType<PaxiSerializer>(near.Serialization.FindSerializerFor(new ClientInterrupted(1)));
            Assert.IsType<HyperionSerializer>(near.Serialization.FindSerializerFor(StatusRequest.Instance));
        }
    }

    /// <summary>A replica looks for the others before they are there; for a while Akka then drops whatever goes to that address.</summary>
    private static async Task<Greeting> AskUntilAnsweredAsync(ActorSelection whom, Greeting greeting)
    {
        for (var left = 30; ; left--)
        {
            try
            {
                return await whom.Ask<Greeting>(greeting, TimeSpan.FromSeconds(2));
            }
            catch (AskTimeoutException) when (left > 0)
            {
                // Lost, not refused: that would fail every time.
            }
        }
    }

    [Theory]
    [MemberData(nameof(Guests))]
    public async Task A_snapshot_that_was_saved_without_Paxi_is_recovered_and_saved_anew(Guest guest)
    {
        var first = (await StartAsync(0, Guest.None)).ActorOf(Props.Create<Keeper>());
        Assert.Equal("saved", await first.Ask<string>(new Greeting("first"), WaitTimeout));
        await StopAsync();

        var after = await StartAsync(0, guest);
        var keeper = after.ActorOf(Props.Create<Keeper>());
        Assert.Equal("first", await keeper.Ask<string>("name", WaitTimeout));
        Assert.Equal("saved", await keeper.Ask<string>(new Greeting("second"), WaitTimeout));
    }

    [Fact]
    public async Task Without_a_word_about_frames_a_value_of_the_largest_size_is_written_and_read()
    {
        await Task.WhenAll(StartAsync(0, Guest.Replica), StartAsync(1, Guest.Replica));
        var value = new byte[KeyValueStore.MaxValueBytes];
        Random.Shared.NextBytes(value);
        await ClientOf(0).SetAsync("large", value).WaitAsync(WaitTimeout);
        await ClientOf(0).CompareAndSetAsync("large", expected: value, value).WaitAsync(WaitTimeout);
        var read = await ClientOf(1).GetAsync("large").WaitAsync(WaitTimeout);
        Assert.True(read!.Value.Span.SequenceEqual(value));
    }

    [Theory]
    [InlineData(Guest.Replica)]
    [InlineData(Guest.Client)]
    public async Task Frames_that_the_application_made_too_small_are_refused_at_the_start(Guest guest)
    {
        var fault = await Assert.ThrowsAnyAsync<Exception>(() => StartAsync(0, guest, $"{FrameKey} = 256000b"));
        Assert.StartsWith($"{FrameKey} = 256000b; it must be at least 4m",
            Assert.IsType<ConfigurationException>(fault.GetBaseException()).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Guest.Extension)]
    [InlineData(Guest.ExtensionAtStart)]
    public async Task Frames_of_a_system_that_runs_already_are_looked_at_when_the_client_starts(Guest guest)
    {
        var system = await StartAsync(0, guest);
        var fault = Assert.Throws<ConfigurationException>(() => PaxiExtension.Get(system).Client);
        Assert.StartsWith($"{FrameKey} = 128000b; it must be at least 4m", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Paxis_actors_are_below_one_name_and_the_names_of_release_0_1_0_lead_there()
    {
        var system = await StartAsync(0, Guest.Replica, "akka.actor.provider = cluster", "membership");
        var own = system.ActorSelection("/user/membership");
        Assert.Equal(new Greeting("hello you"), await own.Ask<Greeting>(new Greeting("you"), WaitTimeout));
        var paxis = system.ActorSelection("/user/paxi/membership");
        Assert.Empty((await paxis.Ask<MembershipView>(MembershipQuery.Instance, WaitTimeout)).Members);
        Assert.Equal(
            ["links", "membership", "paxi", "replica"],
            ((ActorRefWithCell)((ExtendedActorSystem)system).Guardian).Children.Select(child => child.Path.Name).Order());
        Assert.Equal("/user/paxi/client", ClientOf(0).Actor.Path.ToStringWithoutAddress());
        var status = await system.ActorSelection("/user/replica").Ask<ReplicaStatus>(StatusRequest.Instance, WaitTimeout);
        Assert.Equal(Ids[0], status.Id);
        Assert.Equal("links", (await system.ActorSelection("/user/links").Ask<RoleStatus>(StatusQuery.Instance, WaitTimeout)).Role);
    }

    /// <summary>With <c>paxi</c> taken the actors are where 0.1.0 has them; the client is another program.</summary>
    [Theory]
    [InlineData("links", "links")]
    [InlineData("links", "own")]
    [InlineData("replica", "paxi")]
    [Trait("Category", "processes")]
    public async Task Replicas_and_clients_find_each_other_whatever_names_the_application_has(string first, string second)
    {
        var systems = await Task.WhenAll(StartAsync(0, Guest.Replica, own: first), StartAsync(1, Guest.Replica, own: second));
        await ClientOf(1).SetAsync("k", "v").WaitAsync(WaitTimeout);
        await using var client = ClientOfOnly(Ids[0]);
        Assert.Equal("v", await client.GetStringAsync("k").WaitAsync(WaitTimeout));
        Assert.Equal(new Greeting("hello you"), await systems[0].ActorSelection($"/user/{first}").Ask<Greeting>(new Greeting("you"), WaitTimeout));
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("kpaxos")]
    public async Task A_trace_goes_from_the_client_through_the_replica_that_is_asked_to_the_one_that_proposes(string algorithm)
    {
        _algorithm = algorithm;
        await Task.WhenAll(StartAsync(0, Guest.Replica), StartAsync(1, Guest.Replica));
        await ClientOf(0).SetAsync("k", "v").WaitAsync(WaitTimeout);
        using var request = new Activity("request").Start();
        var spans = new ConcurrentQueue<Activity>();
        using var tracing = TraceRecorder.Start(
            request, spans, ActivitySamplingResult.AllDataAndRecorded, ClientTelemetry.Name, ReplicaTelemetry.Name);
        var measured = new ConcurrentQueue<string>();
        using var metering = new MeterListener();
        metering.SetMeasurementEventCallback<double>((instrument, _, tags, _) =>
            measured.Enqueue($"{instrument.Name} {string.Join(' ', tags.ToArray().Select(tag => tag.Value))}"));
        metering.EnableMeasurementEvents(ReplicaTelemetry.Duration);

        var gateway = SystemOf(0).ActorSelection("/user/paxi/replica/gateway");
        var proposer = (await gateway.Ask<OwnerAnswer>(new OwnerQuery(new ObjectKey("k")), WaitTimeout)).Owner;
        var asked = Ids.Single(id => id != proposer);
        await using var client = ClientOfOnly(asked);
        await client.SetAsync("k", "w").WaitAsync(WaitTimeout);

        var chain = new List<string>();
        for (var span = spans.Last(); span is not null; span = spans.FirstOrDefault(next => next.ParentSpanId == span.SpanId))
        {
            chain.Add($"{span.DisplayName} {span.Kind} {span.Status} {(span.Kind == ActivityKind.Server ? span.GetTagItem("paxi.replica") : "")}");
        }

        Assert.Equal(["set Client Unset ", $"paxi/order Server Unset {asked}", $"paxi/order Server Unset {proposer}"], chain);
        Assert.Contains($"rpc.server.call.duration paxi paxi/order {asked}", measured);
    }

    private PaxiClient ClientOfOnly(ReplicaId id) => new PaxiConnectionOptions
    {
        Replicas = { [id.ToString()] = _addresses.Single(address => address.Key == id).Value.ToString() },
        Timeout = WaitTimeout,
        LearnMembers = false,
    }.Connect();

    private ActorSystem SystemOf(int index) => _hosts[index].Services.GetRequiredService<ActorSystem>();

    private PaxiClient ClientOf(int index) =>
        PaxiExtension.Get(SystemOf(index)).Client;

    /// <param name="settings">In front of everything.</param>
    /// <param name="own">The name of an actor that the application has.</param>
    private async Task<ActorSystem> StartAsync(int index, Guest guest, string settings = "", string own = "own")
    {
        var host = new HostBuilder().ConfigureServices(services => services.AddAkka("shop", (akka, _) =>
        {
            akka.AddHocon(Application(index), HoconAddMode.Prepend)
                .WithActors((system, _) => system.ActorOf(Props.Create<Greeter>(), own));
            switch (guest)
            {
                case Guest.Replica:
                    akka.WithPaxi(new PaxiOptions
                    {
                        Self = Ids[index],
                        Addresses = _addresses,
                        Protocol = ProtocolList.Find(_algorithm),
                        Settings = ConfigurationFactory.ParseString("journal = memory, client.timeout = 50s"),
                    });
                    break;
                case Guest.Client:
                    akka.WithPaxiClient(new PaxiClientOptions { Addresses = _addresses });
                    break;
                case Guest.Extension:
                    akka.AddHocon(new PaxiClientOptions { Addresses = _addresses }.ToHocon(), HoconAddMode.Prepend)
                        .WithActors((system, _) => PaxiExtension.Get(system));
                    break;
                case Guest.ExtensionAtStart:
                    akka.AddHocon(new PaxiClientOptions { Addresses = _addresses }.ToHocon(), HoconAddMode.Prepend)
                        .AddHocon($"akka.extensions = [\"{typeof(PaxiExtensionProvider).FullName}, Paxi.Actors\"]", HoconAddMode.Prepend);
                    break;
            }

            if (settings.Length > 0)
            {
                akka.AddHocon(settings, HoconAddMode.Prepend);
            }
        })).Build();
        _hosts.Add(host);
        await host.StartAsync().WaitAsync(WaitTimeout);
        return host.Services.GetRequiredService<ActorSystem>();
    }

    private async Task StopAsync()
    {
        await Task.WhenAll(_hosts.Select(host => host.StopAsync())).WaitAsync(WaitTimeout);
        _hosts.ForEach(host => host.Dispose());
        _hosts.Clear();
    }

    private Config Application(int index) => ConfigurationFactory.ParseString(string.Create(
        CultureInfo.InvariantCulture, $$"""
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = remote
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_addresses[index].Value.Port}} }
          persistence {
            journal.plugin = "akka.persistence.journal.inmem"
            snapshot-store.plugin = "akka.persistence.snapshot-store.local"
            snapshot-store.local.dir = "{{_directory.Replace('\\', '/')}}"
          }
        }
        """));

    /// <summary>Of no library: it travels and is kept by Akka's default serializer.</summary>
    private sealed record Greeting(string Name);

    private sealed class Greeter : ReceiveActor
    {
        public Greeter() => Receive<Greeting>(greeting => Sender.Tell(new Greeting($"hello {greeting.Name}")));
    }

    /// <summary>Keeps the last greeting, in a snapshot.</summary>
    private sealed class Keeper : ReceivePersistentActor
    {
        private IActorRef _asker = ActorRefs.Nobody;
        private string _name = "";

        public Keeper()
        {
            Recover<SnapshotOffer>(offer => _name = ((Greeting)offer.Snapshot).Name);
            Command<Greeting>(greeting =>
            {
                (_asker, _name) = (Sender, greeting.Name);
                SaveSnapshot(greeting);
            });
            Command<SaveSnapshotSuccess>(_ => _asker.Tell("saved"));
            Command<SaveSnapshotFailure>(failure => _asker.Tell(failure.Cause.Message));
            Command<string>(_ => Sender.Tell(_name));
        }

        public override string PersistenceId => "keeper";
    }
}

using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Remote.Hosting;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Persistence;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

[Collection(nameof(PluginFixture))]
[Trait("Category", "processes")]
public sealed class StartupTests(PluginFixture fixture)
{
    [Fact]
    public async Task AConnectionStringIsEnough()
    {
        var text = $"{fixture.Replica.Address.Split('@')[1]},timeout=60s";
        await using var app = await Application.StartAsync(akka => akka.WithPaxiPersistence(text));
        await using var configured = await Application.StartAsync(static akka => akka.WithPaxiPersistence(), text);
        await (await app.RecoverAsync("connected")).PersistAsync("a");
        Assert.Equal("1:a highest:1", await configured.ReplayAsync("connected"));
    }

    [Fact]
    public async Task AnActorMayStartBeforeTheClientOfItsActorSystem()
    {
        Entity entity = null!;
        await using var app = await Application.StartAsync(akka => akka
            .WithRemoting("127.0.0.1", 0)
            .WithPaxiPersistence(new PaxiPersistenceOptions { Prefix = "shop/" })
            .StartActors((system, _) => { entity = new Entity(system, "early"); })
            .WithPaxiClient(new PaxiClientOptions
            {
                Addresses = [new(new ReplicaId(1, 1), Address.Parse(fixture.Replica.Address))],
                Settings = "client.timeout = 60s",
            }), connectionString: "the embedded client takes precedence");
        await entity.ExpectAsync<RecoveryCompleted>();
        await entity.PersistAsync("a");
        Assert.NotNull(await fixture.Store.GetEntryAsync("shop/early/highest"));
    }

    [Fact]
    public async Task APrefixWithoutPermissionIsReportedAtStartup()
    {
        var denied = new Reply { Outcome = Outcome.Failed, FailureKind = FailureKind.PermissionDenied, Error = "no" };
        var line = new Line(fixture.Store) { Intercept = command => command is Get ? Task.FromResult(denied) : null };
        var options = new PaxiPersistenceOptions { Client = line, StartupTimeout = TimeSpan.FromMinutes(1) };
        Inbox warnings = null!;
        await using var app = await Application.StartAsync(akka => akka
            .AddHocon("akka.loglevel = WARNING", HoconAddMode.Prepend)
            .StartActors((system, _) =>
            {
                warnings = Inbox.Create(system);
                system.EventStream.Subscribe(warnings.Receiver, typeof(Warning));
            })
            .WithPaxiPersistence(options));

        var warning = await warnings.ReceiveAsync(TimeSpan.FromSeconds(20));
        Assert.Contains("prefix \"akka/persistence/\"", warning.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task AUserOfOnePersistenceIdNeedNotReadTheRestoreMarker()
    {
        await using var replica = await PluginFixture.StartReplicaAsync("paxos", """
            access.users.shop { token = t, keys = [{ prefix = "akka/persistence/own/", may = [read, write] }] }
            """);
        var text = $"{replica.Address.Split('@')[1]},timeout=60s,token=t";
        await using var app = await Application.StartAsync(akka => akka.WithPaxiPersistence(text));
        await (await app.RecoverAsync("own")).PersistAsync("a");
        Assert.Equal("1:a highest:1", await app.ReplayAsync("own"));
    }

    [Fact]
    public async Task AHostWithoutAConnectionDoesNotStart()
    {
        var fault = await Assert.ThrowsAsync<ConfigurationException>(
            static () => Application.StartAsync(static akka => akka.WithPaxiPersistence()));
        Assert.Contains("no connection to Paxi", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AProtocolWithoutATotalOrderIsRefusedAtStartupOrAsSoonAsItAnswers()
    {
        await using var replica = await PluginFixture.StartReplicaAsync("wpaxos");
        var line = new Line(replica.Client);
        var options = new PaxiPersistenceOptions { Client = line, StartupTimeout = Eventually.WaitTimeout };
        var fault = await Assert.ThrowsAsync<ConfigurationException>(
            () => Application.StartAsync(akka => akka.WithPaxiPersistence(options)));
        Assert.Contains("total order", fault.Message, StringComparison.Ordinal);

        line.IsCut = true;
        await using var app = await Application.StartAsync(akka => akka.WithPaxiPersistence(options));
        Assert.Equal(PersistenceHealthStatus.Unhealthy, (await app.Plugins.CheckJournalHealthAsync("")).Status);
        Assert.Equal(PersistenceHealthStatus.Healthy, (await fixture.App.Plugins.CheckJournalHealthAsync("")).Status);
        line.IsCut = false;
        Assert.Equal(fault.Message, (await new Entity(app.System, "a").ExpectAsync<Entity.Failed>()).Cause.Message);
    }
}

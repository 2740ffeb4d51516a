using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Paxi.Persistence;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

[Collection(nameof(PluginFixture))]
[Trait("Category", "processes")]
public sealed class HoconTests(PluginFixture fixture) : IAsyncLifetime
{
    private const string Journal = PaxiPersistenceOptions.JournalPluginId;
    private const string Snapshots = PaxiPersistenceOptions.SnapshotPluginId;

    private const string Plugins = $$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        akka.extensions = ["Paxi.Persistence.PaxiPersistenceProvider, Paxi.Persistence"]
        akka.persistence.journal.plugin = {{Journal}}
        akka.persistence.snapshot-store.plugin = {{Snapshots}}
        akka.persistence.journal-plugin-fallback.recovery-event-timeout = 2m
        """;

    private ActorSystem? _system;

    private string Client => $"client.connection-string = \"{fixture.Replica.Address.Split('@')[1]},timeout=60s\"";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _system?.Terminate() ?? Task.CompletedTask;

    [Fact]
    public async Task ThePluginsWorkWithoutHostingAndShareTheirDataWithIt()
    {
        var system = Create($"{Journal}.{Client}\n{Snapshots}.{Client}");
        var entity = new Entity(system, "hocon");
        await entity.ExpectAsync<RecoveryCompleted>();
        await entity.PersistAsync("a");
        await entity.Do(static actor => actor.SaveSnapshot("s")).ExpectAsync<SaveSnapshotSuccess>();
        await entity.PersistAsync("b");

        var events = await system.ReadJournalFor<PaxiReadJournal>(PaxiReadJournal.Identifier)
            .CurrentEventsByPersistenceId("hocon", 0, long.MaxValue)
            .RunWith(Sink.Seq<EventEnvelope>(), system).WaitAsync(Eventually.WaitTimeout);
        Assert.Equal(["a", "b"], events.Select(static envelope => envelope.Event));
        Assert.Equal("snapshot:1:s 2:b highest:2", await fixture.App.ReplayAsync("hocon"));
    }

    [Theory]
    [InlineData($"{Journal}.circuit-breaker.max-failures")]
    [InlineData($"{Journal}.replay-filter.mode")]
    [InlineData($"{Snapshots}.circuit-breaker.call-timeout")]
    public void TheDefaultsAreThoseOfHosting(string key) => Assert.Equal(
        fixture.App.System.Settings.Config.GetString(key),
        Create($"{Journal}.{Client}").Settings.Config.GetString(key, "missing"));

    [Theory]
    [InlineData($"{Journal}.prefix = \"other/\"", "prefix cannot be used with WithPaxiPersistence")]
    [InlineData($"{Journal}.client.token = x", "client cannot be used with WithPaxiPersistence")]
    [InlineData($"{Snapshots}.prefix = y", "has its own prefix")]
    [InlineData($"{Journal}.key-prefix = y", "key-prefix is not a known setting")]
    public async Task HoconThatHostingWouldIgnoreStopsTheHost(string settings, string expected)
    {
        var fault = await Assert.ThrowsAsync<ConfigurationException>(() => Application.StartAsync(akka => akka
            .AddHocon(settings, HoconAddMode.Prepend)
            .WithPaxiPersistence(new PaxiPersistenceOptions { Client = fixture.Store })));
        Assert.Contains(expected, fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void TheKeysOfAkkaAreAccepted() => Create($$"""
        {{Journal}} {
          {{Client}}
          recovery-event-timeout = 1m, replay-filter.window-size = 10, circuit-breaker.max-failures = 5
          serializer = json, auto-initialize = on, supervisor-strategy = "Akka.Actor.DefaultSupervisorStrategy"
          event-adapters.any = "Shop.Adapter, Shop", event-adapter-bindings { "Shop.Event, Shop" = any }
        }
        {{Snapshots}} { snapshot-is-optional = true, plugin-dispatcher = akka.actor.default-dispatcher }
        {{PaxiReadJournal.Identifier}} { refresh-interval = 1s, max-buffer-size = 100, write-plugin = "" }
        akka.persistence.journal.other { class = "Other.Journal, Other", key-prefix = x }
        """);

    [Theory]
    [InlineData("journal.paxi.prefix = x", $"Set {Journal}.client.connection-string")]
    [InlineData("journal.paxi.connection-string = x", "connection-string is not a known setting")]
    [InlineData("journal.paxi { client.token = x, key-prefix = b }", "key-prefix is not a known setting")]
    [InlineData("journal.paxi { client.token = x, circuit-breaker.max-failure = 1 }", "did you mean max-failures?")]
    [InlineData("journal.paxi.client.token = x, snapshot-store.paxi.prefx = b", "did you mean prefix?")]
    [InlineData("journal.paxi.client.token = x, query.journal.paxi.keys = b", "keys is not a known setting")]
    [InlineData("journal.b { class = \"Paxi.Persistence.PaxiJournal, Paxi.Persistence\", p = b }", "p is not a known")]
    [InlineData("journal.paxi.client = x", $"{Journal}.client must be a section")]
    [InlineData("journal.paxi { client.tokn = x }", "client.tokn is not a known setting")]
    [InlineData("journal.paxi { client.token = x, prefix = [a] }", $"{Journal}.prefix must be a string")]
    [InlineData("journal.paxi.client.token = x, snapshot-store.paxi.prefix = b", $"{Snapshots} has its own prefix")]
    [InlineData("journal.paxi.client.token = x, query.journal.paxi.client.token = y", "has its own client")]
    public void AnInvalidSectionStopsTheActorSystem(string settings, string expected)
    {
        var fault = Assert.Throws<ConfigurationException>(() => Create($"akka.persistence {{ {settings} }}"));
        Assert.Contains(expected, fault.Message, StringComparison.Ordinal);
        Assert.Contains("akka.persistence.", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ASecondJournalWithAnotherPrefixIsRefused()
    {
        var fault = Assert.Throws<ConfigurationException>(() => Create($$"""
            {{Journal}}.{{Client}}
            akka.persistence.journal.second { class = "Paxi.Persistence.PaxiJournal, Paxi.Persistence", prefix = b }
            """));
        Assert.Contains("akka.persistence.journal.second has its own prefix", fault.Message, StringComparison.Ordinal);
    }

    private ActorSystem Create(string settings) => _system = ActorSystem.Create("plain", $"{Plugins}\n{settings}");
}

using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Coordination;
using Akka.Event;
using Akka.Hosting;
using Akka.Remote;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Coordination;
using Paxi.Protocols;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Paxi.Integrations.Tests;

[Trait("Category", "processes")]
public sealed class EmbeddedReplicaTests : IAsyncLifetime
{
    private readonly ConcurrentQueue<(string Category, string Text)> _log = new();
    private IHost _host = null!;

    private ActorSystem System => _host.Services.GetRequiredService<ActorSystem>();

    public async Task InitializeAsync()
    {
        var (self, port) = (new ReplicaId(1, 1), FreePorts.Take(1).Single());
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(new Recorder(_log, ""));
        builder.Services.AddHealthChecks().AddPaxiReplica();
        builder.Services.AddAkka("shop", akka => akka
            .ConfigureLoggers(static loggers => loggers.ClearLoggers().AddLogger<PaxiLogger>())
            .WithRemoting("127.0.0.1", port)
            .WithPaxiLease(new PaxiLeaseOption { OperationTimeout = Eventually.WaitTimeout })
            .WithPaxi(new PaxiOptions
            {
                Self = self,
                Addresses = [new(self, new Address("akka.tcp", "shop", "127.0.0.1", port))],
                Protocol = ProtocolList.Find("paxos"),
                Settings = "journal = memory, store.quota = 256k, client.timeout = 60s",
            }));
        _host = builder.Build();
        await _host.StartAsync();
    }

    public async Task DisposeAsync()
    {
        await _host.StopAsync();
        _host.Dispose();
    }

    [Fact]
    public async Task TheLeaseFindsTheReplicaAndLogsInItsOwnCategory()
    {
        Assert.True(await LeaseProvider.Get(System).GetLease("one", PaxiLease.ConfigPath, "ann").Acquire());

        Assert.Equal("ann", await PaxiExtension.Get(System).Client.GetStringAsync("akka/leases/one"));
        await Eventually.TrueAsync(() => _log.Any(static line => line.Category == "Paxi.Coordination.PaxiLease"));
    }

    [Fact]
    public async Task AFullStoreIsDegradedUntilThereIsRoom()
    {
        var (client, value) = (PaxiExtension.Get(System).Client, new string('x', 150_000));
        await client.SetAsync("a", value);
        await UntilAsync(HealthStatus.Healthy);

        await Assert.ThrowsAnyAsync<PaxiException>(() => client.SetAsync("b", value));
        Assert.Contains("the store is full", await UntilAsync(HealthStatus.Degraded));

        await client.DeleteAsync("a");
        await UntilAsync(HealthStatus.Healthy);
    }

    [Fact]
    public async Task RepeatedConnectionFailuresAreLoggedOnceAndTheApplicationsMessagesAlways()
    {
        var (own, dead) = (new Address("akka.tcp", "shop", "own", 1), new Address("akka.tcp", "shop", "dead", 2));
        var failure = new AssociationErrorEvent(
            new IOException("refused"), own, dead, false, Akka.Event.LogLevel.WarningLevel);
        foreach (var source in new[] { typeof(RemoteWatcher), typeof(RemoteWatcher), typeof(string), typeof(string) })
        {
            Logging.GetLogger(System, source).Warning("{0}", failure);
        }

        await Eventually.TrueAsync(() => Categories().Length >= 3);
        Assert.Equal(["Akka.Remote.RemoteWatcher", "Akka.Actor.ActorSystem", "Akka.Actor.ActorSystem"], Categories());

        string[] Categories() => [.. from line in _log where line.Text.Contains($"{dead}") select line.Category];
    }

    private async Task<string?> UntilAsync(HealthStatus status)
    {
        var health = _host.Services.GetRequiredService<HealthCheckService>();
        var report = await new Polling(Eventually.WaitTimeout)
            .FirstAsync(() => health.CheckHealthAsync(), each => each.Status == status);
        return report.Entries["paxi-replica"].Description;
    }

    private sealed class Recorder(ConcurrentQueue<(string, string)> lines, string category) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => new Recorder(lines, categoryName);

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) => lines.Enqueue((category, formatter(state, exception)));

        public void Dispose()
        {
        }
    }
}

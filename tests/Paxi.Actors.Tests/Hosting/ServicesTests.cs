using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Tests.Clients;
using Paxi.Actors.Wire;
using Paxi.Protocols;
using Paxi.TestKit;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Hosting;

/// <summary>Paxi among the services of a .NET host: configuration, logging, health, traces and metrics.</summary>
[Trait("Category", "medium")]
public sealed class ServicesTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_client_from_the_configuration_is_healthy_for_as_long_as_the_deployment_answers()
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("paxos"));
        var log = new FirstLine();

        // Not by DisposeAsync, which many applications do not call.
        using var services = Services(("Replicas:1_1", replica.Address.Split('@')[1]), ("Replicas:1.2", ""), ("Timeout", "00:00:30"), ("Read", "quorum"))
            .AddLogging(logging => logging.AddProvider(log))
            .AddHealthChecks().AddPaxi().Services
            .BuildServiceProvider();
        await services.GetRequiredService<IPaxiClient>().SetAsync("k", "v");
        Assert.Equal("v", await replica.Client.GetStringAsync("k"));
        await UntilAsync(services, HealthStatus.Healthy);

        await replica.DisposeAsync();
        var report = await UntilAsync(services, HealthStatus.Unhealthy);
        Assert.StartsWith("a read did not succeed", report.Entries["paxi"].Description, StringComparison.Ordinal);
        Assert.NotEmpty(await log.Line.WaitAsync(WaitTimeout));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_replica_that_cannot_be_reached_is_named_in_the_exception_and_once_in_the_log()
    {
        // Bound, so that the port is nobody else's, and not listening.
        using var closed = new Socket(SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var (address, log) = ($"127.0.0.1:{((IPEndPoint)closed.LocalEndPoint!).Port}", new FirstLine());
        await using var services = Services(("Replicas:1_1", address), ("Timeout", "00:00:02"))
            .AddLogging(logging => logging.AddProvider(log))
            .BuildServiceProvider();
        var client = services.GetRequiredService<IPaxiClient>();
        await Assert.ThrowsAsync<PaxiFailedException>(() => client.SetAsync("k", "v"));
        Assert.Contains(address, await log.Line.WaitAsync(WaitTimeout), StringComparison.Ordinal);

        var fault = await Assert.ThrowsAsync<PaxiFailedException>(() => client.SetAsync("k", "v"));
        Assert.Contains($"{address} cannot be reached", fault.Message, StringComparison.Ordinal);
        Assert.Equal(1, log.Count);
    }

    [Theory]
    [InlineData("Host", "127.0.0.1", "either File or Replicas")]
    [InlineData("Replicas:one", "127.0.0.1:1", "'one' is not a replica ID")]
    [InlineData("Replicas:1.1", "127.0.0.1", "HOST:PORT")]
    [InlineData("Replicas:1.1", "127.0.0.1:1\"}", "HOST:PORT")]
    [InlineData("File", "missing.hocon", "missing.hocon")]
    public void Wrong_replicas_are_named_at_the_start(string key, string value, string message) =>
        Assert.Contains(message, Assert.Throws<OptionsValidationException>(() => Validate((key, value))).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("First", "2.1", "First = 2.1: no such replica; it must be one of: 1.1")]
    [InlineData("Host", "0.0.0.0", "Host = 0.0.0.0: it must be an address of this machine")]
    [InlineData("Timeout", "5", "write 5 s as 00:00:05")]
    [InlineData("Timout", "00:00:05", "'Timout'")]
    [InlineData("Read", "fast", "Read")]
    [InlineData("Read", "7", "read")]
    public void Wrong_options_are_named_at_the_start(string key, string value, string message) => Assert.Contains(
        message,
        Assert.ThrowsAny<Exception>(() => Validate(("Replicas:1.1", "127.0.0.1:1"), (key, value))).Message,
        StringComparison.Ordinal);

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_hosted_replica_is_ready_when_it_knows_a_leader_and_its_client_may_be_taken_before_the_start()
    {
        var addresses = FreePorts.Take(3).Select((port, index) =>
            KeyValuePair.Create(new ReplicaId(1, (ushort)(index + 1)), new Address("akka.tcp", "shop", "127.0.0.1", port))).ToArray();
        using var first = Host(addresses, 0);
        using var second = Host(addresses, 1);
        using var third = Host(addresses, 2);
        var client = second.Services.GetRequiredService<IPaxiClient>();
        var system = second.Services.GetRequiredService<ActorSystem>();
        var paxi = PaxiExtension.Get(system);
        Assert.NotNull(WireExtension.Get(system).Registry);
        var ready = paxi.WhenReadyAsync();

        await second.StartAsync().WaitAsync(WaitTimeout);
        Assert.Contains("leader none", await paxi.WhyNotReadyAsync(), StringComparison.Ordinal);
        await UntilAsync(second.Services, HealthStatus.Unhealthy);
        Assert.False(ready.IsCompleted);

        await Task.WhenAll(first.StartAsync(), third.StartAsync()).WaitAsync(WaitTimeout);
        await ready.WaitAsync(WaitTimeout);
        await third.StopAsync().WaitAsync(WaitTimeout);
        await UntilAsync(second.Services, HealthStatus.Degraded, saying: "voters are missing: 1.3");
        Assert.Null(await client.SetAsync("k", "v"));

        await Task.WhenAll(first.StopAsync(), second.StopAsync()).WaitAsync(WaitTimeout);
        await system.WhenTerminated.WaitAsync(WaitTimeout);
        await Assert.ThrowsAsync<InvalidOperationException>(() => paxi.WhenReadyAsync());
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_diverged_replica_is_unhealthy_and_forwards_commands()
    {
        var addresses = FreePorts.Take(3).Select((port, index) =>
            KeyValuePair.Create(new ReplicaId(1, (ushort)(index + 1)), new Address("akka.tcp", "shop", "127.0.0.1", port))).ToArray();
        using var first = Host(addresses, 0, static () => new CountingMachine());
        using var second = Host(addresses, 1, static () => new CountingMachine());
        using var third = Host(addresses, 2, static () => new RefusingMachine());
        await Task.WhenAll(first.StartAsync(), second.StartAsync(), third.StartAsync()).WaitAsync(WaitTimeout);
        await third.Services.GetRequiredService<IPaxiClient>().InvokeAsync(CountingMachine.Add(2));

        // Its hash differs too, and the replica may report that first.
        var report = await UntilAsync(third.Services, HealthStatus.Unhealthy, saying: "rejected a command");
        Assert.StartsWith("the state machine may have diverged (rejected", report.Entries["paxi-replica"].Description, StringComparison.Ordinal);
        await third.Services.GetRequiredService<IPaxiClient>().InvokeAsync(CountingMachine.Add(3));
        await UntilAsync(first.Services, HealthStatus.Healthy);
        await Task.WhenAll(first.StopAsync(), second.StopAsync(), third.StopAsync()).WaitAsync(WaitTimeout);
    }

    [Fact]
    public async Task A_replica_that_has_copied_the_state_of_the_majority_is_degraded()
    {
        var addresses = FreePorts.Take(3).Select((port, index) =>
            KeyValuePair.Create(new ReplicaId(1, (ushort)(index + 1)), new Address("akka.tcp", "shop", "127.0.0.1", port))).ToArray();
        var counted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var metering = new MeterListener();
        metering.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument is { Meter.Name: "Paxi", Name: "paxi.machine.differences" })
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        metering.SetMeasurementEventCallback<long>((_, count, _, _) =>
        {
            if (count > 0)
            {
                counted.TrySetResult();
            }
        });
        metering.Start();
        using var first = Host(addresses, 0, static () => new CountingMachine());
        using var second = Host(addresses, 1, static () => new CountingMachine());
        using var third = Host(addresses, 2, static () =>
        {
            var machine = new CountingMachine();
            machine.Execute(CountingMachine.Add(1), new System.Buffers.ArrayBufferWriter<byte>());
            return machine;
        });
        await Task.WhenAll(first.StartAsync(), second.StartAsync(), third.StartAsync()).WaitAsync(WaitTimeout);
        await first.Services.GetRequiredService<IPaxiClient>().InvokeAsync(CountingMachine.Add(2));

        await counted.Task.WaitAsync(WaitTimeout);
        await UntilAsync(third.Services, HealthStatus.Degraded, saying: "has discarded a state that differed");
        await UntilAsync(first.Services, HealthStatus.Healthy);
        await Task.WhenAll(first.StopAsync(), second.StopAsync(), third.StopAsync()).WaitAsync(WaitTimeout);
    }

    [Fact]
    public async Task Each_command_has_a_span_below_that_of_its_caller_and_a_duration()
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("paxos"));
        using var request = new Activity("request").Start();
        var spans = new ConcurrentQueue<Activity>();
        var measured = new ConcurrentQueue<string>();
        using var tracing = TraceRecorder.Start(request, spans, ActivitySamplingResult.AllData, ClientTelemetry.Name);
        using var metering = new MeterListener();
        metering.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument is { Meter.Name: ClientTelemetry.Name, Name: "db.client.operation.duration" })
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        metering.SetMeasurementEventCallback<double>((_, _, tags, _) =>
        {
            // Clients of other tests are measured too.
            if (Activity.Current?.TraceId == request.TraceId)
            {
                measured.Enqueue(string.Join(' ', tags.ToArray().Select(tag => tag.Value)));
            }
        });
        metering.Start();

        await replica.Client.SetAsync("k", "v");
        await replica.Client.SendAsync(new Get(""));

        Assert.Same(request, Activity.Current);
        Assert.Equal(["paxi set", "paxi get failed"], measured);
        Assert.Equal(
            [("set", request.SpanId, ActivityStatusCode.Unset), ("get", request.SpanId, ActivityStatusCode.Error)],
            spans.Select(span => (span.DisplayName, span.ParentSpanId, span.Status)));
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task Listing_a_prefix_has_only_spans_of_scans(string protocol)
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(protocol));
        await replica.Client.SetAsync("a/k", "v");
        using var request = new Activity("request").Start();
        var spans = new ConcurrentQueue<Activity>();
        using var tracing = TraceRecorder.Start(request, spans, ActivitySamplingResult.AllData, ClientTelemetry.Name);

        var entries = await replica.Client.ScanAsync("a/").ToListAsync();

        Assert.Equal("a/k", Assert.Single(entries).Key);
        Assert.Equal(["scan"], spans.Select(span => span.DisplayName).Distinct());
    }

    private static IServiceCollection Services(params (string Key, string Value)[] settings) => new ServiceCollection().AddPaxiClient(
        new ConfigurationBuilder().AddInMemoryCollection(settings.Select(pair => KeyValuePair.Create(pair.Key, (string?)pair.Value))).Build());

    private static void Validate(params (string Key, string Value)[] settings)
    {
        using var services = Services(settings).BuildServiceProvider();
        services.GetRequiredService<IAsyncStartupValidator>().ValidateAsync().GetAwaiter().GetResult();
    }

    private static IHost Host(
        KeyValuePair<ReplicaId, Address>[] addresses, int index, Func<IStateMachine>? machine = null) => new HostBuilder().ConfigureServices(services => services
        .AddAkka("shop", akka => akka
            .AddHocon(CounterHosts.Remoting(addresses[index].Value.Port!.Value), HoconAddMode.Prepend)
            .WithPaxi(new PaxiOptions
            {
                Self = addresses[index].Key,
                Addresses = addresses,
                Protocol = ProtocolList.Find("paxos"),
                StateMachine = machine,
                Settings = ConfigurationFactory.ParseString("journal = memory, client.timeout = 60s, state-machine.compare-interval = 100ms"),
            }))
        .AddPaxiClient()
        .AddHealthChecks().AddPaxiReplica()).Build();

    /// <summary>A check gives up after seconds, which a busy machine may need.</summary>
    private static Task<HealthReport> UntilAsync(
        IServiceProvider services, HealthStatus status, string? saying = null) =>
        new Polling(WaitTimeout, IntervalMilliseconds: 1).FirstAsync(
            () => services.GetRequiredService<HealthCheckService>().CheckHealthAsync(),
            report => report.Status == status && (saying is null
                || report.Entries["paxi-replica"].Description!.Contains(saying, StringComparison.Ordinal)));

    /// <summary>Knows no command and reads no snapshot, so it stays third.</summary>
    private sealed class RefusingMachine : IStateMachine
    {
        public void Execute(ReadOnlySpan<byte> command, System.Buffers.IBufferWriter<byte> result) =>
            throw new InvalidCommandException("no such command");

        public bool IsReadOnly(ReadOnlySpan<byte> command) => false;

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => true;

        public void WriteSnapshot(System.Buffers.IBufferWriter<byte> snapshot)
        {
        }

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => throw new WireFormatException("no such state");
    }

    /// <summary>Keeps the first warning of an actor system.</summary>
    private sealed class FirstLine : ILoggerProvider, ILogger
    {
        private readonly TaskCompletionSource<string> _line = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<string> Line => _line.Task;

        public int Count { get; private set; }

        public ILogger CreateLogger(string categoryName) =>
            categoryName == "Paxi.Client" ? this : Microsoft.Extensions.Logging.Abstractions.NullLogger.Instance;

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            Count++;
            _line.TrySetResult(formatter(state, exception));
        }

        public void Dispose()
        {
        }
    }
}

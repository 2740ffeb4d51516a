using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Event;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Node.Tests.Hosting;
using Paxi.Protocols;
using Paxi.Tests;

namespace Paxi.Node.Tests.Starts;

/// <summary>Runs an Akka.Hosting application with a replica, and observes it through the extension.</summary>
internal sealed class EmbeddedMachine(ReplicaId id, string data) : Machine(id, data)
{
    private const string SystemName = "shop";

    /// <summary>With a short gate, nodes reconnect sooner.</summary>
    private const string AkkaSettings = """
        akka { loglevel = INFO, stdout-loglevel = OFF, loggers = [], log-dead-letters = off }
        akka.cluster { downing-provider-class = "", log-info = off }
        akka.remote.retry-gate-closed-for = 1s
        akka.coordinated-shutdown.run-by-actor-system-terminate = off
        """;

    private static readonly TimeSpan s_probeTimeout = TimeSpan.FromSeconds(10);

    private IHost? _host;

    public override bool HasEnded => _host is not null && Run.IsFaulted;

    private bool HasStarted => _host is not null && Run.IsCompletedSuccessfully;

    /// <summary>The start of the host does not complete while its replica waits for seed nodes.</summary>
    private bool HasReplica => HasStarted || HasLogged("waits for a cluster");

    private ActorSystem System => _host!.Services.GetRequiredService<ActorSystem>();

    private PaxiExtension Extension => PaxiExtension.Get(System);

    /// <summary>Like a crash, this does not leave Akka.Cluster.</summary>
    public override async Task StopAsync()
    {
        if (_host is null)
        {
            return;
        }

        await System.Terminate().WaitAsync(Timeout);
        await Task.WhenAny(Run).WaitAsync(Timeout);
        _host.Dispose();
        _host = null;
    }

    /// <summary>Stops only the replica's connection to its clients and peers.</summary>
    public Task DisconnectReplicaAsync() => Extension.Replica!.Links.GracefulStop(Timeout);

    public override async Task<string?> WhyStoppedAsync()
    {
        if (!HasStarted)
        {
            return Refusal;
        }

        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(1));
        try
        {
            await Extension.WhenReadyAsync(timeout.Token);
            return null;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
        catch (InvalidOperationException)
        {
            return await Extension.WhyNotReadyAsync();
        }
    }

    public override async Task<bool> IsReadyAsync() => HasStarted && await Extension.WhyNotReadyAsync() is null;

    public override async Task<string?> WhyNotReadyAsync() => HasReplica ? await Extension.WhyNotReadyAsync() : null;

    public override async Task<bool> BootstrapAsync(TimeSpan? timeout = null, bool confirmsSingleVoter = false)
    {
        await new Polling(Timeout) { GivesUp = () => HasEnded }.UntilAsync(() => HasReplica, $"{Id} starts");
        return confirmsSingleVoter
            ? await Extension.BootstrapSingleVoterAsync(timeout ?? Timeout)
            : await Extension.BootstrapAsync(timeout ?? Timeout);
    }

    public override Task PutAsync(string key, string value) => Extension.Client.SetAsync(key, value);

    public override Task<string?> GetAsync(string key) => Extension.Client.GetStringAsync(key);

    public override Task RemoveVoterAsync(ReplicaId voter) => Extension.RemoveVoterAsync(voter);

    protected override Task Launch(Setup setup, RecordingConsole log)
    {
        var options = new PaxiOptions
        {
            Self = Id,
            Protocol = ProtocolList.Find(setup.Protocol),
            Addresses = setup.Listed.Count == 0
                ? null
                : [.. setup.Listed.Select(static one => KeyValuePair.Create(one.Id, AddressOf(one)))],
            Settings = $"data = {HoconValues.Quote(Data)}\n{setup.Settings}",
            Joins = setup.JoinsThrough is not null,
        };
        var contacts = setup.JoinsThrough is { } member ? setup.Seeds.Union([member]) : setup.Seeds;
        string[] seeds = [.. contacts.Select(static seed => $"{AddressOf(seed)}")];
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka(SystemName, akka =>
        {
            akka.WithRemoting("127.0.0.1", Port).AddHocon(AkkaSettings, HoconAddMode.Prepend);
            if (setup.Seeds.Count > 0)
            {
                akka.WithClustering(new ClusterOptions { SeedNodes = seeds });
            }

            akka.WithActors((system, _) => system.EventStream.Subscribe(
                system.ActorOf(Props.Create(() => new LogRecorder(log))), typeof(LogEvent)));
            akka.WithPaxi(options);
        });
        var host = _host = builder.Build();

        // The start blocks its thread while the replica waits for its seed nodes.
        return Task.Factory.StartNew(
            () => host.StartAsync(), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
            .Unwrap();
    }

    protected override async Task<string?> DescribeClusterAsync()
    {
        try
        {
            return HasStarted
                ? await System.ActorSelection("/user/paxi/roster").Ask<string>("configuration", s_probeTimeout)
                : null;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    private static Address AddressOf(Machine machine) => new("akka.tcp", SystemName, "127.0.0.1", machine.Port);

    private sealed class LogRecorder : ReceiveActor
    {
        public LogRecorder(RecordingConsole log)
        {
            Receive<Debug>(static _ => { });
            Receive<Info>(entry => log.Line($"{entry.Message}"));
            Receive<LogEvent>(entry => log.Error($"{entry.Message}"));
        }
    }
}

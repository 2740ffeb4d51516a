using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Hosting;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols;
using Paxi.TestKit.Ports;

namespace Paxi.Node.Tests.Embedded;

/// <summary>The nodes of an Akka.NET application on loopback, each with a replica and without a REST port.</summary>
internal sealed class Application(int nodes) : IAsyncDisposable
{
    private readonly int[] _ports = [.. FreePorts.Take(nodes)];
    private readonly List<IHost> _hosts = [];

    public string Name { get; init; } = "shop";

    public string Protocol { get; init; } = "paxos";

    /// <summary>Replaces <see cref="Protocol"/> with one that the command does not know.</summary>
    public IProtocol? Custom { get; init; }

    /// <summary>The content of the section <c>paxi</c>.</summary>
    public string Settings { get; init; } = "";

    /// <summary>Null for the key-value store.</summary>
    public Func<IStateMachine>? StateMachine { get; init; }

    public bool HasZonePerNode { get; init; }

    public bool UsesDotNetty { get; init; }

    public PaxiTlsOptions? Tls { get; init; }

    public List<ActorSystem> Systems { get; } = [];

    public PaxiClient Client => PaxiExtension.Get(Systems[0]).Client;

    public string At => $"127.0.0.1:{_ports[0]}";

    /// <summary>A configuration file for the command.</summary>
    public string Hocon =>
        string.Concat(Addresses.Select(static one => $"paxi.address.\"{one.Key}\" = \"{one.Value}\"\n"));

    private KeyValuePair<ReplicaId, Address>[] Addresses =>
    [
        .. _ports.Select((port, index) => KeyValuePair.Create(
            HasZonePerNode ? new ReplicaId((ushort)(index + 1), 1) : new ReplicaId(1, (ushort)(index + 1)),
            new Address(Tls is null ? "akka.tcp" : "akka.ssl.tcp", Name, "127.0.0.1", port))),
    ];

    public async Task StartAsync()
    {
        foreach (var (id, address) in Addresses)
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddAkka(Name, akka => akka
                .WithRemoting(address.Host, address.Port)
                .AddHocon("""
                    akka { loglevel = OFF, stdout-loglevel = OFF }
                    akka.remote.retry-gate-closed-for = 250ms
                    """, HoconAddMode.Prepend)
                .WithPaxi(new PaxiOptions
                {
                    Self = id,
                    Addresses = Addresses,
                    StateMachine = StateMachine,
                    Protocol = Custom ?? ProtocolList.Find(Protocol),
                    UsePaxiTransport = !UsesDotNetty,
                    Tls = Tls,
                    Settings = ConfigurationFactory.ParseString($"journal = memory, client.timeout = 60s\n{Settings}"),
                })
                .WithActors((system, _) => Systems.Add(system)));
            _hosts.Add(builder.Build());
            await _hosts[^1].StartAsync();
        }

        await Task.WhenAll(Systems.Select(static system => PaxiExtension.Get(system).WhenReadyAsync()))
            .WaitAsync(TimeSpan.FromMinutes(2));
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(static host => host.StopAsync()));
        _hosts.ForEach(static host => host.Dispose());
    }
}

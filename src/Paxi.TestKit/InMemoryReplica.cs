using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.TestKit.Ports;

namespace Paxi.TestKit;

/// <summary>
/// For integration tests: one real replica in this process, on a free port of the loopback interface, with its journal
/// in memory. Several may run side by side.
/// </summary>
public sealed class InMemoryReplica : IAsyncDisposable
{
    private static readonly ReplicaId Id = new(1, 1);
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    private readonly ActorSystem _system;

    private InMemoryReplica(ActorSystem system) => _system = system;

    /// <summary>A client in the replica's actor system.</summary>
    public IPaxiClient Client => PaxiExtension.Get(_system).Client;

    /// <summary>The actor of <see cref="Client"/>, which answers a command with a <see cref="Reply"/>.</summary>
    public IActorRef ClientActor => ((PaxiClient)Client).Actor;

    /// <summary>The replica's address. Use it as <c>Replicas:1.1</c> in the application under test.</summary>
    public string Address => ((ExtendedActorSystem)_system).Provider.DefaultAddress.ToString();

    /// <summary>Starts a replica, and waits until it accepts requests.</summary>
    /// <param name="protocol">The protocol, such as <c>ProtocolList.Find("paxos")</c>.</param>
    /// <param name="stateMachine">Creates the empty state machine; null for the key-value store.</param>
    /// <param name="settings">The content of a section <c>paxi</c>, in HOCON.</param>
    /// <exception cref="Actors.Configuration.ConfigurationException">A setting is wrong.</exception>
    /// <exception cref="TimeoutException">The replica was not ready within a minute.</exception>
    public static async Task<InMemoryReplica> StartAsync(
        IProtocol protocol, Func<IStateMachine>? stateMachine = null, string settings = "")
    {
        ArgumentNullException.ThrowIfNull(protocol);
        var replica = new InMemoryReplica(ActorSystem.Create(PaxiSettings.SystemName, Configuration(settings)));
        try
        {
            var paxi = PaxiExtension.Get(replica._system);
            paxi.StartReplica(new PaxiOptions { Self = Id, Protocol = protocol, StateMachine = stateMachine });
            await paxi.WhenReadyAsync().WaitAsync(MaxWait).ConfigureAwait(false);
            return replica;
        }
        catch
        {
            await replica.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Stops the replica and discards its data.</summary>
    public async ValueTask DisposeAsync() => await _system.Terminate().ConfigureAwait(false);

    private static Config Configuration(string settings)
    {
        var port = FreePorts.Take(1)[0];
        return ConfigurationFactory.ParseString(FormattableString.Invariant($$"""
                paxi { journal = memory, address."{{Id}}" = "akka.tcp://{{PaxiSettings.SystemName}}@127.0.0.1:{{port}}" }
                akka { loglevel = ERROR, stdout-loglevel = OFF, actor.provider = remote }
                akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
                akka.remote.dot-netty.tcp.transport-class = "Paxi.Actors.Remoting.SocketTransport, Paxi.Remoting"
                """))
            .WithFallback(Reference.Under("paxi", HoconParser.Parse(settings)))
            .WithFallback(Reference.Whole);
    }
}

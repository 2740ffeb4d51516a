using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Logging;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;
using Paxi.Actors.Scheduling;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Clients;

/// <summary>
/// The client of a Paxi cluster. It is thread-safe, and one instance can serve an entire process.
/// <see cref="SendAsync(Command, CancellationToken)"/> returns the outcome of a command. The other methods return its
/// result. They throw <see cref="PaxiFailedException"/> or <see cref="PaxiUnknownOutcomeException"/> if it did not
/// succeed, or <see cref="OperationCanceledException"/> if it was cancelled and certainly changes nothing.
/// </summary>
public sealed partial class PaxiClient : IPaxiClient, IAsyncDisposable, IDisposable
{
    /// <summary>The name of the actor system that <c>Connect</c> starts.</summary>
    public const string SystemName = ActorNames.ClientSystem;

    private const string LoggerConfig = """
        akka.loggers = ["Akka.Hosting.Logging.LoggerFactoryLogger, Akka.Hosting"]
        akka.stdout-loglevel = OFF
        """;

    private static readonly Action<object?> Cancel = static state =>
    {
        var (actor, command) = ((IActorRef, PendingCommand))state!;
        actor.Tell(new ClientActor.CancelCommand(command), ActorRefs.NoSender);
    };

    private readonly ClientIntake _intake;
    private readonly ClientRuntime _runtime;
    private readonly ActorSystem? _ownSystem;

    /// <param name="client">
    /// A <see cref="ClientActor"/> in this process. With the actor of a simulated cluster, the client runs on
    /// virtual time.
    /// </param>
    /// <exception cref="ArgumentException">The actor is in another process.</exception>
    public PaxiClient(IActorRef client)
        : this(client, isLive: false, null)
    {
    }

    /// <param name="client">The client actor.</param>
    /// <param name="isLive">
    /// Whether the system is known to run on the thread pool, so that wake-ups may use the pool's queue.
    /// </param>
    /// <param name="ownSystem">An actor system to terminate together with this client.</param>
    private PaxiClient(IActorRef client, bool isLive, ActorSystem? ownSystem)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (client is IActorRefScope { IsLocal: false })
        {
            throw new ArgumentException(
                $"the client actor must be in this process, but {client} is remote", nameof(client));
        }

        Actor = client;
        _runtime = ClientRuntime.Of(client);
        _ownSystem = ownSystem;
        if (isLive)
        {
            _intake = new ClientIntake(client, usesThreadPool: true);
            _ = CloseWithActorAsync();
        }
        else
        {
            _intake = SharedIntake.For(this);
        }
    }

    /// <summary>The client actor, for the Ask pattern: <c>Ask&lt;Reply&gt;(new Get("k"))</c>.</summary>
    public IActorRef Actor { get; }

    /// <summary>
    /// The cluster ID that a client made by <c>Connect</c> has pinned, as <c>client.cluster-id</c> takes it. Null for
    /// other clients, and while none is pinned.
    /// </summary>
    public string? ClusterId =>
        PinnedCluster?.Invoke() is > 0 and var id ? id.ToString("x16", CultureInfo.InvariantCulture) : null;

    private Func<ulong>? PinnedCluster { get; init; }

    /// <summary>Starts a client in an existing actor system, which must not be a simulated one.</summary>
    /// <param name="system">The actor system. Its configuration must fall back to <see cref="Reference"/>.</param>
    /// <param name="settings">The replicas to contact, and the timeouts.</param>
    /// <param name="transport">The transport to the replicas.</param>
    /// <param name="name">The name of the client actor. It must be unique in the system.</param>
    internal static PaxiClient Start(
        ActorSystem system, ClientSettings settings, IClientTransport transport, string name = "paxi-client") =>
        new(StartActor(system, settings, transport, name), isLive: true, null);

    /// <summary>
    /// Starts a client from a connection string, such as <c>"db1:4111,db2:4111"</c>. The addresses are contact points,
    /// from which the client learns the other replicas. No connection is opened until the first command, so the cluster
    /// need not be running. Dispose of the client to close its connections.
    /// </summary>
    /// <param name="connectionString">See <see cref="Hosting.PaxiConnectionOptions.ConnectionString"/>.</param>
    /// <exception cref="ConfigurationException">The connection string is invalid.</exception>
    public static PaxiClient Connect(string connectionString)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        return new Hosting.PaxiConnectionOptions { ConnectionString = connectionString }.Connect();
    }

    /// <summary>
    /// Starts a client with its own actor system, for a process that hosts no replica. Disposing of the client
    /// terminates the system. No connection is opened until the first command.
    /// </summary>
    /// <param name="settings">The addresses of the replicas, usually from the replicas' own configuration file.</param>
    /// <param name="first">The replica to contact first, or null for the first one in the configuration.</param>
    /// <param name="host">
    /// The address of this machine that the client announces, or null for the local address on the route to a replica.
    /// </param>
    /// <exception cref="ConfigurationException">An option is out of range, or there is no such replica.</exception>
    public static PaxiClient Connect(PaxiSettings settings, ReplicaId? first = null, string? host = null) =>
        Connect(settings, first, host, loggers: null);

    /// <summary>
    /// Starts a client with its own actor system, which logs to <paramref name="loggers"/>, or to the console if that
    /// is null.
    /// </summary>
    /// <inheritdoc cref="Connect(PaxiSettings, ReplicaId?, string?)"/>
    public static PaxiClient Connect(PaxiSettings settings, ReplicaId? first, string? host, ILoggerFactory? loggers) =>
        Connect(settings, first, host, loggers, MemberOptions.Of(settings));

    internal static PaxiClient Connect(
        PaxiSettings settings, ReplicaId? first, string? host, ILoggerFactory? loggers, MemberOptions members)
    {
        ArgumentNullException.ThrowIfNull(settings);
        var nearest = settings.Find(first ?? settings.Ids[0]);
        var own = SettingsOf(settings, nearest.Id);
        var config = SystemConfiguration.Client(
            settings, host ?? LocalHost.Towards(own.Replicas.Select(settings.Find)));
        var system = StartSystem(settings, config, loggers);
        RemoteAccess.Find(system)?.IsClientAlone = true;
        members.Route?.ApplyTo(system);
        var transport = new AkkaTransport(system, settings, members.Choice);
        var memberTransport = MemberTransport.Around(transport, own.Replicas, members);
        return new PaxiClient(StartActor(system, own, memberTransport, "client"), isLive: true, system)
        {
            PinnedCluster = () => transport.PinnedCluster,
        };
    }

    /// <inheritdoc/>
    public Task<Reply> SendAsync(Command command, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(command);
        return ClientTelemetry.HasListeners ? Observe(command, cancellationToken) : Send(command, cancellationToken);
    }

    /// <inheritdoc cref="SendAsync(Command, CancellationToken)"/>
    public Task<Reply> SendAsync(Command command, ReadMode mode, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(command);
        return SendAsync(command with { Mode = mode }, cancellationToken);
    }

    /// <summary>
    /// Sends a command and runs the continuation inline in the client actor, which saves a context switch. It is meant
    /// for servers that forward replies. The continuation delays all other commands and may run on a socket, journal or
    /// timer thread, so it must be short and must never block.
    /// </summary>
    /// <returns>The same as <see cref="SendAsync(Command, CancellationToken)"/>.</returns>
    public Task<Reply> SendInlineAsync(Command command)
    {
        ArgumentNullException.ThrowIfNull(command);
        return ClientTelemetry.HasListeners ? Observe(command, default) : Send(command, default, isInline: true);
    }

    /// <summary>
    /// Ends the client's watches, reports its leases and locks as lost, and terminates the actor system that
    /// <c>Connect</c> started. A client actor in another actor system keeps running.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        CloseStore();
        if (_ownSystem is not null)
        {
            await _ownSystem.Terminate().ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose()
    {
        CloseStore();
        _ownSystem?.Terminate().GetAwaiter().GetResult();
    }

    /// <summary>Starts the client actor through <paramref name="actorOf"/>.</summary>
    internal static PaxiClient Start(
        ClientSettings settings, IClientTransport transport, Func<Props, IActorRef> actorOf) =>
        new(actorOf(ActorProps(settings, transport)), isLive: true, null);

    /// <summary>The settings of a client that contacts the given replica first.</summary>
    /// <exception cref="ConfigurationException">An option is out of range.</exception>
    internal static ClientSettings SettingsOf(PaxiSettings settings, ReplicaId first)
    {
        try
        {
            return ClientSettings.Create(settings.Section, settings.IdsFrom(first));
        }
        catch (ArgumentException fault)
        {
            throw new ConfigurationException($"{fault.Message} ({settings.Source})", fault);
        }
    }

    /// <summary>This is a separate method so that unobserved commands do not allocate the closure.</summary>
    private Task<Reply> Observe(Command command, CancellationToken cancellation) =>
        ClientTelemetry.ObserveAsync(command, span => Send(command, cancellation, span));

    /// <summary>
    /// Encodes a command on the caller's thread, and hands it to the <see cref="ClientActor"/> through the intake. The
    /// actor adds it to a <see cref="ClientSession"/>, which sends it and completes the task.
    /// </summary>
    private Task<Reply> Send(
        Command command, CancellationToken cancellation, Activity? span = null, bool isInline = false)
    {
        if (cancellation.IsCancellationRequested)
        {
            return Task.FromResult(Replies.Failed(Replies.CancelledUnsent, FailureKind.Cancelled));
        }

        if (ExpiringWrite.Of(command, _runtime.Random) is { } write)
        {
            return SendStepsAsync(write, span, cancellation);
        }

        PendingCommand pending;
        var completion = new TaskCompletionSource<Reply>(
            isInline ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            pending = PendingCommand.Of(command, completion);
            pending.Span = span;
        }
        catch (InvalidCommandException fault)
        {
            return Task.FromResult(Replies.Unsendable(command, fault));
        }

        var reply = _runtime.Submit(_intake, pending, completion.Task);
        if (BlockingCall.IsActive)
        {
            using var registration = cancellation.UnsafeRegister(Cancel, (Actor, pending));
            BlockingCall.Wait(reply, Timeout.InfiniteTimeSpan);
            return reply;
        }

        return cancellation.CanBeCanceled ? WithCancellationAsync(pending, reply, cancellation) : reply;
    }

    private static ActorSystem StartSystem(PaxiSettings settings, Config config, ILoggerFactory? loggers)
    {
        if (loggers is null && config.GetString("akka.loglevel") == "OFF")
        {
            return SystemConfiguration.Start(SystemName, settings, config);
        }

        var outages = new OutageFilter(TimeProvider.System);
        return ActorSystem.Create(SystemName, loggers is null
            ? SystemConfiguration.Setup(settings, config).And(new Akka.Event.LogFilterSetup([outages]))
            : SystemConfiguration.Setup(settings, ConfigurationFactory.ParseString(LoggerConfig).WithFallback(config))
                .And(new LoggerFactorySetup(outages.Around(loggers))));
    }

    private static IActorRef StartActor(
        ActorSystem system, ClientSettings settings, IClientTransport transport, string name) =>
        system.ActorOf(ActorProps(settings, transport), name);

    private static Props ActorProps(ClientSettings settings, IClientTransport transport) =>
        ClientActor.Props(settings, transport, SecureRandom.Instance).WithDispatcher(Dispatchers.Client);

    private async Task<Reply> SendStepsAsync(ExpiringWrite write, Activity? span, CancellationToken cancellation)
    {
        Reply? result = null;
        while (result is null)
        {
            result = write.OnReply(await Send(write.Next, cancellation, span).ConfigureAwait(false));
        }

        if (write.Cleanup is { } cleanup)
        {
            Actor.Tell(cleanup, ActorRefs.Nobody);
        }

        return result;
    }

    private async Task<Reply> WithCancellationAsync(
        PendingCommand pending, Task<Reply> reply, CancellationToken cancellation)
    {
        using var registration = cancellation.UnsafeRegister(Cancel, (Actor, pending));
        return await reply.ConfigureAwait(false);
    }

    /// <summary>Closes the intake when the actor stops. Otherwise the commands in it would wait forever.</summary>
    private async Task CloseWithActorAsync()
    {
        await Actor.WatchAsync().ConfigureAwait(false);
        _intake.Close();
        CloseStore();
    }
}

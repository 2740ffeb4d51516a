using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Logging;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.StoreGates;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Clients;

/// <summary>
/// The typed client over the client actor. Thread-safe; one serves a whole process.
/// <see cref="SendAsync(Command, CancellationToken)"/> returns how a command ended; the other methods return what it
/// brought, and throw <see cref="PaxiFailedException"/> or <see cref="PaxiUnknownOutcomeException"/> when it is not
/// done, or <see cref="OperationCanceledException"/> when it was cancelled and certainly changes nothing.
/// </summary>
public sealed partial class PaxiClient : IPaxiClient, IAsyncDisposable, IDisposable
{
    /// <summary>What <c>Connect</c> calls its actor system.</summary>
    public const string SystemName = ActorNames.ClientSystem;

    private const string ToLoggers = """
        akka.loggers = ["Akka.Hosting.Logging.LoggerFactoryLogger, Akka.Hosting"]
        akka.stdout-loglevel = OFF
        """;

    private static readonly Action<object?> Cancel = static state =>
    {
        var (actor, command) = ((IActorRef, PendingCommand))state!;
        actor.Tell(new ClientActor.CancelCommand(command), ActorRefs.NoSender);
    };

    private readonly ClientIntake _intake;
    private readonly ActorSystem? _ownSystem;

    /// <param name="client">
    /// A <see cref="ClientActor"/> of this process, of whatever kind its actor system is: real or simulated.
    /// </param>
    /// <exception cref="ArgumentException">The actor is of another process.</exception>
    public PaxiClient(IActorRef client)
        : this(client, isLive: false, null)
    {
    }

    /// <param name="client">The client actor.</param>
    /// <param name="isLive">
    /// The system surely runs on the thread pool, so that wake-ups may go through its queue.
    /// </param>
    /// <param name="ownSystem">Ends with this client.</param>
    private PaxiClient(IActorRef client, bool isLive, ActorSystem? ownSystem)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (client is IActorRefScope { IsLocal: false })
        {
            throw new ArgumentException(
                $"the client actor must be of this process, which {client} is not", nameof(client));
        }

        Actor = client;
        _intake = new ClientIntake(client, yields: isLive);
        _ownSystem = ownSystem;
        _ = CloseWithActorAsync(isLive);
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

    /// <summary>Starts a client actor in an actor system that exists and is no simulated one.</summary>
    /// <param name="system">With the reference configuration behind its own, see <see cref="Reference"/>.</param>
    /// <param name="settings">Whom to ask and how long.</param>
    /// <param name="transport">To the replicas.</param>
    /// <param name="name">Of the actor, unique in the system.</param>
    public static PaxiClient Start(
        ActorSystem system, ClientSettings settings, IClientTransport transport, string name = "paxi-client") =>
        new(StartActor(system, settings, transport, name), isLive: true, null);

    /// <summary>
    /// For a process that holds no replica: starts an actor system with Akka.Remote and a client in it. Disposing of
    /// the client ends the system. Nothing is connected until the first command.
    /// </summary>
    /// <param name="settings">Where the replicas are; from the same file as theirs.</param>
    /// <param name="first">Whom to ask first; null for the first replica of the configuration.</param>
    /// <param name="host">
    /// An address of this machine that the replicas can reach; null finds the one that leads to the first replica.
    /// </param>
    /// <exception cref="ConfigurationException">An option is out of range, or there is no such replica.</exception>
    public static PaxiClient Connect(PaxiSettings settings, ReplicaId? first = null, string? host = null) =>
        Connect(settings, first, host, loggers: null);

    /// <summary>
    /// The same, with what the actor system logs going to <paramref name="loggers"/>; null for the console.
    /// </summary>
    /// <inheritdoc cref="Connect(PaxiSettings, ReplicaId?, string?)"/>
    public static PaxiClient Connect(PaxiSettings settings, ReplicaId? first, string? host, ILoggerFactory? loggers)
    {
        ArgumentNullException.ThrowIfNull(settings);
        var nearest = settings.Find(first ?? settings.Ids[0]);
        var own = SettingsOf(settings, nearest.Id);
        var config = SystemConfiguration.Client(
            settings, host ?? LocalHost.Towards(own.Replicas.Select(settings.Find)));
        var outages = new Hosting.OutageFilter(TimeProvider.System);
        var system = ActorSystem.Create(SystemName, loggers is null
            ? SystemConfiguration.Setup(settings, config).And(new Akka.Event.LogFilterSetup([outages]))
            : SystemConfiguration.Setup(settings, ConfigurationFactory.ParseString(ToLoggers).WithFallback(config))
                .And(new LoggerFactorySetup(outages.Around(loggers))));
        Security.RemoteAccess.Find(system)?.IsClientAlone = true;
        var transport = new AkkaTransport(system, settings);
        return new PaxiClient(StartActor(system, own, transport, "client"), isLive: true, system)
        {
            PinnedCluster = () => transport.PinnedCluster,
        };
    }

    /// <summary>
    /// Sends the command; the reply tells done, failed and unknown apart. Never throws for an outcome.
    /// </summary>
    /// <remarks>
    /// Cancelling stops the waiting. A command that was not sent yet is dropped and has failed; of any other the
    /// outcome is unknown, and it may yet take effect.
    /// </remarks>
    public Task<Reply> SendAsync(Command command, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(command);
        return ClientTelemetry.IsHeard ? Observe(command, cancellation) : Send(command, cancellation);
    }

    /// <inheritdoc cref="SendAsync(Command, CancellationToken)"/>
    public Task<Reply> SendAsync(Command command, ReadMode mode, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(command);
        return SendAsync(command with { Mode = mode }, cancellation);
    }

    /// <summary>
    /// For a server that passes replies on: what awaits this one goes on in the turn of the client actor, which saves a
    /// change of thread. It holds up all other commands meanwhile, and may be on the thread of the sockets, the journal
    /// or the timers, so it must be short and must never block.
    /// </summary>
    /// <returns>As <see cref="SendAsync(Command, CancellationToken)"/>.</returns>
    public Task<Reply> SendInlineAsync(Command command)
    {
        ArgumentNullException.ThrowIfNull(command);
        return ClientTelemetry.IsHeard ? Observe(command, default) : Send(command, default, isInline: true);
    }

    /// <summary>
    /// Ends its watches, loses its leases and locks, and ends the actor system that <c>Connect</c> started; a client
    /// actor that somebody else started lives on.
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

    /// <summary>With the client actor that <paramref name="actorOf"/> starts.</summary>
    internal static PaxiClient Start(
        ClientSettings settings, IClientTransport transport, Func<Props, IActorRef> actorOf) =>
        new(actorOf(ActorProps(settings, transport)), isLive: true, null);

    /// <summary>For a client that asks that replica first.</summary>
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

    /// <summary>A method of its own, or each command would pay for the closure.</summary>
    private Task<Reply> Observe(Command command, CancellationToken cancellation) =>
        ClientTelemetry.ObserveAsync(command, span => Send(command, cancellation, span));

    private Task<Reply> Send(
        Command command, CancellationToken cancellation, Activity? span = null, bool isInline = false)
    {
        if (cancellation.IsCancellationRequested)
        {
            return Task.FromResult(Replies.Failed(Replies.CancelledUnsent));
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

        _intake.Add(pending);
        if (_store is { Watches: { IsRunning: true } watches })
        {
            WakeAfter(command, completion.Task, watches);
        }

        if (BlockingCall.IsActive)
        {
            using var registration = cancellation.UnsafeRegister(Cancel, (Actor, pending));
            BlockingCall.Wait(completion.Task, Timeout.InfiniteTimeSpan);
            return completion.Task;
        }

        return cancellation.CanBeCanceled
            ? WithCancellationAsync(pending, completion.Task, cancellation)
            : completion.Task;
    }

    private static IActorRef StartActor(
        ActorSystem system, ClientSettings settings, IClientTransport transport, string name) =>
        system.ActorOf(ActorProps(settings, transport), name);

    private static Props ActorProps(ClientSettings settings, IClientTransport transport)
    {
        var random = new SeededRandom(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))));
        return ClientActor.Props(settings, transport, random).WithDispatcher(Dispatchers.Client);
    }

    private async Task<Reply> WithCancellationAsync(
        PendingCommand pending, Task<Reply> reply, CancellationToken cancellation)
    {
        using var registration = cancellation.UnsafeRegister(Cancel, (Actor, pending));
        return await reply.ConfigureAwait(false);
    }

    /// <summary>What the actor did not take before it stopped would wait for ever.</summary>
    private async Task CloseWithActorAsync(bool isLive)
    {
        // Where the system has a replica, watches hear of a change as soon as that has executed it.
        var local = isLive && Actor is ActorRefWithCell cell ? LocalStore.Of(cell.Underlying.System) : null;
        local?.Advanced += WakeWatches;
        await Actor.WatchAsync().ConfigureAwait(false);
        local?.Advanced -= WakeWatches;
        _intake.Close();
        CloseStore();
    }
}

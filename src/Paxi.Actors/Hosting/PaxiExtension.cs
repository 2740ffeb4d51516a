using Akka;
using Akka.Actor;
using Paxi.Actors.Administration;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Hosting;

// If the application has an actor at /user/links, that actor may receive a client's first request, and can ignore it.
//
// With DotNetty, a failed DNS lookup does not fall back to the last address, and only the first address family is
// tried.

/// <summary>
/// The Akka extension that runs a Paxi client, and optionally a replica, in an application's actor system:
/// <c>PaxiExtension.Get(system).Client</c>. The section <c>paxi</c> of the configuration lists the replicas, and the
/// client tries a local one first. To load the extension at startup, set <c>akka.extensions =
/// ["Paxi.Actors.Hosting.PaxiExtensionProvider, Paxi.Actors"]</c>. Paxi's actors run under <c>/user/paxi</c>, and do
/// not affect the application's serialization, persistence or deployment.
/// </summary>
public sealed partial class PaxiExtension : IExtension
{
    /// <summary>After the handover, the replica gets this long to answer requests and to redirect clients.</summary>
    internal static readonly TimeSpan DrainTime = TimeSpan.FromMilliseconds(100);

    private readonly ExtendedActorSystem _system;
    private readonly EmbeddedActors _actors;
    private readonly EmbeddedStart _start;
    private readonly VoterFeed _voters = new();
    private readonly Lock _gate = new();

    /// <summary>Held while a replica starts, which may wait for its seed nodes without a limit.</summary>
    private readonly Lock _startGate = new();
    private readonly Lazy<PaxiSettings> _settings;
    private readonly Lazy<AkkaTransport> _transport;
    private PaxiClient? _client;
    private volatile ReplicaHandle? _replica;
    private ReplicaHost? _host;
    private ReplicaId? _self;
    private bool _needsLeader;
    private volatile string? _whyStopped;

    internal PaxiExtension(ExtendedActorSystem system)
    {
        (_system, _actors) = (system, new EmbeddedActors(system));
        _self = system.Settings.Setup.Get<ReplicaSetup>() is { HasValue: true } setup ? setup.Value.Self : null;
        // The section akka is not injected, because it must keep showing the values that the system started with.
        system.Settings.InjectTopLevelFallback(Reference.Under("paxi", Reference.Section()));
        _start = new EmbeddedStart(system, _actors);
        _settings = new(() => ReadSettings(system));
        _transport = new(() => new AkkaTransport(system, _settings.Value, ClusterChoice.Of(system)));
        if (system.Serialization.FindSerializerForType(typeof(IWireMessage)) is not PaxiSerializer)
        {
            // Akka created its serializers before Paxi's reference configuration was added.
            BindSerializer(system, "paxi", new PaxiSerializer(system), typeof(IWireMessage));
            BindSerializer(system, "paxi-hyperion", new HyperionSerializer(system), typeof(IControlMessage));
        }
    }

    /// <summary>A client for the whole process, which starts on first use.</summary>
    /// <exception cref="ConfigurationException">
    /// The section <c>paxi</c> is invalid or lists no replica, or the frames of Akka.Remote are too small.
    /// </exception>
    public PaxiClient Client
    {
        get
        {
            lock (_gate)
            {
                return _client ??= StartClient();
            }
        }
    }

    /// <summary>The replica that this system hosts; null when it hosts none.</summary>
    public ReplicaHandle? Replica => _replica;

    private Akka.Event.ILoggingAdapter Log => Akka.Event.Logging.GetLogger(_system, this);

    /// <summary>Returns the extension of a system, and creates it on first use.</summary>
    public static PaxiExtension Get(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return system.WithExtension<PaxiExtension, PaxiExtensionProvider>();
    }

    /// <summary>
    /// Starts a replica in this system. Its <see cref="PaxiClientOptions.Addresses"/> and settings must be in the
    /// system's configuration already. <c>/user/links</c> and <c>/user/replica</c> forward to it, unless the
    /// application already uses those paths. Without addresses, a replica that has no data blocks until it has found
    /// its cluster or all initial voters through the seed nodes. A start never creates a cluster on disk; see
    /// <see cref="BootstrapAsync"/>.
    /// </summary>
    /// <exception cref="ConfigurationException">
    /// The section <c>paxi</c> is invalid, this system does not listen at the replica's address, the frames of
    /// Akka.Remote are too small, or the application uses both actor paths at which peers look for the replica.
    /// </exception>
    /// <exception cref="JournalException">The journal cannot be opened. The message says why.</exception>
    /// <exception cref="InvalidOperationException">The system has already started a replica or a client.</exception>
    /// <exception cref="OperationCanceledException">The system or its host was stopped during that wait.</exception>
    public ReplicaHandle StartReplica(PaxiOptions options)
    {
        var replica = StartWithoutForwards(options);
        Forward(replica);
        return replica;
    }

    /// <summary>
    /// Creates the cluster, like <c>paxi bootstrap</c>. It waits until all initial voters are running and empty. Call
    /// it on one of them in a one-time step, and never at every start: after a start without their volumes, the
    /// replicas would create an empty store. Concurrent and repeated calls create one cluster.
    /// </summary>
    /// <param name="timeout">How long to wait; null for 60 seconds.</param>
    /// <param name="cancellationToken">Ends the wait. The cluster may still be created.</param>
    /// <returns>True if the replica has confirmed that it creates the cluster; false if one exists already.</returns>
    /// <exception cref="InvalidOperationException">
    /// This system hosts no replica. Or it has seed nodes and its replica is the only initial voter, which needs
    /// <see cref="BootstrapSingleVoterAsync"/>.
    /// </exception>
    /// <exception cref="TimeoutException">The message says what is missing. The call can be repeated.</exception>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    public Task<bool> BootstrapAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        RequestBootstrapAsync(BootstrapRequest.Instance, timeout, cancellationToken);

    /// <summary>
    /// Creates the cluster of a single initial voter, like <c>paxi bootstrap --single-voter</c>. The call states that
    /// the cluster is new. After the loss of that voter's disk, it would create a second cluster beside the members
    /// that have joined, so never repeat it automatically.
    /// </summary>
    /// <param name="timeout">How long to wait; null for 60 seconds.</param>
    /// <param name="cancellationToken">Ends the wait. The cluster may still be created.</param>
    /// <returns>True if the replica has confirmed that it creates the cluster; false if one exists already.</returns>
    /// <exception cref="InvalidOperationException">This system hosts no replica.</exception>
    /// <exception cref="TimeoutException">The message says what is missing.</exception>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    public Task<bool> BootstrapSingleVoterAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        RequestBootstrapAsync(new BootstrapRequest { ConfirmsSingleVoter = true }, timeout, cancellationToken);

    private async Task<bool> RequestBootstrapAsync(
        BootstrapRequest request, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var outcome = await BootstrapCall
            .RunAsync(AskAsync, timeout ?? BootstrapCall.DefaultTimeout, cancellationToken).ConfigureAwait(false);
        if (outcome.Last.State == BootstrapState.Unconfirmed)
        {
            throw new InvalidOperationException(outcome.Problem);
        }

        return outcome.Exists ? outcome.IsCreated : throw new TimeoutException(outcome.Problem);

        async Task<BootstrapAnswer> AskAsync()
        {
            RequireReplica();
            try
            {
                return Replica is { Replica: var replica }
                    ? await new ReplicaAdmin(replica, StatusTimeout, cancellationToken).BootstrapAsync(request)
                        .ConfigureAwait(false)
                    : new(BootstrapState.Waiting, WhyNotReady(null)!);
            }
            catch (AskTimeoutException)
            {
                return new(BootstrapState.Unanswered, ReplicaAdmin.NoAnswer);
            }
        }
    }

    /// <summary>
    /// Removes a voter, running or not, like <c>paxi remove</c>. Call it on a replica that stays. If a change is
    /// already running, it waits for that one first.
    /// </summary>
    /// <param name="voter">The replica to remove.</param>
    /// <param name="cancellationToken">Ends the wait, but not the change.</param>
    /// <returns>True if this call removed it, and false if this replica votes and knows of no such voter.</returns>
    /// <exception cref="InvalidOperationException">This system hosts no replica, or the change was refused.</exception>
    /// <exception cref="TimeoutException">
    /// The outcome is unknown, usually after <c>epochs.change-timeout</c>. The change may still complete.
    /// </exception>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    public async Task<bool> RemoveVoterAsync(ReplicaId voter, CancellationToken cancellationToken = default)
    {
        var replica = Replica?.Replica
            ?? throw new InvalidOperationException($"the actor system {_system.Name} hosts no replica");
        var timeout = 2 * EpochOptions.Create(_settings.Value.Section).ChangeTimeout;
        try
        {
            return await VoterRemoval.RunAsync(
                voter, request => replica.Ask<ChangeEnded>(request, timeout, cancellationToken), timeout,
                cancellationToken)
                .ConfigureAwait(false);
        }
        catch (AskTimeoutException silence)
        {
            throw new TimeoutException($"{_self} did not answer; the removal of {voter} may still complete", silence);
        }
    }

    internal void Forward(ReplicaHandle replica) => _actors.Forward(replica.Links, replica.Replica);

    internal ReplicaHandle StartWithoutForwards(PaxiOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        lock (_startGate)
        {
            var previous = _self;
            RegisterSelf(options);
            try
            {
                _replica = Start(options, _settings.Value);
            }
            catch
            {
                _start.AbandonStart();
                _self = previous;
                throw;
            }

            HandOverOnShutdown(_replica);
            _ = StopIfRefusedAsync(_replica, _host!);
            _ = FollowVoteAsync(_host!);
            _ = LogOutagesAsync(options);
            return _replica;
        }
    }

    /// <summary>From now on, a client that the application creates belongs to this replica.</summary>
    private void RegisterSelf(PaxiOptions options)
    {
        lock (_gate)
        {
            if (_replica is not null || (_client is not null && _self != options.Self))
            {
                throw new InvalidOperationException(
                    _replica is null
                        ? "start the replica before you create the client of its actor system"
                        : $"this actor system already hosts replica {_self}");
            }

            _start.ListSelf(options.Self);
            _self = options.Self;
            _needsLeader = options.Protocol.NeedsLeader;
        }
    }

    private static async Task FollowVoteAsync(ReplicaHost host)
    {
        _ = host.RunVoteAsync(CancellationToken.None);
        await host.Vote.Lost.ConfigureAwait(false);
        host.Vote.WarnOfNoVote();
    }

    private async Task StopIfRefusedAsync(ReplicaHandle replica, ReplicaHost host)
    {
        _whyStopped = await host.Refusal.ConfigureAwait(false);
        Log.Log(Akka.Event.LogLevel.ErrorLevel, null, $"Paxi stops replica {_self}: {_whyStopped}");
        replica.Replica.Tell(PoisonPill.Instance, ActorRefs.NoSender);
        replica.Links.Tell(PoisonPill.Instance, ActorRefs.NoSender);
    }

    /// <summary>
    /// The handover runs in the first phase of the shutdown, so the application can still use its client in later ones.
    /// </summary>
    private void HandOverOnShutdown(ReplicaHandle replica) => CoordinatedShutdown.Get(_system).AddTask(
        CoordinatedShutdown.PhaseBeforeServiceUnbind, "paxi-hand-over", async () =>
        {
            await replica.HandOverAsync().ConfigureAwait(false);
            await Task.Delay(DrainTime).ConfigureAwait(false);
            return Done.Instance;
        });

    private ReplicaHandle Start(PaxiOptions options, PaxiSettings settings)
    {
        settings = StoredGrid.ApplyTo(settings, options.Self);
        var address = settings.Find(options.Self);
        TransportCheck.Check(_system, settings, isReplica: true);
        if (options.RequiresPaxiTransport)
        {
            TransportCheck.RequireOurs(_system, $"{nameof(PaxiOptions)}.{nameof(options.UsePaxiTransport)}");
        }

        if (!address.Remote.Equals(_system.Provider.DefaultAddress))
        {
            throw new ConfigurationException(
                $"paxi.address.\"{options.Self}\" = {address.Remote}, but this actor system listens at {_system.Provider.DefaultAddress} ({settings.Source})");
        }

        settings.Access.RequireTokens();
        var (self, protocol, log) = (address with { Rest = null }, options.Protocol, _start.Log);
        Exposure.Check(settings, self with { Etcd = null }, _system);
        StartAdvice.ForSettings(settings, [self], _system.Settings.Config).ToList().ForEach(log.Warn);
        var machine = options.StateMachine ?? (() => ReplicaHost.CreateStore(settings));
        var journal = new Lazy<IJournalStore>(() =>
        {
            var opened = options.Store?.Invoke()
                ?? ReplicaHost.OpenJournal(settings, protocol, self.Id, options.Joins || _start.FollowsSeeds(settings));
            _system.RegisterOnTermination(opened.Dispose);
            return opened;
        });
        var plan = _start.Plan(options, settings, journal);
        var voter = plan.Voters.Contains(self.Id) ? self.Id : plan.Voters[0];
        var quorums = plan.CreateQuorums(protocol, settings, voter, machine);
        var host = new ReplicaHost(plan, settings, protocol, self, journal.Value, log, options.Store is null);
        if (host.Stored is null)
        {
            plan.CheckBootstrap(protocol, settings);
        }

        var access = RemoteAccess.Find(_system)?.Control;
        if (options.Store is null && access is not null)
        {
            _ = AccessMark.KeepCompletionAsync(settings, self.Id, access.Replicas, log.Warn);
        }

        var start = host.Describe(quorums, _transport.Value, machine) with
        {
            CustomStateMachine = options.StateMachine?.Invoke() is { } own and not KeyValueStore ? own : null,
            Requests = new Telemetry.RequestMeter(self.Id),
        };
        _host = host;
        return host.Start(
            _system, start, StartActor, _voters, access?.Protection ?? new(hasUsers: false),
            () => new RangeSnapshotReader(_system, StartLocalClient(), () => start.Usage.Stores));

        PaxiClient StartLocalClient() => PaxiClient.Start(
            ClientSettings.Create(settings.Section, [self.Id]), _transport.Value,
            props => StartActor(props, "local-client"));
    }

    private IActorRef StartActor(Props props, string name)
    {
        try
        {
            var isKnownToPeers = name is ReplicaHandle.LinksName or ReplicaHandle.ReplicaName;
            return _actors.Start(props, name, isKnownToPeers ? name : $"paxi-{name}");
        }
        catch (InvalidActorNameException fault)
        {
            throw new ConfigurationException(
                "the application uses the actor paths that the replica needs: "
                + $"either /user/{EmbeddedActors.Name} must be free, or both /user/{ReplicaHandle.LinksName} and "
                + $"/user/{ReplicaHandle.ReplicaName}", fault);
        }
    }

    private PaxiSettings ReadSettings(ExtendedActorSystem system)
    {
        // The application may use the client before its replica has started.
        if (_self is { } self)
        {
            _start.ListSelf(self);
        }

        var settings = PaxiSettings.Of(system);
        FrameSize.Check(system.Settings.Config, settings.Source);
        return settings;
    }

    private static void BindSerializer(
        ExtendedActorSystem system, string name, Akka.Serialization.Serializer serializer, Type messages)
    {
        system.Serialization.AddSerializer(name, serializer);
        system.Serialization.AddSerializationMap(messages, serializer);
    }

    private PaxiClient StartClient()
    {
        if (_self is null)
        {
            Exposure.CheckWithoutReplica(_system);
            if (SeparateClient.StartIfNeeded(_system) is { } separate)
            {
                return separate;
            }
        }

        if (ConnectionSetup.FindGiven(_system) is not null)
        {
            throw new ConfigurationException(
                $"the actor system {_system.Name} hosts a replica, so it has a client already; remove WithPaxiClient, "
                + "and use AddPaxiClient or PaxiClient.Connect for another cluster");
        }

        TransportCheck.Check(_system, _settings.Value, isReplica: false);
        var settings = _settings.Value;
        _transport.Value.Probe = _self is null ? new AddressProbe(_system, settings) : null;
        var own = PaxiClient.SettingsOf(settings, _self ?? settings.Ids[0]);
        var transport = _self switch
        {
            null => MemberTransport.Around(_transport.Value, own.Replicas, MemberOptions.Of(settings)),
            _ when settings.Replicas.Length == 1 => MemberTransport.Beside(_transport.Value, own.Replicas, _voters),
            _ => _transport.Value,
        };
        return PaxiClient.Start(own, transport, props => _actors.Start(props, "client", "paxi-client"));
    }
}

/// <summary>Registers <see cref="PaxiExtension"/> with Akka.</summary>
public sealed class PaxiExtensionProvider : ExtensionIdProvider<PaxiExtension>
{
    public override PaxiExtension CreateExtension(ExtendedActorSystem system) => new(system);
}

using System.Security.Cryptography;
using Akka.Actor;
using Akka.Cluster;
using Paxi.Actors.Administration;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Membership;
using Paxi.Actors.Quorums;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Starts a replica and the actors around it as a <see cref="StartPlan"/> specifies, in the actor system of a server or
/// of an application. It observes the replica only to learn of each new epoch.
/// </summary>
internal sealed class ReplicaHost : IReplicaObserver
{
    private readonly StartPlan _plan;
    private readonly PaxiSettings _settings;
    private readonly IProtocol _protocol;
    private readonly ReplicaAddress _self;
    private readonly IJournalStore _store;
    private readonly StartLog _log;
    private readonly ClusterInfoFile? _clusterFile;
    private readonly TaskCompletionSource<string> _refusal = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ActorSystem? _system;
    private AkkaTransport? _transport;
    private IActorRef? _addressBookActor;
    private volatile AdminWireEndpoint? _admin;

    /// <param name="store">The open journal.</param>
    /// <param name="hasDirectory">False for a journal that an application has opened itself.</param>
    public ReplicaHost(
        StartPlan plan, PaxiSettings settings, IProtocol protocol, ReplicaAddress self, IJournalStore store,
        StartLog log, bool hasDirectory = true)
    {
        (_plan, _settings, _protocol, _self, _store, _log) = (plan, settings, protocol, self, store, log);
        _clusterFile = hasDirectory ? new ClusterInfoFile(settings, self, log.Warn) : null;
        Stored = StartFacts.Read(store, self.Id).Stored;
        Vote = new ReplicaVote(plan, settings, protocol, self.Id, store, log);
        Addresses = new AddressBook(
            settings, protocol, self.Id, plan.Known ?? _clusterFile?.ReadUnlessCopied(plan.Decision.AsksForVote),
            plan.Known?.Founder ?? settings.Ids[0]);
        if (settings.InheritsSettings)
        {
            // The configuration is stored before the replica becomes a voter, because a quorum may then depend on it.
            Save(Addresses.Current with { Epoch = plan.Known!.Epoch, Deployment = plan.ClusterId });
        }
    }

    public AddressBook Addresses { get; }

    public ReplicaVote Vote { get; }

    /// <summary>The epoch that the journal had at the start; null if it had none.</summary>
    public Epoch? Stored { get; }

    /// <summary>Completes with the reason when the replica has found out that it must be stopped.</summary>
    public Task<string> Refusal => _refusal.Task;

    /// <summary>Null before the start, and without Akka.Cluster.</summary>
    public IActorRef? Membership { get; private set; }

    public bool Watches => false;

    public bool NamesLogs => false;

    public static IStateMachine CreateStore(PaxiSettings settings) =>
        new KeyValueStore(settings.Section.GetInt("store.max-versions"));

    /// <param name="mayJoin">Whether a journal without a vote and without data accepts other fixed settings.</param>
    /// <exception cref="JournalException">The directory is another replica's, in use, damaged or read-only.</exception>
    /// <exception cref="ConfigurationException">The replica has had access control, and now has none.</exception>
    public static IJournalStore OpenJournal(PaxiSettings settings, IProtocol protocol, ReplicaId self, bool mayJoin)
    {
        if (settings.Journal == JournalKind.Memory)
        {
            return new MemoryJournalStore();
        }

        var directory = DirectoryOf(settings, self);
        var identity = AgreedSettings.Of(protocol, settings.Section).Identity(self, protocol.Name);
        var store = new RocksDbJournalStore(directory, identity, mayJoin);
        try
        {
            AccessMark.Enforce(directory, settings);
            return store;
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    public static string DirectoryOf(PaxiSettings settings, ReplicaId self) =>
        Path.Combine(settings.DataDirectory, self.ToString());

    /// <summary>The options of the replica, to which the caller may add its own.</summary>
    public ReplicaStart Describe(QuorumSystem quorums, AkkaTransport transport, Func<IStateMachine> machine) => new()
    {
        Self = _self.Id,
        FirstEpoch = _plan.Reported!,
        HasFoundCluster = _plan.Reported is not null,
        Joins = _plan.Decision.AsksForVote,
        HostAsksForVote = _plan.Decision.AsksForVote,
        ResumesReplacement = _plan.Decision.AsksForVote && Vote.HasLostJournal(),
        AnnouncesMove = _plan.Decision.AnnouncesMove,
        HowToBootstrap = _store.IsVolatile ? null : _plan.Terms.HowToBootstrap,
        HasSeedNodes = _plan.HasSeedNodes,
        ReplacesLostJournal = _plan.Decision.Step == StartStep.JoinOrFindFounders,
        Observer = this,
        Protocol = _protocol,
        Quorums = quorums,
        Settings = _settings.Section,
        Access = _settings.Access,
        Store = _store,
        Transport = transport,
        Registry = WireRegistry.Of(_protocol),
        StateMachine = machine,
        MemoryBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes,
        Seed = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))),
    };

    /// <summary>Starts the replica and the actors around it.</summary>
    /// <param name="start">From <see cref="Describe"/>. Another observer must pass on each epoch to this one.</param>
    /// <param name="actorOf">Starts an actor with the given name.</param>
    /// <param name="voters">Gets the addresses of the voters, for the client in this process.</param>
    /// <param name="snapshots">Called for the first large backup.</param>
    public ReplicaHandle Start(
        ActorSystem system, ReplicaStart start, Func<Props, string, IActorRef> actorOf, VoterFeed voters,
        ClusterProtection protection, Func<RangeSnapshotReader> snapshots)
    {
        (_system, _transport) = (system, (AkkaTransport)start.Transport);
        start = start with { AccessControl = RemoteAccess.Find(system)?.Control };
        var stored = Stored?.Identity?.Id ?? 0;
        Addresses.ApplyTo(_transport);
        _transport.SetOwnCluster(stored != 0 ? stored : _plan.ClusterId);
        voters.Update(Addresses.Current);
        _ = DotNettyAccessCheck.RunAsync((ExtendedActorSystem)system, _settings, stored, protection);
        _addressBookActor = actorOf(
            AddressBookActor.Props(
                Addresses, (Action<ClusterInfo>)voters.Update + Save, [.. _plan.Contacts, .. _plan.Seeds],
                stored != 0 ? stored : _plan.ClusterId,
                (request, from) => AdminWireEndpoint.Reply(_admin, request, from),
                hasRest: _self.Rest is not null, _plan.Search),
            AddressBookActor.Name);
        AddressBookActor.Subscribe(system, _addressBookActor);
        var replica = ReplicaHandle.Start(system, start, actorOf);
        Membership = system.HasExtension<Cluster>()
            ? actorOf(MembershipActor.Props(_transport, replica.Links), MembershipActor.Name)
            : null;
        _admin = new AdminWireEndpoint(start, replica.Replica, _self.Remote)
        {
            Membership = Membership,
            CurrentEpoch = () => Vote.Epoch,
            RangeSnapshots = new(() => new RangeSnapshotCursors(snapshots())),
        };
        _ = protection.Excluded.ContinueWith(excluded => _refusal.TrySetResult(excluded.Result), TaskScheduler.Default);
        if (Stored is null && (_plan.Decision.AsksForVote || start.ReplacesLostJournal))
        {
            _ = WatchWhileEmptyAsync(system, isFounder: start.ReplacesLostJournal);
        }

        return replica;
    }

    /// <inheritdoc cref="ReplicaVote.RunAsync"/>
    public async Task RunVoteAsync(CancellationToken cancellation)
    {
        var fault = await RunUntilAsync(
                _system!.WhenTerminated, end => Vote.RunAsync(_system, Peers, end), cancellation)
            .ConfigureAwait(false);
        if (fault is not null && Vote.WhyNotJoined is not null)
        {
            Vote.OnRefused($"{fault.Message}; restart it to ask again");
        }

        IEnumerable<Address> Peers() => _plan.Contacts.Union(Addresses.AddressesOf(Vote.Epoch!)).Except([_self.Remote]);
    }

    public void Began(ReplicaId replica, Epoch epoch, QuorumSystem quorums)
    {
        _transport!.SetOtherVoters(epoch.Members.Remove(_self.Id));
        _transport.SetOwnCluster(epoch.Identity?.Id ?? 0);
        _addressBookActor!.Tell(epoch, ActorRefs.NoSender);
        Vote.OnEpoch(epoch);
    }

    public void Promised(ReplicaId replica, string log, Ballot ballot) { }

    public void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch) { }

    public void Led(ReplicaId replica, string log, Ballot ballot) { }

    public void Decided(ReplicaId replica, string log, long slot, Batch batch) { }

    public void Executed(ReplicaId replica, string log, long slot, Batch batch) { }

    public void Restored(ReplicaId replica, string log, long slot) { }

    /// <summary>Cancels the work at the given end, and returns its exception; null if it has none.</summary>
    private static async Task<Exception?> RunUntilAsync(
        Task end, Func<CancellationToken, Task> work, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var running = Task.Run(() => work(ended.Token), CancellationToken.None);
        await Task.WhenAny(running, end).ConfigureAwait(false);
        await ended.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // The scheduler refuses requests while the actor system terminates.
        return running.Exception?.InnerException is { } fault and not SchedulerException ? fault : null;
    }

    private async Task WatchWhileEmptyAsync(ActorSystem system, bool isFounder)
    {
        var record = RefusalRecord.Of(_settings, _self.Id, hasDirectory: _clusterFile is not null);
        var check = new TakenIdCheck(_self, _plan.Terms.Id, record, new NodeQuestions(system).AskAsync, _log.Warn);
        var founder = new FounderWatch(_self, _plan.Search);
        var end = Task.WhenAny(Vote.Began, system.WhenTerminated);
        if (await RunUntilAsync(end, WatchAsync, default).ConfigureAwait(false) is ConfigurationException refusal)
        {
            _refusal.TrySetResult(refusal.Message);
        }

        Task WatchAsync(CancellationToken ended) => isFounder
            ? check.WatchAsync(() => founder.WithSeeds([.. Nodes()]), founder.OnCluster, ended)
            : check.WatchAsync(Nodes, static _ => { }, ended);

        IEnumerable<Address> Nodes() =>
            _plan.Contacts.Union(_plan.Seeds).Union(Addresses.Current.Replicas.Select(static one => one.Remote));
    }

    private void Save(ClusterInfo info)
    {
        info = info with { HasJoined = _plan.HasJoined };
        if (_settings.InheritsSettings)
        {
            _clusterFile?.Write(info);
        }
        else
        {
            _clusterFile?.WriteIfNeeded(info);
        }
    }
}

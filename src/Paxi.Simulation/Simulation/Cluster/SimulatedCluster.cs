using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Histories;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// A simulated cluster of one protocol. It has the real replicas, each on a machine with its own disk and clock, the
/// real clients, a network between them, and every check that applies to the protocol's guarantees. Nothing happens
/// until the world runs.
/// </summary>
public sealed class SimulatedCluster : IDisposable
{
    private static readonly Config s_systemConfig = SimulatedWorld.DefaultConfig
        .WithFallback(SystemConfiguration.ListedMessagesOnly).WithFallback(Reference.Whole);

    private static readonly SessionGuarantees[] Guarantees =
        [SessionGuarantees.ReadYourWrites, SessionGuarantees.MonotonicReads];

    private static readonly TimeSpan JoinTimeout = TimeSpan.FromMinutes(2);

    private readonly ClusterOptions _options;
    private readonly Config _systemConfig;
    private readonly WireRegistry _registry;
    private readonly Func<IStateMachine> _stateMachine;
    private readonly List<SimulatedClient> _clients = [];
    private readonly Dictionary<int, SimulatedClient> _zoneClients = [];
    private readonly List<SimulatedProcess> _processes = [];
    private SimulatedSystem? _clientSystem;
    private readonly Dictionary<string, (Ballot Ballot, ReplicaId Replica, ReplicaId? Deposed)> _leaders = [];
    private readonly List<string> _ledLogs = [];

    /// <exception cref="ArgumentException">
    /// The settings are wrong; the message is one line that names the key.
    /// </exception>
    public SimulatedCluster(IProtocol protocol, ClusterOptions? options = null)
        : this(protocol, options, new SimulatedWorld(), null) => SeparateClusters.Add(this);

    /// <param name="world">A world without a cluster. It takes the seed of the options.</param>
    /// <param name="akka">Overrides the configuration of the cluster's actor systems.</param>
    internal SimulatedCluster(IProtocol protocol, ClusterOptions? options, SimulatedWorld world, Config? akka)
    {
        ArgumentNullException.ThrowIfNull(protocol);
        Protocol = protocol;
        _options = options ?? new ClusterOptions();
        _systemConfig = akka?.WithFallback(s_systemConfig) ?? s_systemConfig;
        Settings = Reference.Section(HoconParser.Parse(_options.Settings));
        var sizes = _options.ZoneSizes.IsEmpty
            ? [.. Enumerable.Repeat(_options.Nodes, _options.Zones)]
            : _options.ZoneSizes;
        Replicas = [.. Ids(sizes)];
        Spares =
            [.. Ids(sizes.Concat(Enumerable.Repeat(sizes.LastOrDefault(), _options.SpareZones))).Skip(Replicas.Length)];
        Quorums = ProtocolQuorums.Create(protocol, Replicas, Settings);
        ReplicaStart.ConfiguredEpoch(protocol, Replicas, Settings).Placement?.Check(Replicas);
        Epochs = new EpochBook(Quorums, protocol.LeavesOutAfter(Settings) is not null)
        {
            Rules = voters => protocol.CreateQuorums(voters, Settings),
        };
        Convergence = new ReplicasConvergeCheck(Epochs);
        Siblings = new SiblingsCheck(Epochs, Convergence);
        World = world;
        World.Configure(new WorldOptions
        {
            Seed = _options.Seed,
            ShuffleReadyWork = _options.ShufflesReadyWork,
            Trace = _options.Trace,
        });
        Network = new SimulatedNetwork(World, _options.Network);
        History = new HistoryRecorder(() => World.NowTicks * TimeSpan.NanosecondsPerTick);
        var versions = Settings.GetInt("store.max-versions");
        _stateMachine = _options.StateMachine
            ?? (() => _options.WrapStore?.Invoke(new KeyValueStore(versions)) ?? new KeyValueStore(versions));
        _registry = WireRegistry.Of(protocol);
        Network.MessageTypes = _registry.Types.Select(static entry => entry.Type);
        Ledger = new ExecutionLedger(_stateMachine)
        {
            Histories = protocol.Promises.MovesObjects ? new ObjectHistoryCheck() : null,
        };
        Ledger.TookEffectFirst += Model.Apply;
        if (_options.StateMachine is { } own
            && protocol.Promises is { Linearizable: true, Order: not CommandOrder.None })
        {
            var reference = own();
            CustomMachine = new CustomMachineCheck(reference, _options.Invariant);
            Ledger.OrdersEachObject += () =>
            {
                (reference as IObjectStateMachine)?.OrderEachObject();
                (Ledger.Reference as IObjectStateMachine)?.OrderEachObject();
                CustomMachine.RepeatReads();
            };
            Ledger.ExecutedFirst += CustomMachine.Apply;
        }

        Ledger.TookEffectFirst += body => Order.TakeEffect(body, World.NowTicks * TimeSpan.NanosecondsPerTick);
        Ledger.ExecutedFirst += NoteGatewayCommand;
        Invariants =
            [.. protocol.Invariants.Concat(_options.ReplicaInvariants).Select(each => new InvariantCheck(each))];
        Checks = new CheckSuite(MakeChecks(), () => World.Now)
        {
            InfersPaxosVotes = protocol.Promises.PaxosVotes is null,
        };
        Ledger.Restarted += Checks.Restarted;
        Lives = new KeyLives(this);
        Lives.Erased += ForgetBallot;
        Nodes =
        [
            .. Replicas.Concat(Spares)
                .Select(id => new SimulatedNode(World, Network, id, Boot, _options.Disk, _systemConfig)),
        ];
        if (!_options.IsNew)
        {
            Bootstrap();
        }

        // No injected fault excuses a violated invariant.
        World.IsExpected = failure => !failure.ViolatesInvariant
            && Nodes.Any(node => node.Starts > 0 && node.System.Name == failure.System
                && ((node.IsUp && node.Disk.HasFault) || node.Id == OnCopy
                    || RecordCorruptor.Explains(node.Disk, failure)));
    }

    public IProtocol Protocol { get; }

    public SimulatedWorld World { get; }

    public SimulatedNetwork Network { get; }

    /// <summary>The voters of the first epoch, in the order of their ids.</summary>
    public ImmutableArray<ReplicaId> Replicas { get; }

    /// <summary>
    /// The replicas that are not voters at first, sorted by ID. They are down until <see cref="StartSpares"/> is
    /// called.
    /// </summary>
    public ImmutableArray<ReplicaId> Spares { get; }

    /// <summary>The replicas that were ever started, in the order of <see cref="Nodes"/>.</summary>
    public IEnumerable<ReplicaId> Started => Nodes.Where(static node => node.Starts > 0).Select(static node => node.Id);

    /// <summary>The machines of <see cref="Replicas"/>, followed by those of <see cref="Spares"/>.</summary>
    public ImmutableArray<SimulatedNode> Nodes { get; }

    /// <summary>The quorums of the first epoch.</summary>
    public QuorumSystem Quorums { get; }

    /// <summary>The epoch of each replica, and the voters of each epoch.</summary>
    public EpochBook Epochs { get; }

    /// <summary>False until the replicas of a new cluster have bootstrapped it.</summary>
    internal bool IsCreated => !_options.IsNew || Epochs.HasBegun;

    /// <summary>The section <c>paxi</c>, with defaults.</summary>
    public Config Settings { get; }

    /// <summary>Replaces <see cref="Settings"/> for single replicas, from their next start.</summary>
    internal Dictionary<ReplicaId, Config> OwnSettings { get; } = [];

    /// <summary>Sets <see cref="ReplicaStart.SendsKeepalives"/> for the replicas that start from now on.</summary>
    internal bool SendsKeepalives { get; set; }

    /// <summary>Replicas that offer only <see cref="Epoch.LowestLevel"/> from their next start.</summary>
    internal HashSet<ReplicaId> NotUpgraded { get; } = [];

    /// <summary>The highest <see cref="Epoch.Level"/> that the other replicas offer from their next start.</summary>
    internal int SupportedLevel { get => field == 0 ? _options.SupportedLevel : field; set; }

    internal CheckSuite Checks { get; }

    /// <summary>
    /// The failures for which <see cref="Dispose"/> does not throw. Paxi's own test projects set the switch, so that a
    /// test cannot overlook one. Other callers use <see cref="ThrowIfFailed"/>.
    /// </summary>
    internal Tolerated Tolerates { get; set; } =
        AppContext.TryGetSwitch("Paxi.Tests.CheckOnDispose", out var isOn) && isOn
            ? Tolerated.Nothing
            : Tolerated.Everything;

    /// <summary>The checks of the protocol's invariants, and of those in the options.</summary>
    internal ImmutableArray<InvariantCheck> Invariants { get; }

    /// <summary>Why a run without a violation says nothing about an invariant, or null if all were checked.</summary>
    internal string? UncheckedInvariant => Checks.Violation is null
        ? Invariants.Select(static check => check.Undecided).FirstOrDefault(static reason => reason is not null)
        : null;

    /// <summary>The record of which commands took effect on which replicas.</summary>
    internal ExecutionLedger Ledger { get; }

    internal KeyLives Lives { get; }

    /// <summary>The model of the key-value store, which follows the commands as they take effect.</summary>
    internal StoreModel Model { get; } = new();

    internal UnmodelledKeys Unmodelled { get; } = new();

    /// <summary>The history of client operations, without reads in the mode <see cref="ReadMode.Any"/>.</summary>
    public HistoryRecorder History { get; }

    /// <summary>The order in which the commands of the history took effect.</summary>
    internal DecidedOrder Order { get; } = new();

    /// <summary>Checks that the registers of all replicas converge, if the protocol guarantees that.</summary>
    internal ReplicasConvergeCheck Convergence { get; }

    /// <summary>Checks that concurrent versions survive, if the protocol keeps siblings.</summary>
    internal SiblingsCheck Siblings { get; }

    /// <summary>
    /// Checks the custom state machine of the options, if the protocol orders its commands. Otherwise null.
    /// </summary>
    internal CustomMachineCheck? CustomMachine { get; }

    /// <summary>If it is set, it checks what clients see, and <see cref="History"/> stays empty.</summary>
    internal StoreCheck? StoreCheck { get; set; }

    /// <summary>Counters of the events that the run has exercised so far.</summary>
    public Coverage Coverage { get; } = new();

    /// <summary>
    /// The replica that last won phase 1 with the highest ballot of its log, even if it is down now. Null before the
    /// first election. If each object has its own log, this is one of many leaders; see <see cref="LeaderOf"/>.
    /// </summary>
    public ReplicaId? Leader { get; private set; }

    /// <summary>
    /// The replica that led that log before <see cref="Leader"/>, and may still believe that it leads. Null before the
    /// second election in the log.
    /// </summary>
    public ReplicaId? Deposed { get; private set; }

    /// <summary>The logs that have or had a leader, by their first election.</summary>
    public IReadOnlyList<string> LedLogs => _ledLogs;

    /// <summary>
    /// The replica that last won phase 1 with the highest ballot of that log, even if it is down now. Null if none has
    /// won.
    /// </summary>
    public ReplicaId? LeaderOf(string log) => _leaders.TryGetValue(log, out var leader) ? leader.Replica : null;

    /// <summary>The ballot with which <see cref="LeaderOf"/> won.</summary>
    internal Ballot BallotOf(string log) => _leaders.GetValueOrDefault(log).Ballot;

    /// <summary>Called at each step that a replica reports, before it goes on.</summary>
    internal event Action<Moment, ReplicaId>? Stepped;

    /// <summary>
    /// Raised after <see cref="Stepped"/> when a replica has won phase 1, which is far rarer than other steps.
    /// </summary>
    public event Action? Elected;

    /// <summary>Called when the roles of a replica start in an epoch.</summary>
    internal event Action<ReplicaId, Epoch>? EpochBegan;

    public IReadOnlyList<SimulatedClient> Clients => _clients;

    internal IReadOnlyList<SimulatedProcess> Processes => _processes;

    /// <summary>Replicas that start as new members of a running cluster, as with <c>--join</c>.</summary>
    public ISet<ReplicaId> Joining { get; } = new SortedSet<ReplicaId>();

    /// <summary>Other addresses for replicas, from their next start on. A move also needs --join.</summary>
    public IDictionary<ReplicaId, string> Addresses { get; } = new SortedDictionary<ReplicaId, string>();

    /// <summary>The replica whose disk was copied, and which the others may therefore dispute.</summary>
    internal ReplicaId? Copied { get; set; }

    /// <summary>The replica that runs on a copy of its disk from its next start on, unseen by the checks.</summary>
    internal ReplicaId? OnCopy { get; set; }

    /// <summary>
    /// Replicas whose configuration lists other voters than <see cref="Replicas"/>, from their next start on.
    /// </summary>
    public IDictionary<ReplicaId, ImmutableArray<ReplicaId>> Files { get; } =
        new SortedDictionary<ReplicaId, ImmutableArray<ReplicaId>>();

    /// <summary>
    /// Replicas that run an earlier version of the state machine from their next start on. The checks use the version
    /// in the options.
    /// </summary>
    public IDictionary<ReplicaId, Func<IStateMachine>> Machines => Ledger.Machines;

    /// <summary>Starts every voter of the first epoch that is down.</summary>
    public void Start() => Start(Replicas);

    /// <summary>Starts the spare replicas; they catch up, and vote when they are added to the members.</summary>
    public void StartSpares() => Start(Spares);

    /// <summary>Starts the replicas of a spare zone, and runs the world until they are voters.</summary>
    /// <exception cref="ArgumentException">The zone is not one of <see cref="ClusterOptions.SpareZones"/>.</exception>
    /// <exception cref="InvalidOperationException">
    /// The cluster refused the change, or did not finish it in two minutes of virtual time.
    /// </exception>
    public void JoinZone(int zone)
    {
        ImmutableArray<ReplicaId> joining = [.. Spares.Where(id => id.Zone == zone)];
        if (joining.IsEmpty)
        {
            throw new ArgumentException(
                $"zone {zone} is not a spare zone; reserve zones from {Replicas[^1].Zone + 1} on with the argument "
                + "spareZones of StartCluster, or with ClusterOptions.SpareZones", nameof(zone));
        }

        var contact = Epochs.Newest.Voters.Select(Node)
            .Where(static node => node.IsUp && !node.System.IsPaused)
            .MinBy(node => Network.Links.Count(link => link.IsCut && link.From.Name == node.Name))
            ?? throw new InvalidOperationException($"zone {zone} cannot join while all voters are down; start them");
        World.Adopt();
        Start(joining);

        // A replica refuses changes while it starts.
        var deadline = World.Now + JoinTimeout;
        while (StatusOf(contact.Id) is { State: ReplicaState.Starting } && World.Now < deadline)
        {
            World.Advance(TimeSpan.FromMilliseconds(10));
        }

        var answers = ChangeMembers(contact.Id, joining, []);
        World.Run(() => answers.Count > 0, JoinTimeout);
        var error = answers.Count > 0 ? answers[0].Error : $"no answer within {JoinTimeout}";
        if (error is not null)
        {
            throw new InvalidOperationException($"zone {zone} did not join through {contact.Id}: {error}");
        }
    }

    /// <summary>Fills the voters' disks as if the cluster had just been bootstrapped.</summary>
    private void Bootstrap()
    {
        var random = World.Random.Fork("deployment");
        var journals = Replicas.ToDictionary(static id => id, _ => random.NextUInt64() | 1);

        // Without the highest bit, the ID has no BootstrapFeatures, like that of an upgraded cluster.
        var cluster = (random.NextUInt64() | 1) & long.MaxValue;
        var configured = ReplicaStart.ConfiguredEpoch(Protocol, Replicas, Settings);
        var epoch = configured with
        {
            Identity = new DeploymentIdentity(cluster, 1, journals),
            Level = Protocol.Promises.HasLevels ? _options.StoredLevel ?? SupportedLevel : 0,
        };
        foreach (var (id, journal) in journals)
        {
            Node(id).Disk.Store(EpochJournal.Decided(epoch), EpochJournal.Named(journal));
        }
    }

    private void Start(ImmutableArray<ReplicaId> ids)
    {
        foreach (var id in ids)
        {
            if (Node(id) is { IsUp: false } node)
            {
                node.Start();
            }
        }
    }

    /// <summary>Asks a replica to change the members.</summary>
    /// <returns>A list that receives the result when it arrives.</returns>
    public IReadOnlyList<ChangeEnded> ChangeMembers(
        ReplicaId at, IReadOnlyList<ReplicaId> add, IReadOnlyList<ReplicaId> remove)
    {
        var answers = new List<ChangeEnded>();
        World.Adopt();
        AskToChange(at, add, remove, answers.Add);
        World.Settle();
        return answers;
    }

    /// <summary>Asks a replica to change the placement rules.</summary>
    /// <returns>A list that receives the result when it arrives.</returns>
    internal IReadOnlyList<ChangeEnded> ChangePlacement(ReplicaId at, Placement placement)
    {
        var answers = new List<ChangeEnded>();
        World.Adopt();
        AskToChange(at, placement, answers.Add);
        World.Settle();
        return answers;
    }

    /// <summary>Like <see cref="ChangePlacement"/>, while the world runs.</summary>
    internal void AskToChange(ReplicaId at, Placement placement, Action<ChangeEnded> answer) =>
        Tell(at, new ChangePlacement(placement), message => answer((ChangeEnded)message));

    /// <summary>Like <see cref="ChangeMembers"/>, while the world runs.</summary>
    internal void AskToChange(
        ReplicaId at, IReadOnlyList<ReplicaId> add, IReadOnlyList<ReplicaId> remove, Action<ChangeEnded> answer) =>
        Tell(at, new ChangeMembers(add, remove), message => answer((ChangeEnded)message));

    /// <summary>Asks a running replica to transfer its leadership.</summary>
    /// <param name="at">The leader.</param>
    /// <param name="target">The next leader; null for the best voter that is caught up.</param>
    /// <returns>A list that receives the result when it arrives.</returns>
    public IReadOnlyList<TransferResult> TransferLeadership(ReplicaId at, ReplicaId? target)
    {
        var results = new List<TransferResult>();
        World.Adopt();
        Tell(at, new TransferLeadership(target), result => results.Add((TransferResult)result));
        World.Settle();
        return results;
    }

    /// <summary>
    /// Begins the orderly stop of a running replica. While the world runs, it hands over for at most
    /// <see cref="Actors.Replicas.HandOver.Timeout"/>, redirects its clients for 100 ms, and then goes down.
    /// </summary>
    /// <param name="id">The replica.</param>
    /// <param name="stopped">Called when it is down.</param>
    public void StopOrderly(ReplicaId id, Action? stopped = null)
    {
        World.Adopt();
        HandOver(id, () =>
        {
            Node(id).Crash();
            stopped?.Invoke();
        });
    }

    /// <param name="then">Called when the replica would exit, unless it has crashed.</param>
    internal void HandOver(ReplicaId id, Action then)
    {
        var (system, isOver) = (Node(id).System, false);
        Tell(id, Actors.Replicas.HandOver.Instance, _ => World.ScheduleOnce(TimeSpan.Zero, Drain));
        World.ScheduleOnce(Actors.Replicas.HandOver.Timeout, Drain);

        void Drain()
        {
            if (!isOver && !system.IsDead)
            {
                isOver = true;
                Tell(id, GatewayActor.RedirectClients.Instance, static _ => { });
                World.ScheduleOnce(Actors.Hosting.PaxiExtension.DrainTime, End);
            }
        }

        void End()
        {
            if (!system.IsDead)
            {
                then();
            }
        }
    }

    /// <summary>Sends a local message to a running replica while the world runs.</summary>
    /// <returns>The sender. Keep it until the reply if the replica holds only a weak reference to it.</returns>
    internal IActorRef Tell(ReplicaId at, object message, Action<object> reply)
    {
        var system = Node(at).System;
        var sender = new ReplyPort(system, reply);
        system.ActorSystem.ActorSelection("/user/replica").Tell(message, sender);
        return sender;
    }

    /// <exception cref="ArgumentException">There is no such replica.</exception>
    public SimulatedNode Node(ReplicaId id)
    {
        var index = Replicas.BinarySearch(id);
        index = index >= 0 ? index : Spares.BinarySearch(id) is >= 0 and var spare ? Replicas.Length + spare : -1;
        return index >= 0
            ? Nodes[index]
            : throw new ArgumentException(
                $"there is no replica {id}; there are {string.Join(", ", Replicas)}", nameof(id));
    }

    /// <inheritdoc cref="Node(ReplicaId)"/>
    public SimulatedNode Node(string id) => Node(ReplicaId.Parse(id));

    /// <summary>Adds a client: a real client actor on its own machine.</summary>
    /// <param name="replicas">The replicas that it may contact, in order, or null for all.</param>
    /// <param name="adjust">Changes the client's settings.</param>
    /// <param name="zone">The client's zone.</param>
    public SimulatedClient AddClient(
        IEnumerable<ReplicaId>? replicas = null,
        Func<Actors.Clients.ClientSettings, Actors.Clients.ClientSettings>? adjust = null,
        int zone = 1)
    {
        _clientSystem ??= CreateClientSystem("clients");
        var settings = Actors.Clients.ClientSettings.Create(Settings, replicas is null ? Replicas : [.. replicas]);
        return AddClientTo(_clientSystem, adjust is null ? settings : adjust(settings), zone);
    }

    /// <summary>
    /// Starts a process of the application under test, with its own client and clock. No time passes. A zone may have
    /// any number of processes, and each tries the replicas of its zone first.
    /// </summary>
    /// <exception cref="ArgumentException">There is no such zone.</exception>
    public SimulatedProcess StartProcess(int zone = 1)
    {
        var settings = Actors.Clients.ClientSettings.Create(Settings, [.. ReplicasFrom(zone)]);
        World.Adopt();
        var system = CreateClientSystem($"process-c{_clients.Count + 1}");
        var process = new SimulatedProcess(system, AddClientTo(system, settings, zone), zone);
        _processes.Add(process);
        return process;
    }

    /// <summary>
    /// The client actor of a zone, which is added on first use. It answers a command such as <c>Get</c> or <c>Set</c>
    /// with a <c>Reply</c>, and tries the replicas of its own zone first.
    /// </summary>
    /// <exception cref="ArgumentException">There is no such zone.</exception>
    public IActorRef Client(int zone = 1)
    {
        if (!_zoneClients.TryGetValue(zone, out var client))
        {
            _zoneClients.Add(zone, client = AddClient(ReplicasFrom(zone), zone: zone));
        }

        return client.Actor;
    }

    /// <inheritdoc cref="SimulatedClient.HasUnreadCommandFrom"/>
    internal bool HasUnreadCommandFrom(IActorRef sender) =>
        _clients.Exists(client => client.HasUnreadCommandFrom(sender));

    /// <summary>The replicas in the order in which a client of that zone tries them.</summary>
    private IEnumerable<ReplicaId> ReplicasFrom(int zone)
    {
        var local = Replicas.Concat(Spares).Where(id => id.Zone == zone).ToList();
        return local.Count > 0
            ? local.Union(Replicas)
            : throw new ArgumentException(
                $"there is no zone {zone}; the zones are 1 to {Nodes[^1].Id.Zone}", nameof(zone));
    }

    private SimulatedSystem CreateClientSystem(string name)
    {
        var system = World.CreateSystem(name, _systemConfig);
        system.Intercept = RecordCommand;
        WireExtension.Attach(system.ActorSystem, _registry);
        return system;
    }

    private SimulatedClient AddClientTo(SimulatedSystem system, Actors.Clients.ClientSettings settings, int zone)
    {
        var client = new SimulatedClient(this, system, _clients.Count + 1, settings, zone);
        _clients.Add(client);
        return client;
    }

    private Envelope RecordCommand(IActorRef receiver, Envelope envelope)
    {
        // A command whose sender is a port comes from SimulatedClient.Send, which has recorded it.
        if (envelope is not { Message: Actors.Clients.Command command, Sender: not ReplyPort })
        {
            return envelope;
        }

        foreach (var client in _clients)
        {
            if (client.Actor.Equals(receiver))
            {
                return new Envelope(command, client.RecordTold(command, envelope.Sender));
            }
        }

        return envelope;
    }

    /// <summary>
    /// The status of a replica's roles, or null if it is down, paused or does not answer. The world settles, but no
    /// time passes.
    /// </summary>
    public ReplicaStatus? StatusOf(ReplicaId id) => Ask<ReplicaStatus>(id, StatusRequest.Instance);

    /// <summary>
    /// The owner of the object, as far as the replica knows. Null in the same cases as <see cref="StatusOf"/>.
    /// </summary>
    public OwnerAnswer? OwnerOf(ReplicaId id, ObjectKey key) => Ask<OwnerAnswer>(id, new OwnerQuery(key));

    private T? Ask<T>(ReplicaId id, object question) where T : class
    {
        var node = Node(id);
        if (!node.IsUp || node.System.IsPaused)
        {
            return null;
        }

        T? answer = null;
        var port = new ReplyPort(node.System, message => answer = message as T);
        World.Adopt();
        node.System.ActorSystem.ActorSelection("/user/replica").Tell(question, port);
        World.Settle();
        return answer;
    }

    /// <summary>
    /// Whether all voters are running and hold every slot that any replica has ever executed. Comparing them with each
    /// other would not be enough: replicas that restart together, or that are midway through a multi-object command,
    /// can be equal and still incomplete.
    /// </summary>
    public bool HasConverged() => HasConverged([]);

    /// <inheritdoc cref="HasConverged()"/>
    /// <param name="broken">Voters that are exempt.</param>
    internal bool HasConverged(ImmutableArray<ReplicaId> broken)
    {
        if (!Ledger.IsWhole)
        {
            return false;
        }

        foreach (var voter in Epochs.Newest.Voters)
        {
            if (broken.Contains(voter))
            {
                continue;
            }

            if (!Node(voter).IsUp
                || !Ledger.Positions.Where(at => Epochs.Holds(voter, at.Key)).SequenceEqual(Ledger.PositionsOf(voter)))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Hands the state of every replica to the checks that compare them.</summary>
    public void CheckConverged() => CheckConverged([]);

    /// <inheritdoc cref="CheckConverged()"/>
    /// <param name="broken">Replicas whose state does not count.</param>
    internal void CheckConverged(ImmutableArray<ReplicaId> broken)
    {
        if (Ledger.Parts.Count == 0)
        {
            CheckConverged(null, broken);
        }

        foreach (var log in Ledger.Histories is null ? Ledger.Parts : [])
        {
            CheckConverged(log, broken);
        }
    }

    /// <summary>Gives the voters some time to catch up, and compares the states of those that do.</summary>
    internal void CheckCaughtUp(TimeSpan timeout)
    {
        if (!Ledger.IsFollowed)
        {
            return;
        }

        World.Run(HasConverged, timeout);
        var voters = Epochs.Newest.Voters;
        var behind = voters.Where(voter => !HasConverged(voters.Remove(voter)));

        // An earlier version of the state machine may write other snapshots.
        CheckConverged([.. behind.Union(Machines.Keys)]);
    }

    private void CheckConverged(string? log, ImmutableArray<ReplicaId> broken)
    {
        ReadOnlyMemory<byte>? expected = Ledger.IsFollowed ? ExecutionLedger.SnapshotOf(Ledger.ReferenceOf(log)) : null;
        var states = new List<FinalState>();
        foreach (var replica in Epochs.Newest.Voters)
        {
            if (!broken.Contains(replica) && Ledger.SnapshotOf(replica, log) is { } snapshot)
            {
                states.Add(new FinalState(replica, snapshot, expected));
            }
        }

        Checks.Converged(states);
    }

    /// <summary>Throws when a check was violated, a role failed, or work escaped to another thread.</summary>
    /// <exception cref="ViolationException">A property is broken.</exception>
    /// <exception cref="WorldFailedException">A role failed, and no disk fault explains it.</exception>
    /// <exception cref="EscapedWorkException">Work came in from another thread.</exception>
    public void ThrowIfFailed()
    {
        Checks.ThrowIfViolated();
        World.ThrowIfFailed();
    }

    public void Dispose()
    {
        World.Dispose();
        if (Tolerates == Tolerated.Everything)
        {
            return;
        }

        Checks.ThrowIfViolated();
        if (Tolerates == Tolerated.Nothing
            || World.Failures.Any(static failure => failure.ViolatesInvariant))
        {
            World.ThrowIfFailed();
        }
    }

    internal static IEnumerable<ReplicaId> Ids(int zones, int nodes) => Ids(Enumerable.Repeat(nodes, zones));

    internal static IEnumerable<ReplicaId> Ids(IEnumerable<int> sizes) => sizes.SelectMany(static (size, zone) =>
        Enumerable.Range(1, size).Select(node => new ReplicaId((ushort)(zone + 1), (ushort)node)));

    internal void Report(Moment moment, ReplicaId replica)
    {
        Stepped?.Invoke(moment, replica);
        if (moment == Moment.Lead)
        {
            Elected?.Invoke();
        }
    }

    internal void ReportEpoch(ReplicaId replica, Epoch epoch) => EpochBegan?.Invoke(replica, epoch);

    internal void NoteLeader(ReplicaId replica, string log, Ballot ballot)
    {
        ReplicaId? deposed = null;
        if (!_leaders.TryGetValue(log, out var before))
        {
            _ledLogs.Add(log);
        }
        else if (ballot < before.Ballot)
        {
            return;
        }
        else
        {
            deposed = before.Replica == replica ? before.Deposed : before.Replica;
        }

        _leaders[log] = (ballot, replica, deposed);
        (Leader, Deposed) = (replica, deposed);
    }

    /// <summary>The ballots of an erased key start again.</summary>
    private void ForgetBallot(string log)
    {
        if (_leaders.TryGetValue(log, out var leader))
        {
            _leaders[log] = leader with { Ballot = default };
        }
    }

    /// <summary>Registers a command that a gateway created or marked, because no client issued it.</summary>
    private void NoteGatewayCommand(UInt128 digest, byte[] body)
    {
        if (_options.StateMachine is null
            && StoreBodies.CodeOf(StoreBodies.Unwrapped(body)) is not StoreCode.None and var code
            && !StoreCommandTable.Of(code).IsOfClients)
        {
            Model.IssueOther(digest);
        }
    }

    private IEnumerable<Check> MakeChecks()
    {
        var promises = Protocol.Promises;
        IEnumerable<Check> checks = promises.Order == CommandOrder.Instances
            ? CheckSuite.ForInstances(Epochs, _stateMachine()).Where(check => CheckSuite.Applies(check, promises))
            : CheckSuite.For(promises, Epochs);
        if (promises.Order != CommandOrder.None)
        {
            checks = [.. checks, new PhantomValueCheck(Model), new FailedCommandCheck(Model)];
            checks = promises.Linearizable
                ? [.. checks, new AcknowledgedWriteCheck(Model), new MonotonicReadsCheck(Model)]
                : checks;
        }
        else if (!promises.Linearizable)
        {
            checks = [.. checks, new PhantomValueCheck(Model), new FailedCommandCheck(Model)];
        }

        if (!promises.Linearizable)
        {
            var order = new VersionOrder();
            var promised = Guarantees.Where(guarantee => promises.Guarantees.HasFlag(guarantee));
            checks = [.. checks, .. promised.Select(guarantee => new SessionCheck(guarantee, order, Model))];
            checks = promises.Converges ? [.. checks, Convergence] : checks;
            checks = promises.Siblings ? [.. checks, Siblings] : checks;
        }

        checks = promises is { HasKeyLogs: true, MovesObjects: false }
            ? [.. checks, new AtomicRecordCheck(name => Coverage[name]++)]
            : checks;
        checks = Ledger.Histories is { } histories ? [.. checks, histories] : checks;
        checks = CustomMachine is { } own ? [.. checks, own] : checks;
        return [.. checks, .. Invariants, .. _options.MoreChecks?.Invoke() ?? []];
    }

    private void Boot(SimulatedNode node)
    {
        UnfinishedSnapshots.Check(this, node);
        var start = node.Id == OnCopy ? MakeUnobservedStart(node) : MakeStart(node);
        var handle = ReplicaHandle.Start(node.System.ActorSystem, start);
        foreach (var other in Nodes.Where(
            other => !Files.TryGetValue(node.Id, out var file) || file.Contains(other.Id)))
        {
            handle.Links.Tell(new PeerSeen(other.Id), ActorRefs.NoSender);
        }
    }

    private ReplicaStart MakeUnobservedStart(SimulatedNode node)
    {
        // Snapshots have a header that only a ledger's state machines can read.
        var ledger = new ExecutionLedger(_stateMachine);
        return MakeStart(node) with
        {
            Address = null,
            StateMachine = () => ledger.Create(node.Id),
            StateMachineOf = log => ledger.Create(node.Id, log),
            Observer = NullObserver.Instance,

            // Without linearizability one replica may be a quorum, which no peer can prevent from answering.
            Transport = Protocol.Promises.Linearizable ? node.Transport : new PeersOnlyTransport(node.Transport),
        };
    }

    private ReplicaStart MakeStart(SimulatedNode node) => new()
    {
        Self = node.Id,
        Joins = Joining.Contains(node.Id),
        HowToBootstrap = _options.AwaitsBootstrap ? "send a request" : null,
        SendsKeepalives = SendsKeepalives,
        SupportedLevel = NotUpgraded.Contains(node.Id) ? Epoch.LowestLevel : SupportedLevel,
        Address = Addresses.TryGetValue(node.Id, out var address) ? address : null,
        Protocol = Protocol,
        Quorums = Files.TryGetValue(node.Id, out var file) ? Protocol.CreateQuorums(file, Settings) : Quorums,
        Settings = OwnSettings.GetValueOrDefault(node.Id, Settings),
        Store = node.Store,
        Transport = node.Transport,
        Registry = _registry,
        StateMachine = () => Ledger.Create(node.Id),
        StateMachineOf = log => Ledger.Create(node.Id, log),
        CustomStateMachine = (Ledger.Machines.GetValueOrDefault(node.Id) ?? _options.StateMachine)?.Invoke()
            is { } own and not KeyValueStore
            ? own
            : null,
        Seed = World.Random.Fork($"replica {node.Id} start {node.Starts}").NextUInt64(),
        Observer = new NodeObserver(this, node.System),
    };
}

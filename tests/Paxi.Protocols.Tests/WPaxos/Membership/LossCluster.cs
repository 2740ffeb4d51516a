using System.Collections.Immutable;
using System.Text;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// Three zones of WPaxos, of which zone 3 gets lost. All checks of the simulator apply throughout, except to restored
/// keys: their slots may be decided again, so they get new checks of their own from the removal on.
/// </summary>
internal sealed class LossCluster : IDisposable
{
    public const string Rules = """
        grid.fz = 1
        placement = [
          { prefix = "east/", zones = [3], fz = 0 }, { prefix = "follow/", fz = 0 }
          { prefix = "pair/", zones = [1, 3], fz = 1 }, { prefix = "west/", zones = [1], fz = 0 }
        ]

        """;

    public static readonly ReplicaId Driver = new(1, 1);

    private readonly Dictionary<int, SimulatedClient> _clients = [];
    private readonly CheckSuite _restored;
    private Func<ReplicaContext, JournalWrite[]>? _writesAtNextStart;

    public LossCluster(
        string settings = Rules, int nodes = 1, ClusterOptions? options = null, bool writesTwoPhaseCommits = false)
    {
        if (writesTwoPhaseCommits)
        {
            Plant = static (role, context) => role == WPaxosRoles.Owners ? TwoPhaseWriter.Install(context) : context;
        }

        options = (options ?? new()) with { Zones = 3, Nodes = nodes, Settings = settings, IsNew = true };
        Cluster = new SimulatedCluster(new Protocol(this), options);
        _restored = new CheckSuite(
            [new AgreementCheck(), new OneValuePerBallotCheck(), new OneLeaderPerBallotCheck(), new PromiseCheck()],
            () => Cluster.World.Now);
        Cluster.Start();
        Advance(3);
    }

    public SimulatedCluster Cluster { get; }

    /// <summary>Changes or drops what the roles of zone 3 send to another zone.</summary>
    public Func<ReplicaId, IWireMessage, IWireMessage?> Leaks { get; set; } = static (_, message) => message;

    /// <summary>Plants a bug in the context of the named role, from the next epoch on.</summary>
    public Func<string, ReplicaContext, ReplicaContext> Plant { get; set; } = static (_, context) => context;

    /// <summary>Sees or replaces each batch with which a replica prepares its journal.</summary>
    public Func<ReplicaId, IReadOnlyList<JournalWrite>, IReadOnlyList<JournalWrite>> Prepares { get; set; } =
        static (_, writes) => writes;

    public KeyGeneration Generation => Cluster.Epochs.Newest.Generation;

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    public ReplicaId[] Zone(int zone) => [.. Cluster.Replicas.Where(id => id.Zone == zone)];

    public void Advance(double seconds) => Cluster.World.Advance(TimeSpan.FromSeconds(seconds));

    public void Until(Func<bool> isSo)
    {
        Cluster.World.Run(isSo, TimeSpan.FromSeconds(100));
        Cluster.ThrowIfFailed();
        Assert.True(isSo(), $"timed out in {Cluster.Epochs.Newest}");
    }

    public SimulatedClient ClientIn(int zone) => _clients.GetValueOrDefault(zone)
        ?? (_clients[zone] = Cluster.AddClient(Zone(zone), zone: zone));

    public Reply Try(int zone, Command command)
    {
        Reply? reply = null;
        ClientIn(zone).SendOutsideHistory(command, answer => reply = answer);
        Until(() => reply is not null);
        return reply!;
    }

    public Reply Do(int zone, Command command)
    {
        var reply = Try(zone, command);
        Assert.True(reply.Outcome == Outcome.Done, $"{command}: {reply.Outcome} {reply.Error}");
        return reply;
    }

    /// <returns>The revision.</returns>
    public long Put(int zone, string key, string value) =>
        Do(zone, new Actors.Store.Put(key, Bytes(value))).Store!.Revision;

    public StoreEntry? Read(int zone, string key) =>
        ((ScanResult)Do(zone, new Scan(KeyRange.Of(key))).Store!).Entries.SingleOrDefault();

    /// <summary>Acquires a lock with a client whose wall clock is ahead by that many days.</summary>
    /// <returns>The fencing token.</returns>
    public long Acquire(int zone, string name, double days = 0, double seconds = 1)
    {
        var wall = Cluster.Node(Driver).System.ActorSystem.Scheduler.Now.AddDays(days);
        var view = new LockView(new KeyLock(name), new LockClock(() => Cluster.World.NowTicks, () => wall));
        var acquisition = new LockAcquisition(
            view, zone, TimeSpan.FromSeconds(seconds), default, LockWait.NeverIgnoringClaims);
        foreach (var step in acquisition.Steps())
        {
            step.Commands.Select(command => Do(zone, command)).ToArray().CopyTo(step.Replies, 0);
        }

        return Assert.IsType<LockTenure>(acquisition.Tenure).First.Fence;
    }

    public void SetCut(bool isCut, Func<ReplicaId, bool>? from = null)
    {
        foreach (var inside in Zone(3))
        {
            foreach (var other in Cluster.Replicas.Where(id => id.Zone != 3 && from?.Invoke(id) != false))
            {
                Cluster.Network.Link(inside, other).IsCut = Cluster.Network.Link(other, inside).IsCut = isCut;
            }
        }
    }

    public void Lose() => Array.ForEach(Zone(3), id => Cluster.Node(id).Crash());

    /// <summary>Restarts the replica, which commits these writes before its roles start.</summary>
    public void RestartWith(ReplicaId replica, Func<ReplicaContext, JournalWrite[]> writes)
    {
        _writesAtNextStart = writes;
        Cluster.Node(replica).Restart();
        Until(() => _writesAtNextStart is null);
        Advance(1);
    }

    /// <summary>The replica crashes once after each batch with which it prepares its journal was submitted.</summary>
    /// <returns>Gets the last write of each batch.</returns>
    public HashSet<(byte Table, string Value)> RestartAfterEachBatch(ReplicaId replica)
    {
        var seen = new HashSet<(byte Table, string Value)>();
        Prepares = (id, writes) =>
        {
            if (id == replica && seen.Add((writes[^1].Table, Convert.ToHexString(writes[^1].Value.Span))))
            {
                Cluster.World.ScheduleOnce(TimeSpan.FromTicks(1), Cluster.Node(id).Restart);
            }

            return writes;
        };
        return seen;
    }

    /// <returns>Gets the answer when it comes.</returns>
    public List<object> Send(object request, ReplicaId? at = null)
    {
        var answers = new List<object>();
        Cluster.World.Adopt();
        Cluster.Tell(at ?? Driver, request, answers.Add);
        return answers;
    }

    public T Ask<T>(object request, ReplicaId? at = null)
    {
        var answers = Send(request, at);
        Until(() => answers.Count > 0);
        return Assert.IsType<T>(answers[0]);
    }

    /// <returns>The error, or null.</returns>
    public string? Remove(double lockSeconds = 1, ReplicaId? at = null) =>
        Ask<ChangeEnded>(new RemoveLostZone(3, TimeSpan.FromSeconds(lockSeconds)), at).Error;

    public void LoseAndRemove(double lockSeconds = 1)
    {
        Lose();
        Assert.Null(Remove(lockSeconds));
    }

    /// <summary>The running replicas have equal values and revisions, no tie remains, and no check failed.</summary>
    public void AssertSound()
    {
        Advance(1);
        for (var left = 30; left > 0 && (States().Count() > 1 || Running().Any(IsTied)); left--)
        {
            Advance(1);
        }

        Assert.Single(States());
        Assert.DoesNotContain(Running(), IsTied);
        _restored.ThrowIfViolated();
        Cluster.ThrowIfFailed();

        IEnumerable<ReplicaId> Running() => Cluster.Started.Where(id => Cluster.Epochs.Newest.Voters.Contains(id)
            || Cluster.StatusOf(id)?.State == ReplicaState.Running);

        IEnumerable<string> States() => Running().Select(id => Show(Cluster.Ledger.StoreOf(id)!)).Distinct();

        bool IsTied(ReplicaId id) =>
            !Cluster.StatusOf(id)!.Roles.Any(static role => role.Values.Contains(new("tied", "0")));

        static string Show(KeyValueStore store) => string.Join('\n', store.Keys().Select(
            key => $"{key} {store.RevisionOf(key)} {KeyHash.Of(store.Newest(key).Value)}"));
    }

    public void Dispose() => Cluster.Dispose();

    private ReplicaContext Adapt(string role, ReplicaContext context)
    {
        var self = context.Self;
        context = context.Sending(
            (to, message) => self.Zone == 3 && to is { Zone: not 3 } other ? Leaks(other, message) : message);
        return Plant(role, context.Epoch.Generation.LastLoss is { } loss
            ? context with { Observer = new RestoredKeys(this, context.Observer, loss) }
            : context);
    }

    private sealed class RestoredKeys(LossCluster owner, IReplicaObserver others, ZoneLoss loss) : IReplicaObserver
    {
        public void Promised(ReplicaId replica, string log, Ballot ballot) =>
            Choose(log, owner._restored.Promised, others.Promised)(replica, log, ballot);

        public void Led(ReplicaId replica, string log, Ballot ballot) =>
            Choose(log, owner._restored.Led, others.Led)(replica, log, ballot);

        public void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch) =>
            Accepted(replica, log, slot, ballot, batch, null);

        public void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, Batch batch, SlotShare? share) =>
            Choose<Action>(
                log, () => owner._restored.Accepted(replica, log, slot, ballot, batch, share),
                () => others.Accepted(replica, log, slot, ballot, batch, share))();

        public void Decided(ReplicaId replica, string log, long slot, Batch batch) =>
            Decided(replica, log, slot, batch, null);

        public void Decided(ReplicaId replica, string log, long slot, Batch batch, SlotShare? share) => Choose<Action>(
            log, () => owner._restored.Decided(replica, log, slot, batch, share),
            () => others.Decided(replica, log, slot, batch, share))();

        public void Executed(ReplicaId replica, string log, long slot, Batch batch) =>
            Executed(replica, log, slot, batch, null);

        /// <summary>The ledger would otherwise attribute the effects to the next slot of another key.</summary>
        public void Executed(ReplicaId replica, string log, long slot, Batch batch, SlotShare? share) => Choose<Action>(
            log, () => owner.Cluster.Ledger.Executed(replica, log, slot),
            () => others.Executed(replica, log, slot, batch, share))();

        public void Tried(ReplicaId replica, UInt128 attempt, int position, Batch command) =>
            others.Tried(replica, attempt, position, command);

        public void Restored(ReplicaId replica, string log, long slot) =>
            Choose<Action>(log, static () => { }, () => others.Restored(replica, log, slot))();

        private T Choose<T>(string log, T restored, T other) => loss.Restores(new ObjectKey(log)) ? restored : other;
    }

    private sealed class Protocol(LossCluster owner) : IProtocol
    {
        private static IProtocol Real => WPaxosProtocol.WPaxos;

        public string Name => Real.Name;

        public ProtocolPromises Promises => Real.Promises;

        public IReadOnlyList<RoleDefinition> Roles =>
        [
            .. Real.Roles.Select(
                role => new RoleDefinition(role.Name, context => role.Props(owner.Adapt(role.Name, context)))),
        ];

        public string ProposerRole => Real.ProposerRole;

        public bool ProposesAnywhere => true;

        public bool ChangesMembers => true;

        public string ReaderRole => Real.ReaderRole;

        public string? KeysRole => Real.KeysRole;

        public string? CheckpointRole => Real.CheckpointRole;

        public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
            Real.CreateQuorums(members, settings);

        public void RegisterMessages(WireRegistry registry) => Real.RegisterMessages(registry);

        public void Validate(ReplicaContext context) => Real.Validate(context);

        public IReadOnlyList<JournalWrite> PrepareJournal(
            IJournalStore store, Epoch epoch, Func<ReplicaContext> context)
        {
            if (Real.PrepareJournal(store, epoch, context) is [_, ..] writes)
            {
                return owner.Prepares(context().Self, writes);
            }

            return Interlocked.Exchange(ref owner._writesAtNextStart, null)?.Invoke(context()) ?? [];
        }
    }
}

using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Membership;

/// <summary>
/// Forms the Akka.Cluster at the first seed node, and lets restarted nodes join it again.
/// <para>
/// Two clusters never merge, so the first seed forms one only when every other seed reports that it is in none, or
/// refuses connections.
/// </para>
/// <para>
/// Akka admits or removes a node only when every unreachable member is down. So while a node waits, a member whose port
/// refuses connections is downed. A silent one is not, because a downed node cannot join again until it restarts.
/// </para>
/// </summary>
internal sealed class EntryActor : ReceiveActor, IWithTimers
{
    /// <summary>The actor's name under <c>/user</c>.</summary>
    public const string Name = "entry";

    /// <summary>A node is gone after this many refused connections in a row; a starting one listens soon.</summary>
    private const int RefusalsUntilGone = 3;

    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(500);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ImmutableArray<Address> _seeds;
    private readonly Dictionary<Address, int> _refusals = [];
    private ImmutableArray<Address> _joinedSeeds = [];
    private bool _wasMember;

    /// <param name="seeds">The configured seed nodes if this node may form the Akka cluster; otherwise empty.</param>
    public EntryActor(ImmutableArray<Address> seeds)
    {
        _seeds = seeds;
        Receive<Tick>(_ => OnTick());
        Receive<Probed>(OnProbed);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Keeps Akka from forming a cluster at the first seed just because the others are silent.</summary>
    public static Config Founder { get; } = ConfigurationFactory.ParseString("akka.cluster.seed-node-timeout = 3650d");

    public static Props Props(ImmutableArray<Address> seeds) => Akka.Actor.Props.Create(() => new EntryActor(seeds));

    /// <summary>
    /// Whether this node is the first of several seeds. It then passes the seeds to this actor instead of to Akka. A
    /// single seed forms its cluster immediately.
    /// </summary>
    public static bool Founds(Address self, ImmutableArray<Address> seeds) => seeds.Length > 1 && seeds[0].Equals(self);

    protected override void PreStart()
    {
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, s_interval);
        JoinSeeds();
    }

    private void OnTick()
    {
        if (_cluster.IsTerminated)
        {
            Timers.Cancel(Tick.Instance);
            return;
        }

        var state = _cluster.State;
        if (!_wasMember)
        {
            KeepFromQuarantine();
            _wasMember = !state.Members.IsEmpty;
        }

        var toProbe = state.Members.IsEmpty
            ? _seeds.Skip(1)
            : BlockingMembers(state).Select(static member => member.Address);
        var addresses = toProbe.ToList();
        foreach (var known in _refusals.Keys.Except(addresses).ToList())
        {
            _refusals.Remove(known);
        }

        foreach (var address in addresses)
        {
            PortProbe.Ask(address, Self);
        }
    }

    /// <summary>
    /// Unsubscribes Akka's remote watcher from cluster events, because it quarantines a downed member, which would cut
    /// off a live replica permanently. A node watches no remote actor, so nothing is lost. The call is repeated,
    /// because the watcher subscribes at an unknown moment during startup.
    /// </summary>
    private void KeepFromQuarantine()
    {
        if (((ExtendedActorSystem)Context.System).Provider is IRemoteActorRefProvider remote)
        {
            _cluster.Unsubscribe(remote.RemoteWatcher);
        }
    }

    private void OnProbed(Probed probed)
    {
        var isGone = probed.IsNodeGone(Context.System);
        _refusals[probed.Address] = isGone ? _refusals.GetValueOrDefault(probed.Address) + 1 : 0;
        var state = _cluster.State;
        if (state.Members.IsEmpty)
        {
            JoinSeeds();
        }
        else if (BlockingMembers(state).Any(member => member.Address.Equals(probed.Address)
            && (IsGone(member.Address) || member.Status == MemberStatus.Leaving)))
        {
            // A node that shuts down sends its last messages only once. If they are lost, it stays Leaving.
            _log.Info("Removing the stopped node {0} from Akka.Cluster.", probed.Address);
            _cluster.Down(probed.Address);
        }
    }

    /// <summary>Joins through the remaining seeds. Akka asks until one is in a cluster, or all are in none.</summary>
    private void JoinSeeds()
    {
        if (_seeds.IsEmpty)
        {
            return;
        }

        ImmutableArray<Address> remainingSeeds = [.. _seeds.Where((seed, index) => index == 0 || !IsGone(seed))];
        if (!remainingSeeds.SequenceEqual(_joinedSeeds))
        {
            _joinedSeeds = remainingSeeds;
            _cluster.JoinSeedNodes(remainingSeeds);
        }
    }

    /// <summary>The members that block a join or a leave. The list is empty except at Akka's cluster leader.</summary>
    private IEnumerable<Member> BlockingMembers(ClusterEvent.CurrentClusterState state) =>
        _cluster.SelfAddress.Equals(state.Leader) && state.Members.Any(static one => one.Status != MemberStatus.Up)
            ? state.Unreachable.Where(static member => member.Status is not (MemberStatus.Down or MemberStatus.Exiting))
            : [];

    private bool IsGone(Address address) => _refusals.GetValueOrDefault(address) >= RefusalsUntilGone;

    private sealed record Tick : INoSerializationVerificationNeeded
    {
        public static readonly Tick Instance = new();
    }
}

using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Membership;

/// <summary>
/// Sees to it that there is one Akka.Cluster and that whoever returns gets in, at <c>/user/entry</c> of a node.
/// <para>
/// Merging two clusters restarts actor systems, so the first seed forms one only when every other seed reports that it
/// is in none, or refuses connections. If a seed stays silent or the first one is lost, the node's
/// <c>FormationActor</c> lets a majority of the voters form it.
/// </para>
/// <para>
/// A node that restarts is let in when its former self has been removed, for which all members must be there or be down.
/// So members are downed when somebody waits for them: at once where the machine refuses connections, and
/// after a while, by a majority, where it is silent. That ends no replica and takes no vote: one that was alive goes on
/// serving, and joins anew when it hears of it.
/// </para>
/// <para>
/// A member that stopped before its leave completed is downed too, even if no node is waiting.
/// </para>
/// </summary>
/// <remarks>
/// A node that shuts down gracefully waits only 2 s for all members to see that it is leaving. If its last messages are
/// lost, it stays in that state until the others find it unreachable and down it. They postpone this while another
/// member is unreachable, because Akka.Cluster could not remove it then.
/// </remarks>
public sealed class EntryActor : ReceiveActor, IWithTimers
{
    /// <summary>Its name under <c>/user</c>.</summary>
    public const string Name = "entry";

    /// <summary>So many refusals in a row: a process that is just starting listens soon.</summary>
    private const int Refusals = 3;

    /// <summary>So many looks at a silent member that somebody waits for; it has been unreachable for longer.</summary>
    private const int Silences = 10;

    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(500);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ImmutableArray<Address> _seeds;
    private readonly Dictionary<Address, int> _refusals = [];
    private readonly Dictionary<Address, int> _silences = [];

    /// <summary>The probed addresses that accepted the last connection.</summary>
    private readonly HashSet<Address> _open = [];
    private ImmutableArray<Address> _asked = [];
    private string _waiting = "";
    private bool _wasMember;

    /// <param name="seeds">Of the configuration, if this node is to found the cluster where there is none; else empty.</param>
    public EntryActor(ImmutableArray<Address> seeds)
    {
        _seeds = seeds;
        Receive<Tick>(_ => OnTick());
        Receive<Probed>(OnProbed);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>For the node that may found the cluster: Akka would do so after this time, whoever may be in one.</summary>
    public static Config Founder { get; } = ConfigurationFactory.ParseString("akka.cluster.seed-node-timeout = 3650d");

    public static Props Props(ImmutableArray<Address> seeds) => Akka.Actor.Props.Create(() => new EntryActor(seeds));

    /// <summary>Whether the node at that address founds the cluster, and so is given no seeds but starts this actor with them. One that is alone founds at once.</summary>
    public static bool Founds(Address self, ImmutableArray<Address> seeds) => seeds.Length > 1 && seeds[0].Equals(self);

    protected override void PreStart()
    {
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, s_interval);
        Look();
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

        CompleteLeaves(state);
        var asked = state.Members.IsEmpty ? _seeds.Skip(1) : InTheWay(state).Select(static member => member.Address);
        var addresses = asked.ToList();
        foreach (var known in _refusals.Keys.Except(addresses).ToList())
        {
            _refusals.Remove(known);
            _silences.Remove(known);
            _open.Remove(known);
        }

        if (addresses.Count == 0)
        {
            _waiting = "";
        }

        foreach (var address in addresses)
        {
            PortProbe.Ask(address, Self);
        }
    }

    /// <summary>
    /// Akka's watcher of remote actors quarantines whoever was downed, and a replica that is alive would never be heard again.
    /// A node watches no remote actor, so it need not hear of members. It subscribes as the system starts, at no known moment.
    /// </summary>
    private void KeepFromQuarantine()
    {
        if (((ExtendedActorSystem)Context.System).Provider is IRemoteActorRefProvider remote)
        {
            _cluster.Unsubscribe(remote.RemoteWatcher);
        }
    }

    /// <summary>
    /// A node that shuts down sends its last messages only once. If they are lost, it can stay Leaving forever, and no
    /// other member can become Up or leave. Downing it does not help while a member that has not asked to leave is
    /// unreachable, and would get that member downed too (see <see cref="InTheWay"/>).
    /// </summary>
    private void CompleteLeaves(ClusterEvent.CurrentClusterState state)
    {
        if (!_cluster.SelfAddress.Equals(state.Leader) || state.Unreachable.Any(
            static member => member.Status is MemberStatus.Joining or MemberStatus.WeaklyUp or MemberStatus.Up))
        {
            return;
        }

        foreach (var member in state.Unreachable.Where(static member => member.Status == MemberStatus.Leaving))
        {
            _log.Info("Removing the node {0} from Akka.Cluster, because it stopped while leaving.", member.Address);
            _cluster.Down(member.Address);
        }
    }

    private void OnProbed(Probed probed)
    {
        // A process of another cluster at the address proves as much as a refused connection does.
        var isGone = probed.Port == PortState.Refused
            || ClusterIds.Find(Context.System)?.IsForeign(probed.Address) == true;
        var isOpen = probed.Port == PortState.Open;
        _ = isOpen ? _open.Add(probed.Address) : _open.Remove(probed.Address);
        var state = _cluster.State;

        // A healthy member can be unreachable only because a lost one has said so. The lost ones are downed first,
        // because the healthy one would have to restart its actor system.
        var mayBeHealthy = isOpen && InTheWay(state).Any(other => !_open.Contains(other.Address));
        _refusals[probed.Address] = isGone ? _refusals.GetValueOrDefault(probed.Address) + 1 : 0;
        _silences[probed.Address] = isGone || mayBeHealthy ? 0 : _silences.GetValueOrDefault(probed.Address) + 1;
        if (state.Members.IsEmpty)
        {
            Look();
        }
        else if (InTheWay(state).FirstOrDefault(member => member.Address.Equals(probed.Address)) is { } member)
        {
            Down(member, state);
        }
    }

    /// <summary>Akka asks the seeds it is given until one is in a cluster, or all of them are in none.</summary>
    private void Look()
    {
        if (_seeds.IsEmpty)
        {
            return;
        }

        ImmutableArray<Address> there = [.. _seeds.Where((seed, index) => index == 0 || !IsGone(seed))];
        if (!there.SequenceEqual(_asked))
        {
            _asked = there;
            _cluster.JoinSeedNodes(there);
        }
    }

    /// <summary>Those who keep the former self of a returning node from being removed. Only the leader of the cluster has any, so that one acts.</summary>
    private IEnumerable<Member> InTheWay(ClusterEvent.CurrentClusterState state) =>
        _cluster.SelfAddress.Equals(state.Leader) && state.Members.Any(static member => member.Status == MemberStatus.Down)
            ? state.Unreachable.Where(static member => member.Status is not (MemberStatus.Down or MemberStatus.Exiting))
            : [];

    private void Down(Member member, ClusterEvent.CurrentClusterState state)
    {
        if (IsGone(member.Address))
        {
            _log.Info(
                "Removing the stopped node {0} from Akka.Cluster so that pending nodes can join.", member.Address);
            _cluster.Down(member.Address);
        }
        else if (_silences[member.Address] < Silences)
        {
            // It may be busy, or starting.
        }
        else if (MayDownSilent(state))
        {
            _log.Warning(
                "Removing the unreachable node {0} from Akka.Cluster so that pending nodes can join. "
                + "It remains a voter.", member.Address);
            _silences[member.Address] = 0;
            _cluster.Down(member.Address);
        }
        else if (_waiting.Length == 0)
        {
            _waiting = member.Address.ToString();
            _log.Warning(
                "A restarted node cannot join Akka.Cluster yet, because {0} is unreachable and may still be running. "
                + "The replica of the restarted node serves requests meanwhile.", _waiting);
        }
    }

    /// <summary>
    /// Those that wait to get in count for this side. A node of 0.1.0, which does not say where it serves REST, would never
    /// hear a removed one again, nor join anew itself.
    /// </summary>
    private bool MayDownSilent(ClusterEvent.CurrentClusterState state) =>
        2 * InTheWay(state).Count() < state.Members.Count
        && state.Members.All(static member => member.Status == MemberStatus.Down || NodeRoles.FindRest(member) is not null);

    private bool IsGone(Address address) => _refusals.GetValueOrDefault(address) >= Refusals;

    private sealed record Tick : INoSerializationVerificationNeeded
    {
        public static readonly Tick Instance = new();
    }
}

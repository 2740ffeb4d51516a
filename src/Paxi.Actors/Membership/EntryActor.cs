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
public sealed class EntryActor : ReceiveActor, IWithTimers
{
    /// <summary>Its name under <c>/user</c>.</summary>
    public const string Name = "entry";

    /// <summary>So many refusals in a row: a process that is just starting listens soon.</summary>
    private const int Refusals = 3;

    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(500);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ImmutableArray<Address> _seeds;
    private readonly Dictionary<Address, int> _refusals = [];
    private ImmutableArray<Address> _asked = [];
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

        var asked = state.Members.IsEmpty ? _seeds.Skip(1) : InTheWay(state).Select(static member => member.Address);
        var addresses = asked.ToList();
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

    private void OnProbed(Probed probed)
    {
        // A process of another cluster at the address proves as much as a refused connection does.
        var isGone = probed.IsRefused
            || ClusterIds.Find(Context.System)?.IsForeign(probed.Address) == true;
        _refusals[probed.Address] = isGone ? _refusals.GetValueOrDefault(probed.Address) + 1 : 0;
        var state = _cluster.State;
        if (state.Members.IsEmpty)
        {
            Look();
        }
        else if (InTheWay(state).Any(member => member.Address.Equals(probed.Address)
            && (IsGone(member.Address) || member.Status == MemberStatus.Leaving)))
        {
            // A node that shuts down sends its last messages only once. If they are lost, it stays Leaving.
            _log.Info("Removing the stopped node {0} from Akka.Cluster.", probed.Address);
            _cluster.Down(probed.Address);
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

    /// <summary>The members that keep a node from joining or leaving. Only the cluster's leader has any.</summary>
    private IEnumerable<Member> InTheWay(ClusterEvent.CurrentClusterState state) =>
        _cluster.SelfAddress.Equals(state.Leader) && state.Members.Any(static one => one.Status != MemberStatus.Up)
            ? state.Unreachable.Where(static member => member.Status is not (MemberStatus.Down or MemberStatus.Exiting))
            : [];

    private bool IsGone(Address address) => _refusals.GetValueOrDefault(address) >= Refusals;

    private sealed record Tick : INoSerializationVerificationNeeded
    {
        public static readonly Tick Instance = new();
    }
}

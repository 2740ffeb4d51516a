using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Membership;

/// <summary>The Akka.Cluster roles with which a node advertises its replica ID and its endpoints.</summary>
public static class NodeRoles
{
    /// <summary>The role that every replica has.</summary>
    public const string Replica = "replica";
    private const string ZonePrefix = "zone-";
    private const string IdPrefix = "id-";
    private const string RestPrefix = "rest-";
    private const string EtcdPrefix = "etcd-";

    /// <summary>The roles of a replica: <c>replica</c>, <c>zone-1</c>, <c>id-1.1</c>.</summary>
    public static IReadOnlyList<string> Of(ReplicaId id) => [Replica, $"{ZonePrefix}{id.Zone}", $"{IdPrefix}{id}"];

    /// <summary>The role with the REST address, if any. It is escaped: Akka.Hosting does not quote roles.</summary>
    public static string OfRest(Uri? rest) => RestPrefix + Uri.EscapeDataString(rest?.GetLeftPart(UriPartial.Authority) ?? "");

    /// <summary>The role with the address of the etcd API, or an empty list if the address is null.</summary>
    public static IReadOnlyList<string> OfEtcd(Uri? etcd) =>
        etcd is null ? [] : [EtcdPrefix + Uri.EscapeDataString(etcd.GetLeftPart(UriPartial.Authority))];

    internal static string? FindRest(Member member) => FindEndpoint(member, RestPrefix);

    internal static string? FindEtcd(Member member) => FindEndpoint(member, EtcdPrefix);

    private static string? FindEndpoint(Member member, string prefix) =>
        member.Roles.FirstOrDefault(role => role.StartsWith(prefix, StringComparison.Ordinal)) is { } found
            ? Uri.UnescapeDataString(found[prefix.Length..])
            : null;

    /// <summary>The replica ID in a member's roles; null if it has none, or its roles are inconsistent.</summary>
    public static ReplicaId? Find(Member member)
    {
        foreach (var role in member.Roles)
        {
            if (role.StartsWith(IdPrefix, StringComparison.Ordinal) && ReplicaId.TryParse(role[IdPrefix.Length..], out var id))
            {
                return member.HasRole($"{ZonePrefix}{id.Zone}") ? id : null;
            }
        }

        return null;
    }
}

/// <summary>
/// Follows Akka.Cluster, at <c>/user/membership</c>, and suggests the addresses of its members to the replica. It
/// decides neither who votes (<see cref="EpochsActor"/>) nor where a voter's messages go.
/// After each change it publishes a <see cref="MembershipView"/> on the event stream.
/// </summary>
internal sealed class MembershipActor : ReceiveActor
{
    /// <summary>The actor's name under <c>/user</c>.</summary>
    public const string Name = "membership";

    /// <summary>The members, with the most recently updated one last. Several may have the same ID.</summary>
    private readonly List<MemberView> _members = [];

    /// <summary>Members that are replicas of another Paxi cluster. They are not among the other members.</summary>
    private readonly List<MemberView> _foreign = [];
    private readonly AkkaTransport _transport;
    private readonly IActorRef _links;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Cluster _cluster = Cluster.Get(Context.System);

    /// <param name="links">
    /// The actor that is notified of each replica. In a process without a replica, pass <c>Nobody</c>; the transport
    /// then uses the addresses of the reachable members.
    /// </param>
    public MembershipActor(AkkaTransport transport, IActorRef links)
    {
        (_transport, _links) = (transport, links);
        Receive<ClusterEvent.MemberJoined>(joined => AddOrUpdate(joined.Member));
        Receive<ClusterEvent.MemberUp>(up => AddOrUpdate(up.Member));
        Receive<ClusterEvent.ReachableMember>(reachable => SetReachable(reachable.Member, true));
        Receive<ClusterEvent.UnreachableMember>(unreachable => SetReachable(unreachable.Member, false));
        Receive<ClusterEvent.MemberRemoved>(removed => Remove(removed.Member));
        Receive<ClusterEvent.IMemberEvent>(other => AddOrUpdate(other.Member));
        Receive<ForeignPeer>(_ => DropForeign());
        Receive<PeerMoved>(_ => Context.System.EventStream.Publish(View()));
        Receive<MembershipQuery>(_ => Sender.Tell(View()));
    }

    public static Props Props(AkkaTransport transport, IActorRef? links = null) =>
        Akka.Actor.Props.Create(() => new MembershipActor(transport, links ?? ActorRefs.Nobody));

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(ForeignPeer));
        Context.System.EventStream.Subscribe(Self, typeof(PeerMoved));
        _cluster.Subscribe(
            Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents,
            typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));
    }

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    private void AddOrUpdate(Member member)
    {
        if (NodeRoles.Find(member) is not { } id
            || _foreign.Exists(known => known.Address.Equals(member.UniqueAddress)))
        {
            return;
        }

        var isReachable = _members.Find(known => known.Address.Equals(member.UniqueAddress))?.Reachable ?? true;

        // A restarted node joins under the same address before its old incarnation is removed: the newer one counts.
        _members.RemoveAll(known => known.Id == id && known.Address.Address.Equals(member.Address));
        _members.Add(new MemberView(id, member.UniqueAddress, member.Status.ToString(), isReachable)
        {
            Rest = NodeRoles.FindRest(member),
            Etcd = NodeRoles.FindEtcd(member),
        });
        DropForeign();
        PublishChange(id);
        _links.Tell(new PeerSeen(id));
    }

    /// <summary>A node without a cluster ID is let into any Akka.Cluster, and can turn out to be foreign.</summary>
    private void DropForeign()
    {
        if (ClusterIds.Find(Context.System) is not { } ids)
        {
            return;
        }

        foreach (var member in _members.FindAll(known => ids.IsForeign(known.Address.Address, known.Address.Uid)))
        {
            _members.Remove(member);
            _foreign.Add(member);
            PublishChange(member.Id);
        }
    }

    private void SetReachable(Member member, bool reachable)
    {
        if (IndexOf(member) is >= 0 and var index)
        {
            var view = _members[index] = _members[index] with { Reachable = reachable };
            _log.Info("replica {0} is {1}", view.Id, reachable ? "reachable again" : "unreachable; it stays a voter");
            PublishChange(view.Id);
        }
    }

    private void Remove(Member member)
    {
        _foreign.RemoveAll(known => known.Address.Equals(member.UniqueAddress));
        if (IndexOf(member) is >= 0 and var index)
        {
            var id = _members[index].Id;
            _members.RemoveAt(index);
            PublishChange(id);
        }
    }

    private void PublishChange(ReplicaId id)
    {
        var reachable = _members.Where(member => member.Id == id && member.Reachable)
            .Select(static member => member.Address.Address).ToArray();
        Array.ForEach(reachable, address => _links.Tell(new AddressSuggested(id, address)));
        if (_links.IsNobody() && reachable is [.., var newest] && !reachable.Contains(_transport.Find(id)))
        {
            _transport.Move(id, newest);
        }

        Context.System.EventStream.Publish(View());
    }

    /// <summary>A member at another address than the replica's is another process, such as a replaced one.</summary>
    private MemberView? Current(ReplicaId id) =>
        _members.FindLast(member => member.Id == id && _transport.Find(id)?.Equals(member.Address.Address) != false);

    private MembershipView View() =>
        new([.. _members.Select(static member => member.Id).Distinct().Order().Select(Current).OfType<MemberView>()])
        {
            Foreign = [.. _foreign],
        };

    /// <summary>The index of exactly this incarnation of the member; -1 if it is unknown.</summary>
    private int IndexOf(Member member) => _members.FindIndex(known => known.Address.Equals(member.UniqueAddress));
}

/// <summary>Requests the members of the Akka cluster. The answer is a <see cref="MembershipView"/>.</summary>
internal sealed record MembershipQuery : INoSerializationVerificationNeeded
{
    public static readonly MembershipQuery Instance = new();
}

/// <summary>The members of the Akka cluster, as this node sees them.</summary>
/// <param name="Members">The members, sorted by replica ID.</param>
internal sealed record MembershipView(IReadOnlyList<MemberView> Members) : INoSerializationVerificationNeeded
{
    /// <summary>Nodes in this Akka.Cluster that have another cluster ID. Do not use their addresses.</summary>
    public IReadOnlyList<MemberView> Foreign { get; init; } = [];
}

/// <summary>One incarnation of a replica's process.</summary>
/// <param name="Address">The address of its actor system, with the UID of the incarnation.</param>
/// <param name="Status">Its status in Akka.Cluster, such as Joining, Up or Leaving.</param>
internal sealed record MemberView(ReplicaId Id, UniqueAddress Address, string Status, bool Reachable)
{
    /// <summary>The advertised REST address, not validated; empty if it has none, and null if unreported.</summary>
    public string? Rest { get; init; }

    /// <summary>The advertised address of the etcd API, not validated; null if it has none.</summary>
    public string? Etcd { get; init; }
}

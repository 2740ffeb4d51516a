using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;

namespace Paxi.Actors.Membership;

/// <summary>Looks for nodes that may know where a silent voter is. It must not block.</summary>
/// <param name="known">The addresses that are asked anyway.</param>
/// <param name="found">Takes each other address, later and on any thread.</param>
internal delegate void NodeSearch(IReadOnlyList<Address> known, Action<Address> found);

/// <summary>
/// Keeps a node's <see cref="AddressBook"/> up to date, and serves it over Akka.Remote. While a voter is silent, it
/// reads the books of the other nodes in turn, and suggests their addresses to the links.
/// </summary>
internal sealed class AddressBookActor : ReceiveActor
{
    /// <summary>The actor's name under <c>/user</c>, or under <c>/user/paxi</c> in an application.</summary>
    public const string Name = ClusterInfo.ActorName;

    /// <summary>The request that is answered with the JSON of a <see cref="ClusterInfo"/>.</summary>
    public const string Question = ClusterInfo.Question;

    private readonly AddressBook _book;
    private readonly Action<ClusterInfo> _save;
    private readonly ImmutableArray<Address> _contacts;
    private readonly ulong _clusterId;
    private readonly NodeSearch? _search;
    private readonly IdClaims _idClaims;

    /// <summary>The addresses that replicas have reported for themselves, and that the links do not use yet.</summary>
    private readonly SortedDictionary<ReplicaId, ReplicaAddress> _selfReported = [];

    /// <summary>The replicas that have asked since the last search. No seed node may lead to their addresses.</summary>
    private Address[] _askers = [];
    private IActorRef _links = ActorRefs.Nobody;
    private uint _nextNode;

    /// <param name="save">Called with the configuration whenever it may have changed.</param>
    /// <param name="contacts">The nodes through which this one joins.</param>
    /// <param name="cluster">The cluster ID that the node has before its roles start; 0 for none.</param>
    /// <param name="administer">Gets each request of <c>AdminWire</c> with its sender.</param>
    /// <param name="hasRest">If so, only backups, restores and changes are served here. REST has the rest.</param>
    public AddressBookActor(
        AddressBook book, Action<ClusterInfo> save, ImmutableArray<Address> contacts, ulong cluster,
        Action<byte[], IActorRef>? administer, bool hasRest, NodeSearch? search)
    {
        _search = search;
        var clock = Context.System.Clock();
        _idClaims = book.IdClaims ??= new IdClaims(() => clock.MonotonicClock);
        (_book, _save, _contacts, _clusterId) = (book, save, contacts, cluster);
        Receive<string>(static text => text == Question, _ =>
        {
            Sender.Tell(WithCapabilities(book.Describe()).ToJson());
            OnAsked();
        });
        Receive<byte[]>(request =>
        {
            if (!hasRest || (request is [var code, ..] && IsServedBesideRest((AdminOperation)code)))
            {
                administer?.Invoke(request, Sender);
            }
        });
        Receive<Epoch>(epoch => ChangeAndSave(() => book.SetEpoch(epoch)));
        Receive<MembershipView>(view => ChangeAndSave(() => book.UpdateMembers(view)));
        Receive<PeerMoved>(moved =>
        {
            _selfReported.Remove(moved.Id);
            ChangeAndSave(() => book.Move(moved.Id, moved.Address));

            // The node need not be in Akka.Cluster, whose roles have its HTTP and etcd addresses.
            AskForBook(moved.Address);
        });
        Receive<PeersMissing>(OnPeersMissing);
        Receive<NodeFound>(static found => AskForBook(found.Address));
        Receive<string>(text =>
        {
            if (IdClaim.Parse(text) is { } claim)
            {
                OnIdClaim(claim);
            }
            else
            {
                OnBook(text);
            }
        });

        bool IsServedBesideRest(AdminOperation operation) =>
            AdminWire.IsRestricted(operation) || WithCapabilities(book.Current).Serves(operation);

        ClusterInfo WithCapabilities(ClusterInfo info) => info with
        {
            ServesAdmin = administer is not null && !hasRest,
            ServesBackups = hasRest,
            ServesRestores = hasRest,
            ServesChanges = hasRest,
        };
    }

    public static Props Props(
        AddressBook book, Action<ClusterInfo> save, ImmutableArray<Address> contacts, ulong cluster,
        Action<byte[], IActorRef>? administer = null, bool hasRest = false, NodeSearch? search = null) =>
        Akka.Actor.Props.Create(() => new AddressBookActor(book, save, contacts, cluster, administer, hasRest, search));

    /// <summary>Call this before the links start, so that the actor misses no event.</summary>
    public static void Subscribe(ActorSystem system, IActorRef actor) => Array.ForEach(
        [typeof(MembershipView), typeof(PeerMoved), typeof(PeersMissing)],
        type => system.EventStream.Subscribe(actor, type));

    private static void AskForBook(Address node)
    {
        // In an application's actor system, the top-level name may belong to the application.
        Context.ActorSelection($"{node}/user/{EmbeddedActors.Name}/{Name}").Tell(Question);
        if (node.System == PaxiSettings.SystemName)
        {
            Context.ActorSelection($"{node}/user/{Name}").Tell(Question);
        }
    }

    private void ChangeAndSave(Action change)
    {
        change();
        _save(_book.Current);
    }

    private void OnPeersMissing(PeersMissing missing)
    {
        _links = missing.Links;
        Suggest(_book.Initial);
        var (current, own) = (_book.Current, _book.Current.Find(_book.Current.From)!.Remote);
        var nodes = _contacts.Union(current.Replicas.Select(static one => one.Remote)).Except([own]).ToArray();
        if (nodes.Length > 0)
        {
            AskForBook(nodes[_nextNode++ % nodes.Length]);
        }

        Array.ForEach([.. _askers.Except(nodes)], AskForBook);
        _askers = [];
        var self = Self;
        _search?.Invoke([own, .. nodes], address => self.Tell(new NodeFound(address), ActorRefs.NoSender));
    }

    /// <summary>Introduces moving replicas to each other. Each waits for the other, so no book lists either.</summary>
    private void OnAsked()
    {
        if (Sender.Path.Name != Name || PeerLocator.AddressOf(Sender) is not { } asker)
        {
            return;
        }

        _askers = [.. _askers.Prepend(asker).Distinct().Take(ClusterInfo.MaxReplicas)];
        if (_selfReported.Count > 0)
        {
            var current = _book.Current;
            Sender.Tell((current with { Replicas = [current.Find(current.From)!, .. _selfReported.Values] }).ToJson());
        }
    }

    private void OnIdClaim(IdClaim claim)
    {
        // The sender's book may be outdated, and list another replica at this address.
        var self = _book.Current.From;
        if (claim.Id != self)
        {
            return;
        }

        var own = _book.Current.Find(self)!.Remote;
        var isOwnAddress = claim.Node.Port == own.Port
            && string.Equals(claim.Node.Host, own.Host, StringComparison.OrdinalIgnoreCase);
        if (!isOwnAddress && _idClaims.Note(claim.Node))
        {
            Context.GetLogger().Warning(
                "A node at {0} has tried to start as {1}, which is this replica. "
                + "Stop that node and disable its service, or give it another ID.", claim.Node, self);
        }
    }

    private void OnBook(string json)
    {
        if (ClusterInfo.Parse(json) is not { } info || !MayBeOfOwnCluster(info))
        {
            return;
        }

        var sender = info.Find(info.From)!;
        ChangeAndSave(() => _book.UpdateReplica(sender));
        Suggest(info.Replicas);
        _selfReported.Remove(sender.Id);
        if (sender.Id != _book.Current.From && _book.Current.Find(sender.Id)?.Remote.Equals(sender.Remote) == false
            && _selfReported.Count < ClusterInfo.MaxReplicas - 1)
        {
            _selfReported[sender.Id] = sender;
        }
    }

    private bool MayBeOfOwnCluster(ClusterInfo info)
    {
        // Deployment is the cluster ID, or 0 if the node has none yet.
        var cluster = _book.Current.Deployment != 0 ? _book.Current.Deployment : _clusterId;

        // The other initial voters may restart at new addresses before this one has an ID.
        return cluster == 0
            ? _book.Current.InitialVoters?.Contains(info.From) == true
            : info.Deployment == 0 || info.Deployment == cluster;
    }

    private void Suggest(IEnumerable<ReplicaAddress> replicas)
    {
        foreach (var replica in replicas)
        {
            _links.Tell(new AddressSuggested(replica.Id, replica.Remote));
        }
    }

    private sealed record NodeFound(Address Address) : INoSerializationVerificationNeeded;
}

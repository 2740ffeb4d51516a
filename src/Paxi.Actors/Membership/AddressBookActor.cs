using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Remoting.Discovery;
using Paxi.Remoting.Transport.ActorPaths;

namespace Paxi.Actors.Membership;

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
    private readonly Action<ClusterInfo> _keep;
    private readonly ImmutableArray<Address> _contacts;
    private readonly ulong _cluster;
    private IActorRef _links = ActorRefs.Nobody;
    private uint _turn;

    /// <param name="keep">Called with the configuration whenever it may have changed.</param>
    /// <param name="contacts">The nodes through which this one joins.</param>
    /// <param name="cluster">The cluster ID that the node has before its roles start; 0 for none.</param>
    /// <param name="administer">Gets each request of <c>AdminWire</c> with its sender; null in a server.</param>
    public AddressBookActor(
        AddressBook book, Action<ClusterInfo> keep, ImmutableArray<Address> contacts, ulong cluster,
        Action<byte[], IActorRef>? administer)
    {
        (_book, _keep, _contacts, _cluster) = (book, keep, contacts, cluster);
        Receive<string>(
            static text => text == Question,
            _ => Sender.Tell((book.Now with { ServesAdmin = administer is not null }).ToJson()));
        Receive<byte[]>(request => administer?.Invoke(request, Sender));
        Receive<Epoch>(epoch => Change(() => book.Begin(epoch)));
        Receive<MembershipView>(view => Change(() => book.See(view)));
        Receive<PeerMoved>(moved =>
        {
            Change(() => book.Move(moved.Id, moved.Address));

            // The node need not be in Akka.Cluster, whose roles have its HTTP and etcd addresses.
            AskForBook(moved.Address);
        });
        Receive<PeersMissing>(OnPeersMissing);
        Receive<string>(OnBook);
    }

    public static Props Props(
        AddressBook book, Action<ClusterInfo> keep, ImmutableArray<Address> contacts, ulong cluster,
        Action<byte[], IActorRef>? administer = null) =>
        Akka.Actor.Props.Create(() => new AddressBookActor(book, keep, contacts, cluster, administer));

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

    private void Change(Action change)
    {
        change();
        _keep(_book.Now);
    }

    private void OnPeersMissing(PeersMissing missing)
    {
        _links = missing.Links;
        Suggest(_book.Initial);
        var (now, own) = (_book.Now, _book.Now.Find(_book.Now.From)!.Remote);
        if (_contacts.Union(now.Replicas.Select(static one => one.Remote)).Except([own]).ToArray() is [_, ..] nodes)
        {
            AskForBook(nodes[_turn++ % nodes.Length]);
        }
    }

    private void OnBook(string json)
    {
        var cluster = _book.Now.Deployment != 0 ? _book.Now.Deployment : _cluster;
        if (cluster != 0 && ClusterInfo.Parse(json) is { } info && (info.Deployment == 0 || info.Deployment == cluster))
        {
            Change(() => _book.Describe(info.Find(info.From)!));
            Suggest(info.Replicas);
        }
    }

    private void Suggest(IEnumerable<ReplicaAddress> replicas)
    {
        foreach (var replica in replicas)
        {
            _links.Tell(new AddressSuggested(replica.Id, replica.Remote));
        }
    }
}

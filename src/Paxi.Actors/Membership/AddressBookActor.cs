using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Client.Members;
using Paxi.Remoting.Discovery;

namespace Paxi.Actors.Membership;

/// <summary>
/// Keeps a node's <see cref="AddressBook"/> up to date, and serves it over Akka.Remote. While a voter is silent, it
/// reads the books of the other nodes in turn, and suggests their addresses to the links.
/// </summary>
internal sealed class AddressBookActor : ReceiveActor
{
    /// <summary>Its name under <c>/user</c>, or under <c>/user/paxi</c> in an application.</summary>
    public const string Name = ClusterInfo.ActorName;

    /// <summary>Answered with the JSON of a <see cref="ClusterInfo"/>.</summary>
    public const string Question = ClusterInfo.Question;

    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(5);

    private readonly ActorSystem _system = Context.System;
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
            Read(moved.Address, attempts: 3);
        });
        Receive<PeersMissing>(OnPeersMissing);
        Receive<BookRead>(OnBookRead);
    }

    public static Props Props(
        AddressBook book, Action<ClusterInfo> keep, ImmutableArray<Address> contacts, ulong cluster,
        Action<byte[], IActorRef>? administer = null) =>
        Akka.Actor.Props.Create(() => new AddressBookActor(book, keep, contacts, cluster, administer));

    /// <summary>Call this before the links start, so that the actor misses no event.</summary>
    public static void Subscribe(ActorSystem system, IActorRef actor) => Array.ForEach(
        [typeof(MembershipView), typeof(PeerMoved), typeof(PeersMissing)],
        type => system.EventStream.Subscribe(actor, type));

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
            Read(nodes[_turn++ % nodes.Length], attempts: 1);
        }
    }

    private void OnBookRead(BookRead read)
    {
        var cluster = _book.Now.Deployment != 0 ? _book.Now.Deployment : _cluster;
        if (read.Info is not { } info)
        {
            Read(read.Node, read.AttemptsLeft);
        }
        else if (cluster != 0 && (info.Deployment == 0 || info.Deployment == cluster))
        {
            Change(() => _book.Describe(info.Find(info.From)!));
            Suggest(info.Replicas);
        }
    }

    private void Suggest(IEnumerable<Configuration.ReplicaAddress> replicas)
    {
        foreach (var replica in replicas)
        {
            _links.Tell(new AddressSuggested(replica.Id, replica.Remote));
        }
    }

    private void Read(Address node, int attempts)
    {
        if (attempts > 0)
        {
            ReadAsync().PipeTo(
                Self, success: info => new BookRead(node, info, 0),
                failure: _ => new BookRead(node, null, attempts - 1));
        }

        async Task<ClusterInfo?> ReadAsync() =>
            await RosterLookup.FindAsync(_system, node, s_askTimeout, default).ConfigureAwait(false) is { } roster
                ? await RosterLookup.DescribeAsync(roster, s_askTimeout, default).ConfigureAwait(false)
                : null;
    }

    private sealed record BookRead(Address Node, ClusterInfo? Info, int AttemptsLeft)
        : INoSerializationVerificationNeeded;
}

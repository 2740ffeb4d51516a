using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Clients;

/// <summary>The transport of a client whose replicas change. Only the client actor uses it.</summary>
internal sealed class MemberTransport : IClientTransport
{
    private static readonly TimeSpan MaxStartupDelay = TimeSpan.FromSeconds(1);

    private readonly ImmutableArray<Member> _configured;
    private readonly MemberOptions _options;

    /// <summary>With a connection string, it is empty until the contact points are resolved.</summary>
    private ImmutableArray<Member> _members = [];

    /// <summary>Null until a member has a delay.</summary>
    private EmulatedDistances? _distances;

    private MemberTransport(AkkaTransport remote, ImmutableArray<ReplicaId> replicas, MemberOptions options)
    {
        (Remote, _options) = (remote, options);
        _configured = [.. replicas.Select(id => new Member(id, remote.Find(id)!))];
    }

    public AkkaTransport Remote { get; }

    /// <summary>Null unless the client is in a replica's actor system.</summary>
    private VoterFeed? Voters { get; init; }

    /// <summary>The transport of a client that shares a replica's transport, and uses that replica's voters.</summary>
    public static IClientTransport Beside(AkkaTransport remote, ImmutableArray<ReplicaId> replicas, VoterFeed voters) =>
        new MemberTransport(remote, replicas, new MemberOptions()) { Voters = voters };

    /// <summary>
    /// Returns the transport itself if its actor system hosts a replica, or uses Akka's own transport, which cannot
    /// probe a learned address.
    /// </summary>
    public static IClientTransport Around(
        AkkaTransport remote, ImmutableArray<ReplicaId> replicas, MemberOptions options) =>
        remote.Pin is null ? remote : new MemberTransport(remote, replicas, options);

    /// <summary>Starts from the configured addresses, as a new or restarted client actor does.</summary>
    /// <param name="parent">The context of the client actor.</param>
    /// <param name="timeout">The default timeout of a command.</param>
    public void Start(IActorContext parent, TimeSpan timeout)
    {
        _distances = null;
        Use(_configured[0].HasId ? _configured : []);
        if (Voters is not null)
        {
            Voters.Subscribe(parent.Self);
            return;
        }

        var limit = timeout / 4 < MaxStartupDelay ? timeout / 4 : MaxStartupDelay;
        parent.ActorOf(Props.Create<MemberFinder>(_configured, _options, Remote.Pin, limit));
    }

    /// <summary>Switches to a new list.</summary>
    /// <param name="members">The new list.</param>
    /// <param name="parent">The context of the client actor.</param>
    /// <returns>For each replica of the previous list, its index in the new one, or -1.</returns>
    public int[] Replace(ImmutableArray<Member> members, IActorContext parent)
    {
        if (members.Any(static member => member.Delay > TimeSpan.Zero))
        {
            _distances ??= new EmulatedDistances(Remote, parent);
        }

        _distances?.Use(members);
        List<Address> addresses = [.. members.Select(static member => member.Address)];
        int[] positions = _members.IsEmpty
            ? [.. _configured.Select(static _ => -1)]
            : [.. _members.Select(member => addresses.IndexOf(member.Address))];
        Use(members);
        return positions;
    }

    /// <summary>Before the first list, requests are dropped. The sessions send them again when it arrives.</summary>
    public void Send(ReplicaId to, ClientRequests requests, IActorRef from) =>
        ((IClientTransport?)_distances ?? Remote).Send(to, requests, from);

    public override string ToString() => string.Join(
        ' ', _members.Select(static member => member.HasId ? $"{member.Id}={member.Address}" : $"{member.Address}"));

    private void Use(ImmutableArray<Member> members)
    {
        _members = members;
        if (Voters is not null)
        {
            // Only the replica's links choose the addresses of its peers.
            return;
        }

        Remote.Replicas.Except(members.Select(static member => member.Id)).ToList().ForEach(Remote.Remove);
        foreach (var (id, address) in members)
        {
            Remote.Move(id, address);
        }
    }
}

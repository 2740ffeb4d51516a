using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Discovery;

namespace Paxi.Actors.Clients;

/// <summary>Passes the voters in a replica's address book to the client in its actor system. Thread-safe.</summary>
internal sealed class VoterFeed
{
    private readonly Lock _gate = new();
    private ImmutableArray<Member> _members = [];
    private IActorRef _client = ActorRefs.Nobody;

    /// <summary>The client prefers its own replica, even one without a vote, and then the voters of its zone.</summary>
    public void Update(ClusterInfo book)
    {
        ImmutableArray<Member> members =
        [
            .. book.Replicas.Where(replica => replica.Id == book.From || book.HasVote(replica.Id))
                .OrderBy(replica => (replica.Id != book.From, replica.Id.Zone != book.From.Zone))
                .Select(static replica => new Member(replica.Id, replica.Remote)),
        ];
        lock (_gate)
        {
            if (!members.SequenceEqual(_members))
            {
                _members = members;
                Send();
            }
        }
    }

    public void Subscribe(IActorRef client)
    {
        lock (_gate)
        {
            _client = client;
            Send();
        }
    }

    private void Send()
    {
        if (!_members.IsEmpty)
        {
            _client.Tell(new MemberList(_members), ActorRefs.NoSender);
        }
    }
}

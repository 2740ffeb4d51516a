using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <summary>The services that all sessions of a <see cref="ClientActor"/> share.</summary>
/// <param name="actor">The context of the client actor.</param>
/// <param name="random">The source of session IDs.</param>
internal sealed class RequestSink(ClientConnections connections, IActorContext actor, Random random) : IRequestSink
{
    private readonly IActorRef _client = actor.Self;
    private readonly long[] _outcomeCounts = new long[3];

    /// <summary>Whether the client awaits the reply to its own request. It clears this when that arrives.</summary>
    public bool IsEnablingRevisions { get; set; }

    public string? ConnectionError => connections.Error;

    public bool IsClusterReplaced => connections.IsClusterReplaced;

    public DateTimeOffset WallTime => actor.System.Scheduler.Now;

    public void Send(ReplicaId to, ClientRequests requests) => connections.Send(to, requests);

    public ulong ChooseSession(ulong floor) => SessionIds.Choose(WallTime, random, floor);

    public void BeginRevisions()
    {
        if (!IsEnablingRevisions)
        {
            IsEnablingRevisions = true;
            _client.Tell(new BeginRevisions(), _client);
        }
    }

    public void Ended(Outcome outcome) => _outcomeCounts[(int)outcome]++;

    /// <summary>The number of commands that have ended with this outcome.</summary>
    public long CountOf(Outcome outcome) => _outcomeCounts[(int)outcome];
}

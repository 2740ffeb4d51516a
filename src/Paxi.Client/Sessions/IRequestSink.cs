using Paxi.Actors;
using Paxi.Actors.Clients;

namespace Paxi.Client.Sessions;

/// <summary>What a session needs from the client actor.</summary>
internal interface IRequestSink
{
    /// <summary>Why replicas may not be answering, as far as the transport knows.</summary>
    string? ConnectionError => null;

    /// <summary>Whether most of the client's addresses lead to another cluster than its own.</summary>
    bool IsClusterReplaced => false;

    void Send(ReplicaId to, ClientRequests requests);

    /// <summary>An id for a new session, at least <paramref name="floor"/>.</summary>
    /// <exception cref="InvalidOperationException">There is none; the message says why.</exception>
    ulong ChooseSession(ulong floor);

    /// <summary>
    /// Tries to enable revisions, and reports the reply to all sessions through
    /// <see cref="ClientSession.OnRevisionsReply"/>.
    /// </summary>
    void BeginRevisions()
    {
    }

    /// <summary>A command ended.</summary>
    void Ended(Outcome outcome);
}

namespace Paxi.Actors.Clients;

/// <summary>The services of the client actor that a session uses.</summary>
internal interface IRequestSink
{
    /// <summary>Why replicas may not be answering, as far as the transport knows.</summary>
    string? ConnectionError => null;

    /// <summary>Whether most of the client's addresses lead to another cluster than its own.</summary>
    bool IsClusterReplaced => false;

    /// <summary>The wall clock. Unlike the monotonic clock, it also runs while the machine is suspended.</summary>
    DateTimeOffset WallTime => default;

    void Send(ReplicaId to, ClientRequests requests);

    /// <summary>Chooses the ID of a new session, which is at least <paramref name="floor"/>.</summary>
    /// <exception cref="InvalidOperationException">No such ID is available. The message says why.</exception>
    ulong ChooseSession(ulong floor);

    /// <summary>
    /// Tries to enable revisions, and reports the reply to all sessions through
    /// <see cref="ClientSession.OnRevisionsReply"/>.
    /// </summary>
    void BeginRevisions()
    {
    }

    /// <summary>Counts a completed command for the client's status.</summary>
    void Ended(Outcome outcome);
}

namespace Paxi.Actors.Replicas;

/// <summary>Sends a leader's probes for a successor (see HandoverNote.cs), with the slot that it must reach.</summary>
internal sealed class ProbeSender(IHandoverHost host, ReplicaContext context, HandoverOptions options)
{
    /// <summary>In slots. A follower learns of decisions about one pipeline depth after the leader.</summary>
    private const int AllowedLag = 48;

    private readonly SentTimes _sent = new();
    private long _lastDecided;
    private TimeSpan? _lastSentAt;

    public void Send(HandoverStep step, IEnumerable<ReplicaId> voters, TimeSpan now)
    {
        // Under heavy load a healthy follower lags further, but has all that was decided at the previous probe.
        var slot = host.Decided - AllowedLag;
        slot = now - _lastSentAt <= options.ElectionTimeout ? Math.Min(slot, _lastDecided) : slot;
        (_lastDecided, _lastSentAt) = (host.Decided, now);
        var probe = new HandoverNote(context.Self, step, host.Leader, _sent.Add(now), Math.Max(slot, 0));
        foreach (var voter in voters)
        {
            context.Links.Send(voter, probe);
        }
    }

    /// <summary>Returns false if the note does not answer a recent probe.</summary>
    public bool TryFind(HandoverNote answer, out TimeSpan sentAt) => _sent.TryFind(answer.Probe, out sentAt);
}

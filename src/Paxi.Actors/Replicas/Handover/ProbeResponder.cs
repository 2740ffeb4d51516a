using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Answers a leader's probes for a successor (see HandoverNote.cs). The answer waits for the journal, the learner and a
/// quorum of voters, so that a replica is not selected if its disk hangs, its execution lags or it could not win an
/// election. Only the latest probe is kept.
/// </summary>
internal sealed class ProbeResponder(
    IHandoverHost host, ReplicaContext context, LogRoles roles, HandoverOptions options, IActorRef self)
{
    private readonly Dictionary<ReplicaId, TimeSpan> _pongAt = [];

    /// <summary>The voters whose ping waits for the journal.</summary>
    private readonly HashSet<ReplicaId> _pendingPings = [];
    private TimeSpan? _transferProbedAt;
    private HandoverNote? _probe;
    private bool _awaitsLearner;

    /// <summary>A probe that has passed the local checks, and waits for a quorum.</summary>
    private HandoverNote? _checkedProbe;

    public void OnProbe(HandoverNote probe, TimeSpan now)
    {
        if (probe.Step == HandoverStep.Probe)
        {
            // A transfer counts only the voters that answer during it. The leader repeats its probe every heartbeat.
            if (_transferProbedAt is not { } last || now - last > 2 * options.HeartbeatInterval)
            {
                _pongAt.Clear();
            }

            _transferProbedAt = now;
        }

        if (_probe is null)
        {
            context.Journal.Tell(new Persist([], probe), self);
        }

        _probe = probe;
        if (!context.Quorums.HasBothQuorums([context.Self, probe.From]))
        {
            foreach (var voter in context.Members.Where(voter => voter != context.Self && voter != probe.From))
            {
                context.Links.Send(voter, new HandoverNote(context.Self, HandoverStep.Ping, probe.Ballot));
            }
        }
    }

    /// <summary>The answer waits for the journal, as a promise would.</summary>
    public void OnPing(HandoverNote ping)
    {
        if (_pendingPings.Add(ping.From))
        {
            context.Journal.Tell(new Persist([], ping), self);
        }
    }

    public void OnPong(ReplicaId voter, TimeSpan now)
    {
        _pongAt[voter] = now;
        AnswerIfReady(now);
    }

    /// <returns>False if the message is not a reply that this class waits for.</returns>
    public bool Handle(object message, TimeSpan now)
    {
        switch (message)
        {
            case Persisted { Token: HandoverNote { Step: HandoverStep.Ping } ping }:
                _pendingPings.Remove(ping.From);
                context.Links.Send(ping.From, ping with { From = context.Self, Step = HandoverStep.Pong });
                return true;
            case Persisted { Token: HandoverNote }:
                _awaitsLearner = true;
                context.Role(roles.Learner).Tell(LearnerQuery.Instance, self);
                return true;
            case LearnedTo learned when _awaitsLearner && _probe is { } probe:
                (_probe, _awaitsLearner) = (null, false);
                _checkedProbe = learned.Slot >= probe.Slot ? probe : null;
                AnswerIfReady(now);
                return true;
            default:
                return false;
        }
    }

    private void AnswerIfReady(TimeSpan now)
    {
        var reachable = _pongAt.Where(pong => now - pong.Value <= options.ElectionTimeout)
            .Select(static pong => pong.Key);
        if (_checkedProbe is { } probe && host.CanTakeOver && host.Leader == probe.Ballot
            && context.Quorums.HasBothQuorums([context.Self, probe.From, .. reachable]))
        {
            _checkedProbe = null;
            context.Links.Send(probe.From, probe with { From = context.Self, Step = HandoverStep.Ready });
        }
    }
}

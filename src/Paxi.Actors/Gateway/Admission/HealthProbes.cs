using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Answers <see cref="ClientProbes.Health"/> at a replica with a custom state machine, which must not see that read.
/// A probe succeeds when a phase-2 quorum, with the leader if there is one, has been heard since it arrived. Otherwise
/// it gets no answer, so the client tries other replicas until its timeout.
/// </summary>
internal sealed class HealthProbes(
    ReplicaContext context, IProtocol protocol, MachineMonitor monitor, RequestRouter router)
{
    private const int MaxWaiting = 4096;

    private readonly BoundedQueue<Probe> _waiting = new(maxBytes: 16 << 20, MaxWaiting, RollCall.Duration);

    /// <summary>The result of a get whose key is absent.</summary>
    private static ReadOnlySpan<byte> Absent => [0];

    public void Start(IncomingBatch batch, long sequence)
    {
        if (_waiting.Fits(batch.Payload.Length, commands: 1))
        {
            _waiting.Add(new Probe(batch, sequence, monitor.Now), batch.Payload.Length, commands: 1, monitor.Now);
        }

        monitor.Role.Tell(RollCall.Instance, ActorRefs.NoSender);
        AnswerReady();
    }

    public void AnswerReady()
    {
        while (_waiting.HasExpired(monitor.Now))
        {
            _waiting.Take();
        }

        while (_waiting.Count > 0 && HasQuorumSince(_waiting.Peek().ArrivedAt))
        {
            var (batch, sequence, _) = _waiting.Take();
            var results = new ResultBlocks(1);
            results.Begin(batch.Session);
            results.Add(sequence, CommandStatus.Done, Absent);
            router.AnswerCommands(batch, results.ToBlocks()[0]);
        }
    }

    private bool HasQuorumSince(TimeSpan time)
    {
        HashSet<ReplicaId> heard =
            [.. context.Members.Where(voter => voter == context.Self || monitor.WasHeardSince(voter, time))];
        if (!context.Quorums.IsPhase2Quorum(context.Quorums.SetOf(heard)))
        {
            return false;
        }

        // A replica without a vote never learns who leads.
        var needsLeader = !protocol.ProposesAnywhere && context.Members.Contains(context.Self);
        return !needsLeader || (router.Leader is { } leader && heard.Contains(leader));
    }

    private sealed record Probe(IncomingBatch Batch, long Sequence, TimeSpan ArrivedAt);
}

using Akka.Actor;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// What an owner knows about an unfinished transaction that blocks the object: a tie in the last slot, or a part in
/// doubt in the next one. <see cref="TransactionLock"/> lists the transitions.
/// </summary>
internal abstract class TieState
{
    public sealed class Unknown : TieState
    {
        public static readonly Unknown Instance = new();
    }

    public sealed class Free : TieState
    {
        public static readonly Free Instance = new();
    }

    public sealed class TiedTo(Share share) : TieState
    {
        public Share Share => share;
    }

    public sealed class InDoubt(Proposal vote) : TieState
    {
        public Proposal Vote => vote;
    }
}

/// <summary>Asks the local learner, with each heartbeat, whether a decided slot ties the object.</summary>
internal sealed class TieInquiry : TieState
{
    private readonly IOwnerHost _host;
    private readonly TimeSpan _since;

    private TieInquiry(IOwnerHost host, long slot) => (_host, Slot, _since) = (host, slot, host.Now);

    public long Slot { get; }

    /// <summary>Whether the learner has taken too long to fetch the state that it lacks.</summary>
    public bool IsOverdue => _host.Now - _since > _host.Timeout;

    public static TieInquiry Begin(IOwnerHost host, long slot)
    {
        var inquiry = new TieInquiry(host, slot);
        host.Timers.StartPeriodicTimer(RepeatDue.Instance, RepeatDue.Instance, host.Start.Options.HeartbeatInterval);
        inquiry.Ask();
        return inquiry;
    }

    public void Ask() => _host.TellRole(WPaxosRoles.Learner, new ExecutionQuery(_host.Start.Object, Slot));

    public void End() => _host.Timers.Cancel(RepeatDue.Instance);

    public sealed record RepeatDue : INoSerializationVerificationNeeded
    {
        public static readonly RepeatDue Instance = new();
    }
}

using Akka.Actor;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Asks the local learner, with each heartbeat, to report when it has executed a decided slot. The learner may first
/// have to fetch the object's state. An owner has at most one inquiry at a time.
/// </summary>
internal sealed class ExecutionInquiry
{
    private readonly IOwnerHost _owner;
    private readonly TimeSpan _since;

    private ExecutionInquiry(IOwnerHost owner, long slot)
    {
        _owner = owner;
        _since = owner.Now;
        Slot = slot;
    }

    public long Slot { get; }

    public static ExecutionInquiry Begin(IOwnerHost owner, long slot)
    {
        var inquiry = new ExecutionInquiry(owner, slot);
        owner.Timers.StartPeriodicTimer(RepeatDue.Instance, RepeatDue.Instance, owner.Start.Options.HeartbeatInterval);
        inquiry.Ask();
        return inquiry;
    }

    /// <summary>Asks again, or gives the object up if the learner has taken too long.</summary>
    public void Repeat()
    {
        if (_owner.Now - _since > _owner.Timeout)
        {
            _owner.DropRequestsAndResign();
        }
        else
        {
            Ask();
        }
    }

    public void End() => _owner.Timers.Cancel(RepeatDue.Instance);

    private void Ask() => _owner.TellRole(WPaxosRoles.Learner, new ExecutionQuery(_owner.Start.Object, Slot));

    public sealed record RepeatDue : INoSerializationVerificationNeeded
    {
        public static readonly RepeatDue Instance = new();
    }
}

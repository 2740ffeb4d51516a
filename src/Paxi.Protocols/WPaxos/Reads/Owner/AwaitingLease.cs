using Akka.Actor;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The state in which phase 1 is won, but the previous owner may still read under its lease (rule 4 in
/// LeaseMessages.cs). Not even the reported votes are proposed again, because a later owner would conclude from a vote
/// in this ballot that the wait was over.
/// </summary>
/// <param name="covered">The last slot that is not proposed again.</param>
/// <param name="learned">The learner's last executed slot, which is at least that slot.</param>
internal sealed class AwaitingLease(
    IOwnerHost host, ObjectPhase1 promises, PreviousLease lease, long covered, ExecutionKnown learned)
    : OwnerState.Elected(promises, lease)
{
    public long Covered => covered;

    public ExecutionKnown Learned => learned;

    public bool IsOver => Lease.FindHolder(learned.Ballot) is null;

    /// <summary>
    /// Asks the previous owner for a promise without votes, and schedules the next check. Phase 1 has not asked that
    /// replica if it does not vote for the object.
    /// </summary>
    public void AskHolder()
    {
        var (replica, options) = (host.Start.Context, host.Start.Options);
        if (Lease.FindHolder(learned.Ballot) is { } holder && replica.Quorums.IndexOf(holder) is >= 0 and var member)
        {
            var prepare = new Prepare(replica.Self, host.Start.Object, Promises.Ballot, Promises.Last + 1);
            host.TellRouter(new Solicit(prepare, VoteSet.Empty.With(member), IsFirst: false));
        }

        var pause = Math.Clamp(Lease.Remaining.Ticks, TimeSpan.TicksPerMillisecond, options.RetransmitInterval.Ticks);
        host.Timers.StartSingleTimer(CheckDue.Instance, CheckDue.Instance, TimeSpan.FromTicks(pause));
    }

    public sealed record CheckDue : INoSerializationVerificationNeeded
    {
        public static readonly CheckDue Instance = new();
    }
}

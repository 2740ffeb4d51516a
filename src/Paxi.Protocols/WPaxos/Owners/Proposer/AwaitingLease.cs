using Akka.Actor;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos.Owners;

/// <summary>
/// Phase 2 could begin, but the previous owner may still read under its lease. Not even the reported votes are proposed
/// again, because the next thief would conclude from them that this one has waited.
/// </summary>
/// <param name="covered">The last slot that is not proposed again.</param>
/// <param name="learned">What the learner has executed, which includes that slot.</param>
internal sealed class AwaitingLease(
    IOwnerHost host, ObjectPhase1 promises, PreviousLease lease, long covered, TieKnown learned)
    : OwnerState.Elected(promises, lease)
{
    public long Covered => covered;

    public TieKnown Learned => learned;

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

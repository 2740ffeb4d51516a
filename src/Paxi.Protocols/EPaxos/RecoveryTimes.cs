using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Decides when to recover an instance (see EPaxosMessages.cs). An early recovery would turn a live coordinator's batch
/// into a no-op, and two at once would preempt each other. So replicas take turns, and back off with each ballot.
/// </summary>
internal sealed class RecoveryTimes(
    ReplicaContext context, EPaxosOptions options, InstanceTable table, Peers peers, Attempts attempts, Recoverer recoverer, ITimeProvider clock)
{
    private const int MaxDoublings = 8;

    /// <summary>For each owner, an index that is not fully committed, and since when it has been known.</summary>
    private readonly Dictionary<ReplicaId, (long Index, TimeSpan Since)> _open = [];

    /// <summary>Finishing an instance takes up to three rounds that wait for disks, and then the commit.</summary>
    private TimeSpan DiskAllowance => 4 * context.DiskAllowance(options.ElectionTimeout);

    /// <summary>Begins the recoveries that are due, for at most one window of each owner's instances.</summary>
    public void BeginDue()
    {
        if (!context.Quorums.IsPhase1Quorum(peers.InTouch))
        {
            _open.Clear();
            return;
        }

        foreach (var column in table.Columns)
        {
            var last = Math.Min(LastDueIndex(column), column.Committed + EPaxosOptions.Window);
            for (var index = column.Committed + 1; index <= last; index++)
            {
                BeginIfIdle(new Instance(column.Owner, index));
            }
        }

        foreach (var (state, rivals) in recoverer.Validations.Where(validation => IsUnattended(validation.State)))
        {
            foreach (var rival in rivals)
            {
                BeginIfIdle(rival);
            }

            recoverer.Begin(state);
        }
    }

    /// <summary>The index up to which this replica should now recover the owner's instances; 0 for none.</summary>
    private long LastDueIndex(Column column)
    {
        if (!_open.TryGetValue(column.Owner, out var open) || open.Index <= column.Committed)
        {
            open = _open[column.Owner] = (column.Seen, clock.MonotonicClock);
        }

        if (open.Index <= column.Committed)
        {
            return 0;
        }

        var (age, delay) = (clock.MonotonicClock - open.Since, options.ElectionTimeout / 2 * peers.Rank(column.Owner));
        var isAbandoned = column.Owner == context.Self || (age >= delay && peers.SuspectedFor(column.Owner) >= delay);
        return isAbandoned && !peers.HaveCommitted(new Instance(column.Owner, column.Committed + 1)) ? column.Seen
            : age >= options.RecoveryTimeout + DiskAllowance + delay
                && !context.Saturation.MayBeQueued(open.Since, clock.MonotonicClock) ? open.Index
            : 0;
    }

    private void BeginIfIdle(Instance instance)
    {
        if (attempts.Find(instance) is null && table.Open(instance) is { IsCommitted: false } state
            && IsUnattended(state))
        {
            recoverer.Begin(state);
        }
    }

    /// <summary>Whether no recovery of the instance is known, or the last one has timed out.</summary>
    private bool IsUnattended(InstanceState state)
    {
        if (state.JoinedAt is not { } joinedAt)
        {
            return true;
        }

        var doubled = options.ElectionTimeout * (1 << (int)Math.Min(state.Promised.Counter, MaxDoublings));
        var timeout = (doubled < options.RecoveryTimeout ? doubled : options.RecoveryTimeout) + DiskAllowance;

        // The replica whose recovery has just failed retries last.
        var rank = state.Promised.Owner == context.Self ? peers.InTouch.Count : peers.Rank(state.Promised.Owner);
        return clock.MonotonicClock - context.Saturation.TimeoutStart(joinedAt)
            >= timeout + (options.ElectionTimeout / 2 * rank);
    }
}

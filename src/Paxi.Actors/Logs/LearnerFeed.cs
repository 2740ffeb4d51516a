using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// The part of <see cref="LogKeeper"/> that passes decided entries to the local learner, which executes them. It sends
/// them in slot order, and reports those that the journal has lost.
/// </summary>
/// <param name="executedAtStart">The last slot that the learner's initial state includes.</param>
/// <param name="lostAtStart">The loss that was found when the log was opened, if any.</param>
/// <param name="isNextEpoch">Whether the log was taken over from the previous epoch.</param>
internal sealed class LearnerFeed(
    LogStore log, ReplicaContext context, LogRoles roles, long executedAtStart, LogLost? lostAtStart, bool isNextEpoch)
{
    /// <summary>Limits the stored entries in the learner's mailbox. It reads the rest from the journal.</summary>
    private const long MaxMailboxBytes = 64 << 20;

    public IActorRef Learner => field ??= context.Role(roles.Learner);

    public void Start()
    {
        if (lostAtStart is not null)
        {
            Learner.Tell(lostAtStart);
        }

        // Clients still wait for the entries that this replica proposed at the end of the previous epoch.
        SendDecided(executedAtStart, isNextEpoch ? context.Self : null);
    }

    /// <inheritdoc cref="LogKeeper.Decide"/>
    public void Decide(long slot, ReplicaId proposer)
    {
        while (log.Decided < slot && log.TryGet(log.Decided + 1, out var entry))
        {
            log.AdvanceDecided();
            var clientBatch = proposer == context.Self ? entry.Batch : null;
            Learner.Tell(new Learn(entry.Slot, entry.Ballot, entry.Batch, clientBatch));
        }

        if (log.Decided < slot)
        {
            Learner.Tell(new CommitSeen(slot, proposer));
        }
    }

    public void ResendAfter(long executed)
    {
        if (executed >= log.Truncated)
        {
            SendDecided(executed, answersFor: null);
        }
    }

    /// <summary>Asks for a snapshot that covers a damaged entry, if the keeper supports that repair.</summary>
    public bool TryRequestRepair(long slot, JournalException damage)
    {
        if (roles.KeeperDropsDamaged)
        {
            Learner.Tell(LogLost.Damaged(slot, damage));
        }

        return roles.KeeperDropsDamaged;
    }

    /// <summary>
    /// Sends three consecutive ranges: the entries that fit in the mailbox, then the slot numbers of the other durable
    /// entries, and then the entries that are not durable yet.
    /// </summary>
    /// <param name="answersFor">The proposer whose clients wait for results; null if no client waits.</param>
    private void SendDecided(long executed, ReplicaId? answersFor)
    {
        var next = Math.Max(log.Truncated, executed) + 1;
        next = SendEntries(next, MaxMailboxBytes, answersFor);

        // Reading a damaged entry truncates the log.
        next = Math.Max(next, log.Truncated + 1);
        if (Math.Min(log.Decided, log.Durable) is var stored && next <= stored)
        {
            Learner.Tell(new LearnStored(next, stored, answersFor));
            next = stored + 1;
        }

        // Entries that are not durable yet are in memory anyway, so they need no limit.
        SendEntries(next, long.MaxValue, answersFor);
    }

    /// <returns>The first slot that was not sent.</returns>
    private long SendEntries(long next, long maxBytes, ReplicaId? answersFor)
    {
        foreach (var entry in log.Read(next, log.Decided, maxBytes))
        {
            Learner.Tell(LearnStored.ToLearn(entry, answersFor));
            next = entry.Slot + 1;
        }

        return next;
    }
}

using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>The state that a learner passes in memory to the learner of the next epoch.</summary>
/// <param name="HasMissedChanges">Whether it had not executed all slots of the erased keys.</param>
internal sealed record RetainedLearner(
    ObjectStates States, LearnerTable Table, Ties Ties, Receipts Receipts, ResultExpiry Expiry, DeadKeys DeadKeys,
    IdleSessions Idle, ExecutedLog Log, List<FrozenLog> Erased, bool HasMissedChanges);

/// <summary>
/// The learner's part in a sweep, the garbage collection of dead keys (SweepMessages.cs). Keys are erased between two
/// epochs, so this class also passes the learner's tables to the next epoch.
/// </summary>
internal sealed class LearnerSweep(
    ReplicaContext context, ObjectStates states, LearnerTable table, Ties ties, Receipts receipts, DeadKeys dead,
    IdleSessions idle)
{
    public void OnQuery(DeadKeysQuery query, bool isCatchingUp, TimeSpan now)
    {
        // The learner may have fetched a key that the acceptor still considers unwritten.
        var unwritten = query.Unwritten!.Keys.Where(key => table.Executed(key.Key) == 0);
        var keys = dead.List(query, table, now).Concat(unwritten).Take(DeadKeysKnown.MaxKeys + 1).ToList();
        var count = WPaxosWire.CountFitting(
            keys, 0, DeadKeysKnown.MaxKeys, DeadKeysKnown.MaxNameBytes, static key => WPaxosWire.SizeOf(key.Place));
        TellSweeper(new DeadKeysKnown(dead.Bytes + query.Unwritten.Bytes, keys[..count], isCatchingUp)
        {
            IsFull = count < keys.Count,
        });
    }

    /// <summary>
    /// Accepts the candidates that are dead at the driver's slot, and are in no unfinished transaction.
    /// </summary>
    public void OnFreeze(Freeze freeze)
    {
        if (freeze.Token is SweepStep { Seals: true } seal)
        {
            idle.OnSealed(seal);
        }

        var tied = freeze.Tying.Where(vote => vote.Place.Slot > table.Executed(vote.Place.Object))
            .Select(static vote => vote.Share).Concat(ties.Objects.Select(ties.Of))
            .SelectMany(static share => share!.Objects()).Concat(receipts.Named()).ToHashSet();
        FrozenLog[] logs =
        [
            .. freeze.Candidates.Where(log => table.Executed(log.Key) == log.Last && !tied.Contains(log.Key)
                && states.ErasableBytes(log.Key) is not null).DistinctBy(static log => log.Key),
        ];
        TellSweeper(new Frozen(
            freeze.Token, logs.ToDictionary(static log => log.Key, log => (log, states.RemainsOf(log.Key))),
            freeze.Kind == FreezeKind.Seal ? [.. dead.Sessions] : [], freeze.LeasesEndAt));
    }

    /// <summary>At the end of an epoch, writes the changed states and keeps the tables for the next learner.</summary>
    /// <returns>False if too many keys were erased, so that the next roles must start from the journal.</returns>
    public bool TryKeep(Checkpointer checkpointer, ResultExpiry expiry, ExecutedLog log)
    {
        var erased = SweepJournal.ErasedBy(context.Store, context.NextEpoch!.Generation);
        checkpointer.WriteAllAtEnd(except: erased?.Select(static frozen => frozen.Key).ToHashSet());
        if (erased is null)
        {
            return false;
        }

        var hasMissed = erased.Exists(frozen => table.Executed(frozen.Key) != frozen.Last)
            || context.NextEpoch.Generation.Number > context.Epoch.Generation.Number + 1;
        RetainedTables.Permit(context);
        RetainedTables.Keep(context, table);
        RetainedTables.Keep(
            context, new RetainedLearner(states, table, ties, receipts, expiry, dead, idle, log, erased, hasMissed));
        return true;
    }

    /// <summary>Continues with the kept states, without those of the erased keys.</summary>
    public void Resume(RetainedLearner retained, ObjectChanges changes)
    {
        idle.OnEpoch(context.Epoch.Generation.SweepId);
        foreach (var (key, _, _) in retained.Erased)
        {
            if (!retained.HasMissedChanges)
            {
                changes.Before(key);
            }

            states.Erase(key);
            changes.After(key);
            dead.Remove(key);
            receipts.Replace(key, []);
            retained.Expiry.Note(key, 0);
        }

        if (retained.HasMissedChanges)
        {
            changes.ReportGap();
        }

        // A replica that lags may have had a tie in an erased key.
        foreach (var key in retained.Ties.Objects.Where(key => table.Executed(key) > 0))
        {
            ties.Set(key, retained.Ties.Of(key));
        }
    }

    private void TellSweeper(object message) => context.Role(WPaxosRoles.Sweeper).Tell(message, ActorRefs.NoSender);
}

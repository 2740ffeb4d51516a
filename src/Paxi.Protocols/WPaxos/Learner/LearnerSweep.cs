using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Shared;

namespace Paxi.Protocols.WPaxos.Learner;

/// <summary>What a learner leaves to that of the next epoch.</summary>
internal sealed record KeptLearner(
    ObjectStates States, LearnerTable Table, Ties Ties, ResultExpiry Expiry, DeadKeys DeadKeys);

/// <summary>The learner's part in a sweep, which SweepMessages.cs describes.</summary>
internal sealed class LearnerSweep(
    ReplicaContext context, ObjectStates states, LearnerTable table, Ties ties, DeadKeys dead)
{
    private readonly FrozenKeys _frozen = new(context);

    public bool KeepsStates => KeptTables.AreWanted(context, _frozen);

    public void OnQuery(DeadKeysQuery query, bool isCatchingUp, TimeSpan now)
    {
        // The acceptor may not know yet that the learner has got the state of a key.
        var unwritten = query.Unwritten!.Keys.Where(key => table.Executed(key.Key) == 0);
        TellSweeper(new DeadKeysKnown(
            dead.Bytes + query.Unwritten.Bytes, [.. dead.List(query.Wanted, table, now), .. unwritten], isCatchingUp));
    }

    public void OnFreeze(Freeze freeze)
    {
        var tied = freeze.Tying.Where(vote => vote.Place.Slot > table.Executed(vote.Place.Object))
            .Select(static vote => vote.Share).Concat(ties.Objects.Select(ties.Of))
            .SelectMany(static share => share!.Objects()).ToHashSet();
        FrozenLog[] logs =
        [
            .. freeze.Candidates.Where(log => table.Executed(log.Key) == log.Last && !tied.Contains(log.Key)
                && states.ErasableBytes(log.Key) is not null).DistinctBy(static log => log.Key),
        ];
        _frozen.Apply(freeze with { Candidates = logs });
        TellSweeper(new Frozen(
            freeze.Token, logs.ToDictionary(static log => log.Key, log => (log, states.RemainsOf(log.Key))),
            _frozen.IsSealed ? [.. dead.Sessions] : []));
    }

    /// <summary>Call this when the epoch ends. It writes all changed states that the next epoch needs.</summary>
    public void Keep(Checkpointer checkpointer, ResultExpiry expiry)
    {
        var epoch = context.Epoch;
        checkpointer.WriteAllAtEnd(except: KeptTables.ErasedBetween(epoch, context.NextEpoch!, _frozen));
        context.KeepStateMachineIf(next => KeptTables.ErasedBetween(epoch, next, _frozen) is not null);
        KeptTables.Keep(context, WPaxosRoles.Learner, new KeptLearner(states, table, ties, expiry, dead), _frozen);
        KeptTables.Keep(context, KeptTables.Checkpoints, table.Places(), _frozen);
        KeptTables.Keep(context, KeptTables.Executed, table.Places(), _frozen);
    }

    /// <summary>Continues with the kept states, without those of the erased keys.</summary>
    public void Resume(KeptLearner kept, IReadOnlySet<ObjectKey> erased)
    {
        foreach (var place in kept.Table.Places())
        {
            if (erased.Contains(place.Object))
            {
                states.Erase(place.Object);
                dead.Remove(place.Object);
                kept.Expiry.Note(place.Object, 0);
            }
            else
            {
                table.Advance(place, isDirty: false);
            }
        }

        // A replica that has restarted since its seal may have an older state of an erased key.
        foreach (var key in kept.Ties.Objects.Where(key => !erased.Contains(key)))
        {
            ties.Set(key, kept.Ties.Of(key));
        }
    }

    private void TellSweeper(object message) => context.Role(WPaxosRoles.Sweeper).Tell(message, ActorRefs.NoSender);
}

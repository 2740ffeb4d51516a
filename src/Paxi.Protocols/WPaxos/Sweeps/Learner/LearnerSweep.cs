using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The learner's part in garbage collection. It finds dead keys and idle sessions for a sweep (SweepMessages.cs), and
/// erases the swept keys when the next epoch begins. It also has the excess old versions of keys trimmed.
/// </summary>
internal sealed class LearnerSweep
{
    private readonly LearnerContext _learner;
    private readonly ExecutedObjects _objects;
    private readonly LearnerReadiness _readiness;
    private readonly DeadKeys _dead;
    private readonly IdleSessions _idle;
    private readonly KeyTrimmer _trimmer;

    public LearnerSweep(LearnerContext learner, ExecutedObjects objects, LearnerCatchUp catchUp)
    {
        var retained = RetainedTables.Take<RetainedGarbage>(learner.Replica);
        _learner = learner;
        _objects = objects;
        _readiness = catchUp.Readiness;
        _dead = retained?.Dead ?? new DeadKeys(learner.Options, objects.States);
        _idle = retained?.Idle ?? new IdleSessions(learner.Options, objects.States);
        _trimmer = new KeyTrimmer(learner.Replica, key => (Table.Executed(key), Table.Find(key).Ballot.Owner));
    }

    private LearnerTable Table => _objects.Table;

    public void Receive(ISweepMessage message)
    {
        switch (message)
        {
            case DeadKeysQuery query:
                OnQuery(query);
                break;
            case LiveKeysQuery query:
                var store = IWrappedMachine.StoreWithin(_learner.Replica.OwnStateMachine)!;
                var live = new LiveKeys(store, _objects, _dead).List(query);
                TellSweeper(live with { IsCatchingUp = _readiness.DelaysSweep(isUrgent: false) });
                break;
            case Freeze freeze:
                OnFreeze(freeze);
                break;
            default:
                _learner.Unhandled(message);
                break;
        }
    }

    public void OnLoaded(ObjectKey key) => _dead.Note(key, _learner.Now);

    /// <summary>Call this after each change of an object's state.</summary>
    public void OnChanged(Place place, TimeSpan now)
    {
        _dead.Note(place.Object, now);
        _idle.OnExecuted(_learner.Replica, place, now);
    }

    /// <summary>Call this after <see cref="OnChanged"/>. The commands tell which results their clients have.</summary>
    public void OnExecuted(Batch commands) => _dead.Note(commands);

    /// <summary>Asks for a sweep if enough sessions are idle. Call it with each heartbeat.</summary>
    public void RetireIdleSessions()
    {
        if (!_readiness.DelaysSweep(isUrgent: false))
        {
            _idle.RequestSweepIfDue(_learner.Replica, _learner.Now);
        }
    }

    /// <summary>Checks some more keys for excess versions. Call it with each heartbeat.</summary>
    /// <param name="reached">The members with which this replica exchanges messages.</param>
    public void TrimOldVersions(VoteSet reached)
    {
        if (_readiness.HasCaughtUp)
        {
            _trimmer.Step(_learner.Now, reached);
        }
    }

    public void KeepForNextEpoch() => RetainedTables.Keep(_learner.Replica, new RetainedGarbage(_dead, _idle));

    /// <summary>Removes the erased keys from the states that the previous learner has kept.</summary>
    public void Resume(RetainedLearner retained)
    {
        var watches = _objects.Watches;
        _idle.OnEpoch(_learner.Replica.Epoch.Generation.SweepId);
        foreach (var (key, _, _) in retained.Erased)
        {
            if (!retained.HasMissedChanges)
            {
                watches.Before(key);
            }

            _objects.States.Erase(key);
            watches.After(key);
            _dead.Remove(key);
            _objects.Receipts.Replace(key, []);
        }

        if (retained.HasMissedChanges)
        {
            watches.ReportGap();
        }
    }

    private void OnQuery(DeadKeysQuery query)
    {
        var isCatchingUp = _readiness.DelaysSweep(query.IsUrgent);

        // The learner may have fetched a key that the acceptor still considers unwritten.
        var unwritten = query.Unwritten!.Keys.Where(key => Table.Executed(key.Key) == 0);
        var keys = _dead.List(query, Table, _learner.Now).Concat(unwritten).Take(DeadKeysKnown.MaxKeys + 1).ToList();
        var count = WPaxosWire.CountFitting(
            keys, 0, DeadKeysKnown.MaxKeys, DeadKeysKnown.MaxNameBytes, static key => WPaxosWire.SizeOf(key.Place));
        TellSweeper(new DeadKeysKnown(_dead.Bytes + query.Unwritten.Bytes, keys[..count], isCatchingUp)
        {
            IsFull = count < keys.Count,
        });
    }

    /// <summary>
    /// Accepts the candidates that may be erased at the driver's slot, and are in no unfinished transaction.
    /// </summary>
    private void OnFreeze(Freeze freeze)
    {
        if (freeze.Token is SweepStep { Seals: true } seal)
        {
            _idle.OnSealed(seal);
        }

        var states = _objects.States;
        var ties = _objects.Ties;
        var tied = freeze.Tying.Where(vote => vote.Place.Slot > Table.Executed(vote.Place.Object))
            .Select(static vote => vote.Share).Concat(ties.Objects.Select(ties.Of))
            .SelectMany(static share => share!.Objects()).Concat(_objects.Receipts.Named());

        // After a restart, the receipts can name every key, so only the candidates are put into a set.
        var untied = freeze.Candidates.Select(static log => log.Key).ToHashSet();
        untied.ExceptWith(tied);
        FrozenLog[] logs =
        [
            .. freeze.Candidates.Where(log => Table.Executed(log.Key) == log.Last && untied.Contains(log.Key)
                && IsErasable(log.Key)).DistinctBy(static log => log.Key),
        ];
        TellSweeper(new Frozen(
            freeze.Token, logs.ToDictionary(static log => log.Key, log => (log, states.RemainsOf(log.Key))),
            freeze.Kind == FreezeKind.Seal ? [.. _dead.Sessions] : [], freeze.LeasesEndAt));

        bool IsErasable(ObjectKey key) =>
            freeze.Deleter is null ? states.ErasableBytes(key) is not null : states.HasErasableValue(key);
    }

    private void TellSweeper(object message) =>
        _learner.Replica.Role(WPaxosRoles.Sweeper).Tell(message, ActorRefs.NoSender);

    private sealed record RetainedGarbage(DeadKeys Dead, IdleSessions Idle);
}

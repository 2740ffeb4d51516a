using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The learner's part in consistent backups (Paxi.Actors/Backups/README.md). It feeds the changes of the objects to the
/// <see cref="BackupRecorder"/>, and pauses the learner when a backup asks for that.
/// </summary>
/// <param name="handleDeferred">Handles a message from a sender when the pause ends.</param>
internal sealed class LearnerBackups(
    LearnerContext learner, ExecutedObjects objects, Action<object, IActorRef> handleDeferred)
{
    private readonly BackupRecorder _recorder =
        RetainedTables.Take<BackupRecorder>(learner.Replica) ?? CreateRecorder(learner.Replica, objects.Table);

    private readonly LearnerPause _pause =
        new(learner.Options.ElectionTimeout, learner.Role, learner.Clock, handleDeferred);

    /// <summary>Returns false if the message must be handled now, which is always so without a pause.</summary>
    public bool TryDefer(object message, IActorRef sender)
    {
        if (!_pause.IsActive || BypassesPause(message))
        {
            return false;
        }

        _pause.Defer(message, sender);
        return true;
    }

    public void Receive(object message, IActorRef sender)
    {
        switch (message)
        {
            case ScanStates step:
                var held = objects.Ties.Held().Concat(step.BeingDeleted).ToHashSet();
                _recorder.Serve(step.Query, step.LastVotes, held, step.Proposers, learner.Now);
                step.Query.PassOn(sender);
                _pause.Update(_recorder.PausesUntil);
                break;
            case LearnerPause.Expired:
                _pause.End();
                break;
            default:
                learner.Unhandled(message);
                break;
        }
    }

    public void BeforeChange(ObjectKey key) => _recorder.BeforeChange(key);

    /// <summary>Call this while the keys still have their rows. Erasing a dead key changes no backup.</summary>
    public void BeforeErasure(List<FrozenLog> erased)
    {
        foreach (var (key, _, _) in _recorder.Count > 0 ? erased : [])
        {
            if (objects.States.HasErasableValue(key))
            {
                _recorder.BeforeChange(key);
            }
        }
    }

    /// <summary>Call this after each slot that may belong to a transaction.</summary>
    public void OnExecuted(Proposal proposal)
    {
        if (proposal.Share is { Kind: ShareKind.Part or ShareKind.Commit or ShareKind.Release, Id: var id })
        {
            _recorder.OnTransaction(proposal.Place.Object, id.Attempt);
        }
    }

    public void OnFetched(ReplicaId peer) => _recorder.OnFetched(peer);

    public void OnHeartbeat() => _recorder.Expire(learner.Now);

    public void KeepForNextEpoch() => RetainedTables.Keep(learner.Replica, _recorder);

    public void Resume(RetainedLearner retained) =>
        _recorder.Resume(learner.Replica, retained.Erased.Select(static log => log.Key), retained.HasMissedChanges);

    public (string Name, object Value)[] Status() => [("backups", _recorder.Count)];

    /// <summary>These messages change no key, and do not rely on the execution of earlier ones.</summary>
    private static bool BypassesPause(object message) =>
        message is ScanStates { Query.IsBackupStep: true } or ReadRequests or StatusQuery or ILearnerTimer;

    /// <summary>The recorder outlives the actor, so its functions must refer only to the table.</summary>
    private static BackupRecorder CreateRecorder(ReplicaContext context, LearnerTable table) =>
        new(context, () => table.Objects, table.KeyAt, table.Executed);
}

using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.CustomStateMachines;

/// <summary>
/// The learner's interface to the automatic repair of a custom state machine (see StateRepair.cs). The default
/// implementations apply where nothing is repaired, as to the key-value store.
/// </summary>
internal interface IDivergenceRepair
{
    /// <summary>The state is going to be replaced by a peer's, so no snapshot of it may be written.</summary>
    bool IsDiverged => false;

    /// <summary>The state has diverged or may have, so this replica must neither lead nor serve reads.</summary>
    bool BlocksServing => false;

    /// <summary>A majority has another state, so even the earlier snapshots may be wrong.</summary>
    bool IsOutvoted => false;

    /// <summary>The state has been read from the journal, or was kept from the previous epoch.</summary>
    void Open(IDivergenceRepair? previousEpoch) { }

    /// <summary>Messages may be sent to the other roles from now on.</summary>
    void Start(StateHasher? hasher) { }

    /// <summary>Returns false if the message is not for the repair.</summary>
    bool Handle(object message) => false;

    /// <summary>Must be called before the results of the entry are passed to <see cref="Filter"/>.</summary>
    void OnExecuted(LogEntry entry) { }

    /// <summary>Returns the results that may be sent now, if any. The repair sends or drops the others later.</summary>
    Executed? Filter(Executed results) => results;

    /// <summary>Whether the replica may restart from its own snapshot of this slot.</summary>
    bool MayCommitSnapshot(long slot) => true;

    /// <summary>A slot was executed or a snapshot became durable, which diverged peers may be waiting for.</summary>
    void OnProgress() { }

    void OnSnapshotFailed() { }

    /// <summary>The state was replaced by a snapshot of this size from a peer.</summary>
    void OnSnapshotInstalled(ReplicaId source, long bytes) { }

    /// <summary>The snapshot from <see cref="IRepairedLearner.ReplaceState"/> could not be read.</summary>
    void OnReplacementFailed(long bytes) { }
}

internal sealed class NoRepair : IDivergenceRepair;

/// <summary>The operations that the repair needs from the learner.</summary>
internal interface IRepairedLearner
{
    /// <summary>The last slot that was executed.</summary>
    long Executed { get; }

    /// <summary>The slot of the newest durable snapshot.</summary>
    long SnapshotSlot { get; }

    /// <summary>The log is running out of room for votes, so a snapshot must not be delayed any longer.</summary>
    bool NeedsSnapshot { get; }

    bool IsWritingSnapshot { get; }

    bool IsReplacingState { get; }

    /// <summary>Whether the journal says that a majority has another state.</summary>
    bool ReadOutvotedMark();

    JournalWrite OutvotedMark(bool isSet);

    void WriteSnapshot();

    /// <summary>Sends the first chunk of the newest durable snapshot.</summary>
    void SendSnapshot(ReplicaId peer);

    /// <summary>Downloads the state of one of these voters, and installs it.</summary>
    /// <param name="request">Asks a voter for a snapshot of the given slot or a later one.</param>
    void ReplaceState(ReplicaId[] sources, Action<ReplicaId, long> request);

    /// <summary>A peer has executed this slot, and waits until this replica has executed it too.</summary>
    void OnPeerWaiting(ReplicaId peer, long slot);

    /// <summary>Called when the properties of <see cref="IDivergenceRepair"/> may have changed.</summary>
    void OnVerdict();
}

using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;

namespace Paxi.Persistence;

/// <summary>The snapshot plugin. It serializes snapshots and keeps them in a <see cref="SnapshotSet"/>.</summary>
internal sealed class PaxiSnapshotStore(Config config) : SnapshotStore
{
    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly StoreConnection _store = StoreConnection.Of(Context.System);
    private readonly string? _serializer = config.GetString("serializer");
    private readonly OperationOrder _changes = new();
    private readonly ConditionalWeakTable<SnapshotMetadata, object?> _failedSaves = [];

    /// <summary>Akka answers some loads without calling <see cref="LoadAsync"/>.</summary>
    protected override bool AroundReceive(Receive receive, object message)
    {
        if (message is LoadSnapshot { PersistenceId: not null } load)
        {
            _store.Recoveries.Record(load);
        }

        return base.AroundReceive(receive, message);
    }

    protected override bool ReceivePluginInternal(object message)
    {
        if (message is SaveSnapshotFailure failure)
        {
            _failedSaves.AddOrUpdate(failure.Metadata, null);
        }

        return false;
    }

    protected override async Task<SelectedSnapshot?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        await _changes.WhenDone(persistenceId).ConfigureAwait(false);
        var snapshots = await _store.SnapshotsAsync(persistenceId, cancellationToken).ConfigureAwait(false);
        return await snapshots.LoadAsync(criteria, cancellationToken).ConfigureAwait(false) is var (metadata, payload)
            ? new SelectedSnapshot(metadata, payload.Deserialize(_system))
            : null;
    }

    protected override async Task SaveAsync(
        SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        var payload = Payload.Of(snapshot, _system, _serializer);
        await _changes.RunAsync(metadata.PersistenceId, async () =>
        {
            var set = await _store.SnapshotsAsync(metadata.PersistenceId, cancellationToken).ConfigureAwait(false);
            await set.SaveAsync(metadata, payload, cancellationToken).ConfigureAwait(false);
        }).ConfigureAwait(false);
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        // Akka deletes after each failed save. Saves are atomic here, so that could only remove a complete snapshot
        // with the same sequence number, whose events may already be deleted.
        if (_failedSaves.Remove(metadata))
        {
            return Task.CompletedTask;
        }

        var until = metadata.Timestamp == DateTime.MinValue ? DateTime.MaxValue : metadata.Timestamp;
        var criteria = new SnapshotSelectionCriteria(metadata.SequenceNr, until, metadata.SequenceNr);
        return DeleteAsync(metadata.PersistenceId, criteria, cancellationToken);
    }

    protected override Task DeleteAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        _changes.RunAsync(persistenceId, async () =>
        {
            var set = await _store.SnapshotsAsync(persistenceId, cancellationToken).ConfigureAwait(false);
            await set.DeleteAsync(criteria, cancellationToken).ConfigureAwait(false);
        });
}

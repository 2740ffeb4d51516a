using Grpc.Core;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;
using Paxi.Node.Export;

namespace Paxi.Node.Etcd;

/// <summary>The service Maintenance.</summary>
internal sealed class MaintenanceService(Backend backend) : Maintenance.MaintenanceBase
{
    /// <summary>Of etcd, whose interface this is; clients choose by it what they use.</summary>
    private const string Version = "3.4.0";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    /// <summary>Places of their own: a snapshot may keep one for minutes, and no range is to wait for that.</summary>
    private readonly LargeResponses _snapshots = new();

    /// <summary>Of this replica alone, so that it answers without a quorum too.</summary>
    public override async Task<StatusResponse> Status(Nothing request, ServerCallContext context)
    {
        var reading = backend.Local.SendAsync(
            new GetStoreStatus { Mode = backend.Serializable, Timeout = Patience }, context.CancellationToken);
        var replica = await backend.Leader.StatusAsync()
            ?? throw Errors.Of(StatusCode.Unavailable, "paxi: the replica does not answer");
        var reply = await reading;
        var store = reply.Store as StoreStatus;
        var header = backend.Header(store?.Revision ?? 0);
        if (Ballot.TryParse(replica.Find(KernelRoles.Gateway, "ballot"), null, out var ballot))
        {
            header.Term = Math.Max(header.Term, ballot.Counter);
        }

        return new StatusResponse
        {
            Header = header,
            Version = Version,
            Size = store?.Bytes ?? 0,
            SizeInUse = store?.Bytes ?? 0,
            Leader = ReplicaId.TryParse(replica.Find(KernelRoles.Gateway, "leader"), out var leader) ? leader.Packed : 0,
            Term = header.Term,
            Index = (ulong)Math.Max(0, reply.Executed),
            AppliedIndex = (ulong)Math.Max(0, reply.Executed),
            IsLearner = !backend.Roster.HasVote(backend.Access.Self),
            Errors = { replica.WhyNotReady(!backend.Access.ProposesAnywhere) is null ? [] : new[] { Errors.NoLeader.Status.Detail } },
        };
    }

    /// <summary>None is ever raised, so the list is empty, and so is that of those disarmed.</summary>
    public override Task<HeaderResponse> Alarm(AlarmRequest request, ServerCallContext context) =>
        request.Action == AlarmRequest.Types.Action.Activate
            ? throw Errors.Unimplemented("there are no alarms; paxi status shows what a replica lacks")
            : Task.FromResult(backend.HeaderAlone(0));

    /// <summary>
    /// What it would give back is given back already: the store is in memory, and the journal is cut at each snapshot.
    /// </summary>
    public override Task<HeaderResponse> Defragment(Nothing request, ServerCallContext context) =>
        Task.FromResult(backend.HeaderAlone(0));

    public override Task Snapshot(Nothing request, IServerStreamWriter<SnapshotResponse> responseStream, ServerCallContext context) =>
        backend.HoldAsync(context, async cancellation =>
        {
            using var place = await _snapshots.EnterAsync(context, cancellation);
            await using var file = new SnapshotStream(responseStream, place);
            await new RevisionExport(backend.Client, backend.Frozen, file, isSealed: true)
                .WriteAsync(new Scan(KeyRange.All) { Mode = backend.Linearizable }, cancellation);
            await file.SealAsync(cancellation);
        });
}

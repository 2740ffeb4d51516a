using System.Diagnostics;
using Akka.Actor;
using Grpc.Core;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;
using Paxi.Node.Export;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Etcd;

// Status reports the size of the keys, values and history in memory. dbSizeQuota is the replica's quota, which excludes
// the history.
//
// Defragment compacts the journal, while the replica keeps serving.

/// <summary>etcd's Maintenance service: status, alarms, snapshots, defragmentation and leader transfer.</summary>
internal sealed class MaintenanceService(Backend backend) : Maintenance.MaintenanceBase
{
    /// <summary>The etcd version to report. Clients use it to decide which features are available.</summary>
    public const string Version = "3.6.0";

    private static readonly TimeSpan s_defragmentTimeout = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan s_slotTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_slotPollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>Snapshots have their own budget, because they may take minutes and must not block reads.</summary>
    private readonly LargeResponses _snapshots = new();

    private static RpcException NoAnswer => Errors.Of(StatusCode.Unavailable, "paxi: the replica does not answer");

    /// <summary>Reports only this replica's status, so it needs no quorum.</summary>
    public override async Task<StatusResponse> Status(Nothing request, ServerCallContext context)
    {
        var reading = backend.ReadLocalStatusAsync(context);
        var replica = await backend.Leader.StatusAsync() ?? throw NoAnswer;
        var reply = await reading;
        var store = reply.Store as StoreStatus;
        var header = store is null ? backend.LatestHeader() : backend.Header(store.Revision);
        var response = new StatusResponse
        {
            Header = header,
            Version = Version,
            Size = store?.Bytes ?? 0,
            SizeInUse = store?.Bytes ?? 0,
            Leader = replica.Gateway.Leader?.Packed ?? 0,
            Term = header.Term,
            Index = (ulong)Math.Max(0, reply.Executed),
            AppliedIndex = (ulong)Math.Max(0, reply.Executed),
            IsLearner = !backend.Roster.HasVote(backend.Access.Self),
            StorageVersion = Version,
            Quota = replica.Quota.Limit ?? 0,
            DowngradeInfo = new Nothing(),
        };
        if (!replica.AcceptsRequests(!backend.Access.ProposesAnywhere))
        {
            response.Errors.Add(Errors.NoLeader.Status.Detail);
        }
        else if (replica.FindProblem(needsLeader: false)?.Message is { } problem)
        {
            response.Errors.Add($"paxi: {problem}");
        }

        if (replica.Quota.FullReplica is { } full)
        {
            response.Errors.Add($"memberID:{full.Packed} alarm:NOSPACE");
        }

        return response;
    }

    /// <summary>NOSPACE is derived from the quota and clears by itself, so disarming it does nothing.</summary>
    public override async Task<AlarmResponse> Alarm(AlarmRequest request, ServerCallContext context)
    {
        if (request.Action == AlarmRequest.Types.Action.Activate)
        {
            throw Errors.Unimplemented("an alarm cannot be raised by hand; to stop writes, lower the quota");
        }

        var response = new AlarmResponse { Header = await backend.CurrentHeaderAsync(context) };
        if (request.Action == AlarmRequest.Types.Action.Get
            && (await backend.Leader.StatusAsync() ?? throw NoAnswer).Quota.FullReplica is { } full)
        {
            response.Alarms.Add(new AlarmMember { MemberId = full.Packed, Alarm = AlarmMember.Types.Kind.Nospace });
        }

        return response;
    }

    /// <summary>As in etcd, only the leader accepts this call.</summary>
    public override async Task<HeaderResponse> MoveLeader(MoveLeaderRequest request, ServerCallContext context)
    {
        var access = backend.Access;
        if (backend.TransfersLeadership
            && (await backend.Leader.StatusAsync() ?? throw NoAnswer).Gateway.Leader != access.Self)
        {
            throw Errors.NotLeader;
        }

        // An ID that is out of range becomes 0.0, which no replica has, so the transfer is refused.
        var target = request.TargetId <= uint.MaxValue ? ReplicaId.FromPacked((uint)request.TargetId) : default;
        var result = await LeaderTransfer.RequestAsync(access, target, context.CancellationToken);
        var text = LeaderTransfer.Explain(result, access.Self, access.Algorithm, target);
        return result.Outcome switch
        {
            TransferOutcome.Transferred or TransferOutcome.AlreadyLeader =>
                new HeaderResponse { Header = backend.LatestHeader() },
            TransferOutcome.NotLeader => throw Errors.NotLeader,
            TransferOutcome.InvalidTarget => throw Errors.BadTransferee,
            TransferOutcome.TimedOut => throw Errors.TransferTimedOut,
            TransferOutcome.NotSupported => throw Errors.Unimplemented(text),
            _ => throw Errors.Of(StatusCode.FailedPrecondition, $"paxi: {text}"),
        };
    }

    /// <summary>etcd hashes its database file. The closest equivalent is the hash of the newest revision.</summary>
    public override async Task<HashResponse> Hash(Nothing request, ServerCallContext context)
    {
        var newest = await StoreHash.ComputeAsync(backend, revision: 0, context.CancellationToken);
        return new HashResponse { Header = newest.Header, Hash = newest.Hash };
    }

    public override Task<HashKVResponse> HashKV(HashKVRequest request, ServerCallContext context) =>
        StoreHash.ComputeAsync(backend, Math.Max(0, request.Revision), context.CancellationToken);

    /// <summary>Compacts the journal of this replica, which keeps serving and rarely needs a quorum for that.</summary>
    public override async Task<HeaderResponse> Defragment(Nothing request, ServerCallContext context)
    {
        var header = await backend.CurrentHeaderAsync(context);
        var error = await CompactJournalAsync(context);
        if (error == JournalCompacted.NeedsNewSlot)
        {
            // The first run has dropped the values from memory, and the second one adds a slot.
            error = await CompactJournalAsync(context);
        }

        if (error is not null)
        {
            throw Errors.Of(StatusCode.Unavailable, $"paxi: the journal was not compacted: {error}");
        }

        return new HeaderResponse { Header = header };
    }

    public override Task Snapshot(Nothing request, IServerStreamWriter<SnapshotResponse> responseStream, ServerCallContext context) =>
        backend.HoldAsync(context, async cancellation =>
        {
            using var reservation = await _snapshots.EnterAsync(context, cancellation);
            await using var file = new SnapshotStream(responseStream, reservation);
            await new RevisionExport(backend.Client, backend.RangeSnapshots, file, isSealed: true)
                .WriteAsync(new Scan(KeyRange.All) { Mode = backend.Linearizable }, cancellation);
            await file.SealAsync(cancellation);
        });

    /// <returns>Null if it has succeeded.</returns>
    private async Task<string?> CompactJournalAsync(ServerCallContext context)
    {
        if (backend.HasTotalOrder)
        {
            await TryExecuteNewSlotAsync(context);
        }

        try
        {
            var result = await backend.Access.Replica
                .Ask<JournalCompacted>(new CompactJournal(), s_defragmentTimeout, context.CancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return result.Error;
        }
        catch (AskTimeoutException)
        {
            throw NoAnswer;
        }
    }

    /// <summary>Reads through the log, and waits briefly until this replica has all earlier deletes.</summary>
    private async Task TryExecuteNewSlotAsync(ServerCallContext context)
    {
        var read = new GetStoreStatus { Mode = ReadMode.Log, Timeout = s_slotTimeout };
        var slot = (await backend.Client.SendAsync(read, context.CancellationToken)).Slot;
        var began = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(began) < s_slotTimeout
            && (await backend.ReadLocalStatusAsync(context)).Executed < slot)
        {
            await Task.Delay(s_slotPollInterval, context.CancellationToken);
        }
    }
}

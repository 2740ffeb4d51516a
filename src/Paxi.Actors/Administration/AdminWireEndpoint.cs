using System.Text.Json;
using Akka.Actor;
using Paxi.Actors.Backups;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Administration;

/// <summary>
/// Adapts <see cref="ReplicaAdmin"/> to the requests of <see cref="AdminWire"/>, and serves the pages of a backup. The
/// transport has checked the permission, and this class checks the caller's machine. Thread-safe.
/// </summary>
/// <param name="own">The address of the replica's actor system.</param>
internal sealed class AdminWireEndpoint(ReplicaStart start, IActorRef replica, Address own)
{
    private const int MaxRequests = 256;

    /// <summary>In Base64, a page still fits into a frame.</summary>
    private const int KeyPageBytes = 2 << 20;

    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_changeTimeout = TimeSpan.FromHours(1);

    private readonly Func<MemberChangeAccess> _changes = MemberChanges.Follow(start.Settings, start.AccessControl);
    private readonly ReplicaAdmin _admin = new(replica, s_askTimeout);
    private int _requests;

    /// <summary>Null without Akka.Cluster.</summary>
    public required IActorRef? Membership { get; init; }

    /// <summary>The epoch of the replica's roles; null until they have started.</summary>
    public required Func<Epoch?> CurrentEpoch { get; init; }

    public required Lazy<RangeSnapshotCursors> RangeSnapshots { get; init; }

    /// <param name="endpoint">Null until the replica has started.</param>
    public static void Reply(AdminWireEndpoint? endpoint, byte[] request, IActorRef sender)
    {
        var reply = endpoint?.ServeAsync(request, sender)
            ?? Task.FromResult(AdminWire.Failure(AdminOutcome.Refused, "the replica has not started yet"));
        _ = reply.PipeTo(sender, failure: static fault => AdminWire.Failure(AdminOutcome.Unknown, fault.Message));
    }

    /// <summary>Returns the reply. The work does not run on the caller's thread.</summary>
    public async Task<byte[]> ServeAsync(byte[] request, IActorRef sender)
    {
        if (request.Length == 0 || !Enum.IsDefined((AdminOperation)request[0])
            || request.Length > AdminWire.MaxBytesOf((AdminOperation)request[0]))
        {
            return AdminWire.Unsupported;
        }

        try
        {
            if (Interlocked.Increment(ref _requests) > MaxRequests)
            {
                return AdminWire.Failure(AdminOutcome.Refused, "it has too many open requests; try again");
            }

            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            var operation = (AdminOperation)request[0];

            // An upload is accepted from the same machines as the request that uses it.
            var checkedAs = operation == AdminOperation.UploadPart ? AdminOperation.Bootstrap : operation;
            var isLocalOnly =
                start.Access?.IsLocalOnly(AdminWire.PermissionsFor(checkedAs) ?? Permissions.Replicate) == true;
            if (isLocalOnly && !LocalMachine.Has(sender, own))
            {
                return AdminWire.Failure(AdminOutcome.Forbidden, OpenAccess.Refusal);
            }

            // A cluster whose members may never change must still be created.
            var changes = _changes();
            if (checkedAs == AdminOperation.Bootstrap && changes == MemberChangeAccess.Off)
            {
                changes = MemberChangeAccess.Local;
            }

            return AdminWire.IsRestricted(operation) && !changes.Permits(operation, sender, own)
                ? AdminWire.Failure(AdminOutcome.Forbidden, operation == AdminOperation.ChangeMembers
                    ? changes.Refusal()
                    : $"this request is restricted like a membership change: {changes.Refusal()}")
                : await RunAsync(operation, request).ConfigureAwait(false);
        }
        catch (JsonException fault)
        {
            return AdminWire.Failure(AdminOutcome.Refused, $"the request is invalid: {fault.Message}");
        }
        catch (IOException fault)
        {
            return AdminWire.Failure(AdminOutcome.Refused, fault.Message);
        }
        catch (NotSupportedException) when (request[0] == (byte)AdminOperation.Backup)
        {
            // The protocol records no transactions. The command would repeat a request that is only refused.
            return AdminWire.Unsupported;
        }
        catch (AskTimeoutException)
        {
            return AdminWire.Failure(AdminOutcome.Unknown, ReplicaAdmin.NoAnswer);
        }
        finally
        {
            Interlocked.Decrement(ref _requests);
        }
    }

    private static RaiseFloors Checked(RaiseFloors floors) =>
        Math.Min(floors.Revision, floors.Fence) >= 0
        && Math.Max(floors.Revision, floors.Fence) <= StoreLimits.MaxBumpedRevision
            ? floors
            : throw new JsonException($"a floor must be from 0 to {StoreLimits.MaxBumpedRevision}");

    private static UploadPart Checked(UploadPart part)
    {
        var state = part.State;
        _ = Checked(new RaiseFloors(state.RevisionFloor, state.FenceFloor));
        var hasHashes = InitialState.IsHash(state.Hash) && InitialState.IsHash(state.Source);
        return hasHashes && state is { Level: >= Epoch.InitialStateLevel, Length: >= 0, Parts: > 0, QuotaBytes: >= 0 }
            ? part
            : throw new JsonException("it does not describe the keys of a restore");
    }

    private static RemoveLostZone Checked(RemoveLostZone removal) =>
        removal.LockTimeToLive.TotalSeconds is >= 0 and <= RemoveLostZone.MaxSeconds
            ? removal
            : throw new JsonException($"the TTL of locks must be from 0 to {RemoveLostZone.MaxSeconds} seconds");

    private static ObjectKey Checked(OwnerRequest request) => request.Key.Length is > 0 and <= KeyValueStore.MaxKeyBytes
        ? new ObjectKey(request.Key)
        : throw new JsonException($"a key must have 1 to {KeyValueStore.MaxKeyBytes} bytes");

    private static async Task<byte[]> DoneAsync<T>(Task<T> result) =>
        AdminJson.Write((byte)AdminOutcome.Done, await result.ConfigureAwait(false));

    private Task<byte[]> RunAsync(AdminOperation operation, byte[] request)
    {
        return operation switch
        {
            AdminOperation.ReadStatus =>
                DoneAsync(_admin.ReadStatusAsync(start.Protocol.Name, start.Quorums.Members, Membership, CurrentEpoch)),
            AdminOperation.ReadEpoch => DoneAsync(_admin.ReadEpochAsync()),
            AdminOperation.ListKeys => DoneAsync(ListKeysAsync(Read<KeyNamesRequest>())),
            AdminOperation.ReadRangeSnapshot => DoneAsync(RangeSnapshots.Value.ReadAsync(Read<RangeSnapshotRequest>())),
            AdminOperation.ChangeMembers => ChangeAsync(Read<ChangeMembers>()),
            AdminOperation.FinishUpgrade => ChangeAsync(FinishUpgrade.Instance),
            AdminOperation.ChangeQuota => DoneAsync(_admin.ChangeQuotaAsync(Read<ChangeQuota>())),
            AdminOperation.TransferLeadership => DoneAsync(_admin.TransferLeadershipAsync(Read<TransferLeadership>())),
            AdminOperation.RaiseFloors => DoneAsync(_admin.ChangeEpochAsync(Checked(Read<RaiseFloors>()))),
            AdminOperation.Backup => DoneAsync(ServeBackupAsync(Read<BackupRequest>())),
            AdminOperation.ChangePlacement => DoneAsync(ChangePlacementAsync(Read<PlacementChange>())),
            AdminOperation.ReadOwner => DoneAsync(_admin.ReadOwnerAsync(Checked(Read<OwnerRequest>()))),
            AdminOperation.ReadLoss => DoneAsync(_admin.ReadLossAsync(Read<LossQuery>())),
            AdminOperation.RemoveLostZone => ChangeAsync(Checked(Read<RemoveLostZone>())),
            AdminOperation.Bootstrap =>
                DoneAsync(_admin.BootstrapAsync(AdminJson.Read(request, BootstrapRequest.Instance))),
            AdminOperation.UploadPart => DoneAsync(_admin.UploadAsync(Checked(Read<UploadPart>()))),
            _ => throw new ArgumentOutOfRangeException(nameof(operation)),
        };

        T Read<T>() => AdminJson.Read<T>(request);

        Task<byte[]> ChangeAsync(object change) => DoneAsync(_admin.ChangeEpochAsync(change, s_changeTimeout));
    }

    private Task<ChangeEnded> ChangePlacementAsync(PlacementChange change) =>
        _admin.ChangePlacementAsync(change.Placement, epoch => epoch.Number == change.Epoch, s_changeTimeout);

    private async Task<object> ServeBackupAsync(BackupRequest request)
    {
        if (!Enum.IsDefined(request.Step) || Array.Exists(request.Waits, static wait => wait is null))
        {
            throw new JsonException("it is not a step of a backup");
        }

        var query = await replica
            .AskRolesAsync(() => new KeysQuery(wantsKeys: false) { BackupRequest = request }, s_askTimeout)
            .ConfigureAwait(false);
        return query.BackupAnswer
            ?? throw (query.Refusal is { } refusal ? new IOException(refusal) : (Exception)new NotSupportedException());
    }

    private async Task<object> ListKeysAsync(KeyNamesRequest request)
    {
        if (!await KeyListing.Turn.WaitAsync(KeyListing.Timeout).ConfigureAwait(false))
        {
            throw new IOException(KeyListing.Busy);
        }

        try
        {
            var query = await replica.AskRolesAsync(
                () => new KeysQuery(wantsKeys: request.Answered is null)
                {
                    From = new ObjectKey(request.From),
                    MaxBytes = KeyPageBytes,
                },
                KeyListing.Timeout).ConfigureAwait(false);
            var refusal = query.Refusal
                ?? (request.Answered is { } ids ? KeyListing.WhyNotEnough(query, ids, start.Protocol.Name) : null);
            return refusal is not null ? throw new IOException(refusal) : new KeyNames(
                KeyListing.EpochOf(query.Epoch!),
                [.. KeyListing.Sorted(query, start.Protocol.Promises.OneLog).Select(static key => key.Bytes)],
                query.Next?.Bytes, KeyListing.QuorumsOf(query.Epoch!));
        }
        finally
        {
            KeyListing.Turn.Release();
        }
    }
}

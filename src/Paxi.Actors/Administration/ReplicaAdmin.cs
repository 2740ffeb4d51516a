using System.Text.Json;
using Akka.Actor;
using Paxi.Actors.Backups;
using Paxi.Actors.Compatibility;
using Paxi.Actors.Epochs;
using Paxi.Actors.Epochs.Changes;
using Paxi.Actors.Epochs.KeyGenerations;
using Paxi.Actors.Epochs.Messages;
using Paxi.Actors.Membership;
using Paxi.Actors.Quotas;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Core.Commands;
using Paxi.Remoting.Security;

namespace Paxi.Actors.Administration;

/// <summary>
/// Serves the requests of <see cref="AdminWire"/> for a replica without REST. It sends the replica the same messages as
/// the REST endpoints of a server. The transport has checked the permission, and this class checks
/// <c>epochs.changes</c>. Thread-safe.
/// </summary>
/// <param name="own">The address of the replica's actor system.</param>
internal sealed class ReplicaAdmin(ReplicaStart start, IActorRef replica, Address own)
{
    private const int MaxRequests = 256;

    /// <summary>In Base64, a page still fits into a frame.</summary>
    private const int KeyPageBytes = 2 << 20;

    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_changeTimeout = TimeSpan.FromHours(1);

    private readonly MemberChangeAccess _changes = MemberChanges.Read(start.Settings);
    private int _requests;

    /// <summary>Null without Akka.Cluster.</summary>
    public required IActorRef? Membership { get; init; }

    /// <summary>The epoch of the replica's roles; null until they have started.</summary>
    public required Func<Epoch?> CurrentEpoch { get; init; }

    public required Lazy<RangeSnapshotCursors> RangeSnapshots { get; init; }

    /// <param name="admin">Null until the replica has started.</param>
    public static void Reply(ReplicaAdmin? admin, byte[] request, IActorRef sender)
    {
        var reply = admin?.ServeAsync(request, sender)
            ?? Task.FromResult(AdminWire.Failure(AdminOutcome.Refused, "the replica has not started yet"));
        _ = reply.PipeTo(sender, failure: static fault => AdminWire.Failure(AdminOutcome.Unknown, fault.Message));
    }

    /// <summary>Returns the reply. The work does not run on the caller's thread.</summary>
    public async Task<byte[]> ServeAsync(byte[] request, IActorRef sender)
    {
        if (request.Length is 0 or > AdminWire.MaxRequestBytes || !Enum.IsDefined((AdminOperation)request[0]))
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
            return AdminWire.IsRestricted(operation) && !_changes.Permits(operation, sender, own)
                ? AdminWire.Failure(AdminOutcome.Forbidden, operation == AdminOperation.ChangeMembers
                    ? _changes.Refusal()
                    : $"this request is restricted like a membership change: {_changes.Refusal()}")
                : AdminJson.Write((byte)AdminOutcome.Done, await RunAsync(operation, request).ConfigureAwait(false));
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
            return AdminWire.Failure(AdminOutcome.Unknown, "the replica does not answer");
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

    private static RemoveLostZone Checked(RemoveLostZone removal) =>
        removal.LockTimeToLive.TotalSeconds is >= 0 and <= RemoveLostZone.MaxSeconds
            ? removal
            : throw new JsonException($"the TTL of locks must be from 0 to {RemoveLostZone.MaxSeconds} seconds");

    private Task<object> RunAsync(AdminOperation operation, byte[] request) => operation switch
    {
        AdminOperation.ReadStatus => ReadStatusAsync(),
        AdminOperation.ReadEpoch => AskAsync(PlacementRequest.Instance),
        AdminOperation.ListKeys => ListKeysAsync(AdminJson.Read<KeyNamesRequest>(request)),
        AdminOperation.ReadRangeSnapshot => ReadRangeSnapshotAsync(AdminJson.Read<RangeSnapshotRequest>(request)),
        AdminOperation.ChangeMembers => AskAsync(AdminJson.Read<ChangeMembers>(request), s_changeTimeout),
        AdminOperation.FinishUpgrade => AskAsync(FinishUpgrade.Instance, s_changeTimeout),
        AdminOperation.ChangeQuota => AskAsync(AdminJson.Read<ChangeQuota>(request)),
        AdminOperation.TransferLeadership => AskAsync(AdminJson.Read<TransferLeadership>(request)),
        AdminOperation.RaiseFloors => AskAsync(Checked(AdminJson.Read<RaiseFloors>(request))),
        AdminOperation.Backup => ServeBackupAsync(AdminJson.Read<BackupRequest>(request)),
        AdminOperation.ChangePlacement => ChangePlacementAsync(AdminJson.Read<PlacementChange>(request)),
        AdminOperation.ReadOwner => ReadOwnerAsync(AdminJson.Read<OwnerRequest>(request)),
        AdminOperation.ReadLoss => ReadLossAsync(AdminJson.Read<LossQuery>(request)),
        AdminOperation.RemoveLostZone => AskAsync(Checked(AdminJson.Read<RemoveLostZone>(request)), s_changeTimeout),
        _ => throw new ArgumentOutOfRangeException(nameof(operation)),
    };

    /// <summary>Asks the replica, and forces the continuation off the thread of the roles.</summary>
    private async Task<object> AskAsync(object message, TimeSpan? timeout = null) =>
        await replica.Ask<object>(message, timeout ?? s_askTimeout).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);

    private async Task<object> ReadStatusAsync()
    {
        var view = Membership is null ? null
            : await Membership.Ask<MembershipView>(MembershipQuery.Instance, s_askTimeout).ConfigureAwait(false);
        var status = (ReplicaStatus)await AskAsync(StatusRequest.Instance).ConfigureAwait(false);
        var members = MemberState.Of(start.Quorums.Members, view);
        return new StatusReport(start.Protocol.Name, status, members, CurrentEpoch()) { Release = Releases.Own };
    }

    private async Task<object> ChangePlacementAsync(PlacementChange change)
    {
        var epoch = ((PlacementAnswer)await AskAsync(PlacementRequest.Instance).ConfigureAwait(false)).Epoch;
        return epoch.Number == change.Epoch
            ? await AskAsync(new ChangePlacement(change.Placement), s_changeTimeout).ConfigureAwait(false)
            : ChangeEnded.Refused(epoch, PlacementChange.Outdated(epoch.Number));
    }

    private async Task<object> ReadOwnerAsync(OwnerRequest request)
    {
        if (request.Key.Length is 0 or > KeyValueStore.MaxKeyBytes)
        {
            throw new JsonException($"a key must have 1 to {KeyValueStore.MaxKeyBytes} bytes");
        }

        var query = new OwnerQuery(new ObjectKey(request.Key));
        return KeyOwner.Of((OwnerAnswer)await AskAsync(query).ConfigureAwait(false));
    }

    private async Task<object> ReadLossAsync(LossQuery query)
    {
        var answer = await AskAsync(query).ConfigureAwait(false);
        return answer is ChangeEnded refusal ? throw new IOException(refusal.Error) : answer;
    }

    private async Task<object> ReadRangeSnapshotAsync(RangeSnapshotRequest request) =>
        await RangeSnapshots.Value.ReadAsync(request).ConfigureAwait(false);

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

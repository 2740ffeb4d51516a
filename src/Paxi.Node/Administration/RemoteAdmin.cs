using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Node.Common;
using Paxi.Node.Embedded;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Administration;

/// <summary>
/// Calls a replica's <see cref="ReplicaAdmin"/> over Akka.Remote. A refusal or an unknown outcome is thrown as an
/// <see cref="AdminException"/>.
/// </summary>
internal sealed class RemoteAdmin(AdminConnection connection, TimeSpan timeout, CancellationToken cancellation)
{
    public ClusterInfo Info => connection.Info;

    /// <summary>The settings that this replica has reported.</summary>
    private PaxiSettings Settings => field ??= Info.ForClient($"replica {Info.From}");

    public static AdminException NeedsRest() => new(
        AdminOutcome.Unsupported,
        "this command needs a REST port, which an embedded replica does not have; a server needs paxi.http-address");

    public Task<T> AskAsync<T>(AdminOperation operation, object? arguments = null) =>
        connection.AskAsync<T>(operation, arguments, timeout, cancellation);

    public Task<PlacementAnswer> ReadEpochAsync() => AskAsync<PlacementAnswer>(AdminOperation.ReadEpoch);

    /// <summary>For a custom protocol that is not loaded here, the replica says whether it has floors.</summary>
    public async Task<FloorsStatus> ReadFloorsAsync()
    {
        var promises = KnownProtocols.Named(Settings.Algorithm)?.Promises;
        var answer = promises is { ErasesKeys: false } ? null : await ReadEpochAsync();
        return answer is not null && (promises is not null || answer.StoresFloors)
            ? FloorsStatus.Of(Info.From, answer, Settings.Section, promises?.PlacementRules ?? answer.HasPlacementRules)
            : throw AdminException.Reported(AdminOutcome.Refused, $"{Settings.Algorithm} stores no floors");
    }

    public async Task<PlacementStatus> ReadPlacementAsync() =>
        PlacementStatus.Of(await ReadPlacedEpochAsync(), Settings.Section);

    public async Task<Epoch> ChangeEpochAsync(AdminOperation operation, object? change)
    {
        var ended = await AskAsync<ChangeEnded>(operation, change);
        return ended.Outcome == ChangeOutcome.Done ? ended.Epoch.ToEpoch() : throw AdminException.Reported(
            ended.Outcome == ChangeOutcome.Refused ? AdminOutcome.Refused : AdminOutcome.Unknown, ended.Reason);
    }

    public async Task<PlacementStatus> ChangePlacementAsync(PlacementStatus read, Placement wanted)
    {
        // The request has no digest, so it is compared here.
        var epoch = await ReadPlacedEpochAsync();
        if (!PlacementStatus.IsCurrent(read.Epoch, read.Digest(), epoch, Settings.Section))
        {
            throw new AdminException(AdminOutcome.Refused, PlacementChange.Outdated(epoch.Number));
        }

        await ChangeEpochAsync(AdminOperation.ChangePlacement, new PlacementChange(epoch.Number, wanted));
        try
        {
            return await ReadPlacementAsync();
        }
        catch (AdminException unread)
        {
            // A refusal of this read must not be taken for a refusal of the change.
            throw new AdminException(AdminOutcome.Unknown, unread.Message);
        }
    }

    public async Task<Accepted> ChangeQuotaAsync(ChangeQuota change) =>
        await AskAsync<QuotaChanged>(AdminOperation.ChangeQuota, change) is { Error: { } error }
            ? throw AdminException.Reported(AdminOutcome.Refused, error)
            : new Accepted();

    public async Task<Accepted> RaiseFloorsAsync(RaiseFloors floors) =>
        await AskAsync<ChangeEnded>(AdminOperation.RaiseFloors, floors) is { Outcome: ChangeOutcome.Refused } ended
            ? throw AdminException.Reported(AdminOutcome.Refused, ended.Reason)
            : new Accepted();

    public async Task<LeaderMove> TransferLeadershipAsync(ReplicaId target)
    {
        var result = await AskAsync<TransferResult>(AdminOperation.TransferLeadership, new TransferLeadership(target));
        var text = LeaderTransfer.Explain(result, Info.From, Settings.Algorithm, target);
        return result.Outcome switch
        {
            TransferOutcome.Transferred or TransferOutcome.AlreadyLeader => new(IsDone: true, text),
            TransferOutcome.TimedOut => new(IsDone: false, text),
            _ => throw AdminException.Reported(AdminOutcome.Refused, text),
        };
    }

    private async Task<Epoch> ReadPlacedEpochAsync()
    {
        var answer = KnownProtocols.Named(Settings.Algorithm) is null ? await ReadEpochAsync() : null;
        return PlacementStatus.FindUnsupported(Settings.Algorithm, Settings.Section, answer) is { } reason
            ? throw AdminException.Reported(AdminOutcome.Refused, reason)
            : (answer ?? await ReadEpochAsync()).Epoch;
    }
}

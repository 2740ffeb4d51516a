using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Links;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Administration;

/// <summary>
/// Inspects and changes the local replica. The REST endpoints and <see cref="AdminWireEndpoint"/> are its adapters:
/// each reads its own format, checks its caller, and chooses how long that caller waits.
/// </summary>
/// <param name="timeout">After this time without an answer, a method throws <see cref="AskTimeoutException"/>.</param>
internal sealed class ReplicaAdmin(IActorRef replica, TimeSpan timeout, CancellationToken cancellation = default)
{
    /// <summary>The reason that callers get for an <see cref="AskTimeoutException"/>.</summary>
    public const string NoAnswer = "the replica does not answer";

    /// <param name="known">The replicas that were known at the start.</param>
    /// <param name="membership">Null without Akka.Cluster.</param>
    /// <param name="epoch">The epoch of the replica's roles; null until they have started.</param>
    public async Task<StatusReport> ReadStatusAsync(
        string algorithm, IEnumerable<ReplicaId> known, IActorRef? membership, Func<Epoch?> epoch)
    {
        var view = membership is null ? null : await membership
            .Ask<MembershipView>(MembershipQuery.Instance, timeout, cancellation).ConfigureAwait(false);
        var status = await ReadRolesAsync().ConfigureAwait(false);
        return new StatusReport(algorithm, status, MemberState.Of(known, view), epoch()) { Release = Releases.Own };
    }

    public Task<ReplicaStatus> ReadRolesAsync() => AskAsync<ReplicaStatus>(StatusRequest.Instance);

    public Task<PlacementAnswer> ReadEpochAsync() => AskAsync<PlacementAnswer>(PlacementRequest.Instance);

    public async Task<KeyOwner> ReadOwnerAsync(ObjectKey key) =>
        KeyOwner.Of(await AskAsync<OwnerAnswer>(new OwnerQuery(key)).ConfigureAwait(false));

    /// <exception cref="AdminRefusedException">The zone cannot be removed.</exception>
    public async Task<LossReport> ReadLossAsync(LossQuery query)
    {
        var answer = await AskAsync<object>(query).ConfigureAwait(false);
        return answer as LossReport ?? throw new AdminRefusedException(((ChangeEnded)answer).Error!);
    }

    /// <param name="change">A change of the voters, the feature level or the floors.</param>
    /// <param name="wait">How long to wait for the outcome; null for the usual timeout.</param>
    public Task<ChangeEnded> ChangeEpochAsync(object change, TimeSpan? wait = null) =>
        AskAsync<ChangeEnded>(change, wait);

    /// <param name="wasRead">Whether the caller knows this epoch's rules, so that it undoes no later change.</param>
    public async Task<ChangeEnded> ChangePlacementAsync(Placement placement, Func<Epoch, bool> wasRead, TimeSpan wait)
    {
        var epoch = (await ReadEpochAsync().ConfigureAwait(false)).Epoch;
        return wasRead(epoch)
            ? await ChangeEpochAsync(new ChangePlacement(placement), wait).ConfigureAwait(false)
            : ChangeEnded.Refused(epoch, PlacementChange.Outdated(epoch.Number));
    }

    public Task<BootstrapAnswer> BootstrapAsync(BootstrapRequest request) => AskAsync<BootstrapAnswer>(request);

    public Task<BootstrapAnswer> UploadAsync(UploadPart part) => AskAsync<BootstrapAnswer>(part);

    public Task<QuotaChanged> ChangeQuotaAsync(ChangeQuota change) => AskAsync<QuotaChanged>(change);

    public Task<TransferResult> TransferLeadershipAsync(TransferLeadership request) =>
        AskAsync<TransferResult>(request);

    public Task InjectAsync(Fault fault) => AskAsync<FaultInjected>(new InjectFault(fault));

    /// <summary>Forces the continuation off the thread of the roles.</summary>
    private async Task<T> AskAsync<T>(object message, TimeSpan? wait = null) =>
        await replica.Ask<T>(message, wait ?? timeout, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
}

/// <summary>The replica refuses the request in the cluster's current state. Nothing was done.</summary>
internal sealed class AdminRefusedException(string reason) : IOException(reason);

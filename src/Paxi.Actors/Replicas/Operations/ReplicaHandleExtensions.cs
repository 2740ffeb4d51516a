using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;

namespace Paxi.Actors.Replicas;

/// <summary>Administers a replica of this process.</summary>
public static class ReplicaHandleExtensions
{
    /// <summary>The roles reply sooner, unless they restart or the election timeout is very long.</summary>
    private static readonly TimeSpan s_transferTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Makes another voter the leader, if this replica is the leader. Takes 5 s at most.</summary>
    /// <param name="replica">The leader. Another replica does not forward the request.</param>
    /// <param name="target">The next leader; null for the best voter that is caught up.</param>
    /// <param name="cancellationToken">Ends the wait, but not the transfer.</param>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    public static async Task<TransferResult> TransferLeadershipAsync(
        this ReplicaHandle replica, ReplicaId? target, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(replica);
        try
        {
            return await replica.Replica
                .Ask<TransferResult>(new TransferLeadership(target), s_transferTimeout, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return new TransferResult(TransferOutcome.TimedOut, null);
        }
    }

    /// <summary>
    /// Lets an upgraded cluster use the formats of this release, like <c>paxi upgrade finish</c>. Afterwards, no
    /// replica can be rolled back. It succeeds without a change if there is nothing to finish.
    /// </summary>
    /// <param name="replica">A voter. All other voters must be running this release too.</param>
    /// <param name="cancellationToken">Ends the wait, but not the change.</param>
    /// <returns>Its <see cref="ChangeEnded.Error"/> is null on success. Otherwise the call can be repeated.</returns>
    /// <exception cref="AskTimeoutException">The replica did not answer within a minute.</exception>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    public static Task<ChangeEnded> FinishUpgradeAsync(
        this ReplicaHandle replica, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(replica);
        return replica.Replica.Ask<ChangeEnded>(FinishUpgrade.Instance, TimeSpan.FromMinutes(1), cancellationToken);
    }

    /// <summary>
    /// Prepares an orderly stop: the replica passes its leadership or its objects to other replicas, and declines
    /// transfers. It keeps voting and serving clients in this process, and sends other clients to other replicas. Takes
    /// <see cref="HandOver.Timeout"/> at most. A replica of <c>PaxiExtension</c> does this in Akka's coordinated
    /// shutdown.
    /// </summary>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    public static async Task HandOverAsync(this ReplicaHandle replica, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(replica);
        try
        {
            await replica.Replica.Ask<HandedOver>(HandOver.Instance, HandOver.Timeout, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            // The other replicas recover as they do after a crash.
        }

        replica.Replica.Tell(GatewayActor.RedirectClients.Instance, ActorRefs.NoSender);
    }
}

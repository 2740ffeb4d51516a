using Akka.Actor;
using Paxi.Actors.Gateway;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Tracks a graceful shutdown, in which the replica hands over its leadership and redirects its clients. The roles
/// restart in each epoch, so these steps are repeated for the new roles.
/// </summary>
/// <param name="replica">Receives the proposer's <see cref="HandedOver"/>.</param>
internal sealed class GracefulShutdown(IActorRef replica, IProtocol protocol)
{
    private readonly List<IActorRef> _waiting = [];
    private bool _handsOver;
    private bool _redirectsClients;

    /// <param name="requester">Gets one <see cref="HandedOver"/>.</param>
    /// <param name="roles">Null if the roles are not running.</param>
    /// <param name="isChangingEpoch">Whether they are about to start again, and this replica may then lead.</param>
    public void OnHandOver(IActorRef requester, ReplicaContext? roles, bool isChangingEpoch)
    {
        _handsOver = protocol.HandsOver;
        _waiting.Add(requester);
        if (_handsOver && roles is not null)
        {
            AskProposer(roles);
        }
        else if (!_handsOver || !isChangingEpoch)
        {
            OnHandedOver();
        }
    }

    public void OnHandedOver()
    {
        _waiting.ForEach(requester => requester.Tell(HandedOver.Instance, replica));
        _waiting.Clear();
    }

    /// <param name="roles">Null if the roles are not running.</param>
    public void RedirectClients(ReplicaContext? roles)
    {
        _redirectsClients = true;
        roles?.Role(KernelRoles.Gateway).Tell(GatewayActor.RedirectClients.Instance, replica);
    }

    public void OnRolesStarted(ReplicaContext roles)
    {
        if (_handsOver)
        {
            AskProposer(roles);
        }

        if (_redirectsClients)
        {
            RedirectClients(roles);
        }
    }

    private void AskProposer(ReplicaContext roles) =>
        roles.Role(protocol.ProposerRole).Tell(HandOver.Instance, replica);
}

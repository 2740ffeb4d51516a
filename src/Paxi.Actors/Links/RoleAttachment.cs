using Akka.Actor;
using Paxi.Actors.Gateway;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Links;

/// <summary>A message from the replica for <see cref="RoleAttachment"/>.</summary>
internal interface IRolesEvent : INoSerializationVerificationNeeded;

/// <summary>
/// Connects the links to each start of the replica's roles. The replica sends <c>StartRoles</c> before it creates them,
/// and <c>AttachRoles</c> when they exist. It sends <c>PauseRoles</c> if they stop for a new epoch, and otherwise
/// <c>DetachRoles</c>.
/// </summary>
/// <param name="locator">Null in the simulator.</param>
internal sealed class RoleAttachment(
    LocalReplica local, PeerLinks peers, OutboundBatcher batcher, RoleRouter router, StampExchange stamps,
    PeerLocator? locator)
{
    public void Receive(IRolesEvent message, ActorSystem system)
    {
        switch (message)
        {
            case LinksActor.AttachEpochs attach:
                local.Epochs = attach.Epochs;
                break;
            case LinksActor.StartRoles start:
                OnStart(start, ClusterIds.Find(system));
                break;
            case LinksActor.AttachRoles attach:
                local.Attach(attach.Context);
                router.OnRolesAttached();
                stamps.StartKeepalives();
                break;
            case LinksActor.PauseRoles:
                local.Roles?.Role(KernelRoles.Gateway).Tell(GatewayActor.EpochEnds.Instance);

                // The queues may hold the heartbeats from which the peers learn the next epoch.
                batcher.Flush();
                Detach(isPause: true);
                break;
            case LinksActor.DetachRoles:
                Detach(isPause: false);
                break;
        }
    }

    private void OnStart(LinksActor.StartRoles start, ClusterIds? ids)
    {
        // A node that joins knows its cluster ID before it has an epoch.
        ids?.SetOwn(start.Cluster);
        local.Start(start, ids is { IsNode: true } ? ids.Own : start.Cluster);
        peers.Add(start.Members.AsSpan());
        start.Guard?.SetEpoch(start.Cluster, start.Voters, local.Identity is { } identity ? identity.JournalOf : null);
        stamps.ScheduleRequests();
        if (start is { Guard: { } guard, Contacts: { } contacts })
        {
            locator?.Start(guard, start.AcceptsAnyJournal ? null : start.Stored, contacts.Timeout);
        }
    }

    private void Detach(bool isPause)
    {
        local.Detach(isPause);
        router.OnRolesDetached();
        batcher.Discard();
    }
}

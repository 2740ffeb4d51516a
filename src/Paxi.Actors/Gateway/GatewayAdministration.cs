using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Gateway;

/// <summary>Answers the requests that an operator or the replica sends to the gateway.</summary>
/// <param name="quota">Null if the replica has no quota.</param>
/// <param name="statusOfStages">Returns the entries that the gateway's stages add to its status.</param>
internal sealed class GatewayAdministration(
    ReplicaContext context, IProtocol protocol, RequestRouter router, ReplyRouter replies, QuotaAdmission? quota,
    Func<IEnumerable<KeyValuePair<string, string>>> statusOfStages)
{
    public void Receive(object request, IActorRef sender, IActorRef self)
    {
        switch (request)
        {
            case StatusQuery:
                var disks = ClusterDisks.StatusOf(context);
                sender.Tell(new RoleStatus(KernelRoles.Gateway, [.. statusOfStages(), .. disks]), self);
                break;
            case OwnerQuery when protocol.ProposesAnywhere:
                context.Role(protocol.ProposerRole).Tell(request, sender);
                break;
            case OwnerQuery:
                sender.Tell(new OwnerAnswer(router.Leader, router.Ballot), self);
                break;
            case TrafficReport traffic:
                sender.Tell(replies.WithClients(traffic) with { LastMove = context.LastMove.Value }, self);
                break;
            case ChangeQuota change:
                sender.Tell(quota?.Cluster.Change(change) ?? new QuotaChanged("this replica has no quota"), self);
                break;
        }
    }
}

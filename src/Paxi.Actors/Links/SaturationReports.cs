using Akka.Actor;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Links;

/// <summary>
/// Keeps <see cref="LinkSaturation"/> up to date at both ends of a link, and informs the gateway. Only the receiver can
/// measure that a link is saturated, so it tells the sender.
/// </summary>
/// <param name="remote">Null in the simulator.</param>
internal sealed class SaturationReports(
    LocalReplica local, PeerLinks peers, EnvelopeSender outgoing, AkkaTransport? remote)
{
    /// <summary>Handles a measurement of the local transport.</summary>
    public void Receive(ISaturationMessage message)
    {
        switch (message)
        {
            case ConnectionSaturated connection:
                remote?.ReplicasAt(connection.Peer).ToList().ForEach(ReportTo);
                break;
            case LinkSaturated saturated:
                ReportTo(saturated.Peer);
                break;
        }
    }

    /// <summary>The peer has measured that this replica's messages saturate the link.</summary>
    public void OnReportFrom(ReplicaId peer) => Record(peer, isInbound: false);

    private void ReportTo(ReplicaId peer)
    {
        if (local.Roles is not null && peers.TryGet(peer, out var link))
        {
            Record(peer, isInbound: true);
            outgoing.SendSaturationReport(link);
        }
    }

    private void Record(ReplicaId peer, bool isInbound)
    {
        local.Saturation.Record(peer, local.Now, isInbound);
        local.Roles?.Role(KernelRoles.Gateway).Tell(new LinkSaturated(peer), ActorRefs.NoSender);
    }
}

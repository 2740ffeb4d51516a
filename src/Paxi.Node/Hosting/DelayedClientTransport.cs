using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Links;

namespace Paxi.Node.Hosting;

/// <summary>
/// Emulates the latency between a node's own client and a replica in another region. Client traffic bypasses the
/// delayed links between replicas, so each request is held for the whole round trip.
/// </summary>
internal sealed class DelayedClientTransport(
    IClientTransport inner, IScheduler scheduler, Func<ReplicaId, TimeSpan> roundTrip) : IClientTransport
{
    public void Send(ReplicaId to, ClientRequests requests, IActorRef from)
    {
        var delay = roundTrip(to);
        if (delay > TimeSpan.Zero)
        {
            scheduler.Advanced.ScheduleOnce(delay, () => inner.Send(to, requests, from));
        }
        else
        {
            inner.Send(to, requests, from);
        }
    }
}

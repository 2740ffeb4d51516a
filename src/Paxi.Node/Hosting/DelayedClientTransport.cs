using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Links;

namespace Paxi.Node.Hosting;

/// <summary>
/// Makes a node's own client pay for the distance to a replica in another region, such as the leader. Its requests do
/// not pass the links, and replies go straight to the client actor, so each request waits for the whole round trip.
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

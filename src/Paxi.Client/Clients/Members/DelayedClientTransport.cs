using Akka.Actor;
using Paxi.Actors.Links;

namespace Paxi.Actors.Clients;

/// <summary>
/// Holds each request for a time, to emulate the distance to a replica in another region. The traffic of clients
/// bypasses the delayed links between replicas.
/// </summary>
internal sealed class DelayedClientTransport(
    IClientTransport inner, IScheduler scheduler, Func<ReplicaId, TimeSpan> delayTo) : IClientTransport
{
    public void Send(ReplicaId to, ClientRequests requests, IActorRef from)
    {
        var delay = delayTo(to);
        if (delay > TimeSpan.Zero)
        {
            SendAfter(delay, to, requests, from);
        }
        else
        {
            inner.Send(to, requests, from);
        }
    }

    /// <summary>This is a separate method so that requests without a delay do not allocate the closure.</summary>
    private void SendAfter(TimeSpan delay, ReplicaId to, ClientRequests requests, IActorRef from) =>
        scheduler.Advanced.ScheduleOnce(delay, () => inner.Send(to, requests, from));
}

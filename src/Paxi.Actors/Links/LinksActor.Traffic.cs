using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Links;

/// <content>For whoever looks on. Nothing here happens unasked.</content>
public sealed partial class LinksActor
{
    private static readonly TimeSpan s_maxProbeDelay = TimeSpan.FromSeconds(10);

    /// <summary>The gateway, where there is one, adds its part and answers.</summary>
    private void ReportTraffic()
    {
        var now = Context.System.Scheduler.MonotonicClock;
        var links = _links.Select(link => new LinkTraffic(link.Peer, link.Sent, link.Dropped, link.DelayAt(now), link.LossAt(now)));
        (_roles?.Role(KernelRoles.Gateway) ?? Sender).Tell(new TrafficReport([.. links], null), Sender);
    }

    private void Carry(LinkProbe probe)
    {
        var now = Context.System.Scheduler.MonotonicClock;
        if (!_byId.TryGetValue(probe.Peer, out var link) || link.Loses(now, _random) || link.IsFull)
        {
            return;
        }

        var delay = DelayOf(link, now);
        if (delay <= TimeSpan.Zero)
        {
            probe.Recipient.Tell(probe.Message, ActorRefs.NoSender);
        }
        else if (delay <= s_maxProbeDelay)
        {
            Context.System.Scheduler.ScheduleTellOnce(delay, probe.Recipient, probe.Message, ActorRefs.NoSender);
        }
    }
}

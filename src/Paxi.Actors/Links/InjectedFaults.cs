using Akka.Actor;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Links;

/// <summary>
/// The loss and delay that tests and operators inject into the links. Faults are injected above the transport, so that
/// they work alike in production and simulation, and never affect Akka.Cluster's heartbeats.
/// </summary>
internal sealed class InjectedFaults(LocalReplica local, PeerLinks peers, Random random, IScheduler scheduler)
{
    private static readonly TimeSpan s_maxProbeDelay = TimeSpan.FromSeconds(10);

    /// <inheritdoc cref="Replicas.ReplicaStart.LinkDelay"/>
    private Func<ReplicaId, TimeSpan>? _baseDelay;

    public void Receive(IFaultMessage message)
    {
        switch (message)
        {
            case InjectFault inject:
                peers.Inject(inject.Fault, local.Now);
                break;
            case LinksActor.SetBaseDelay delay:
                _baseDelay = delay.ToPeer;
                break;
            case LinkProbe probe:
                SendProbe(probe);
                break;
        }
    }

    /// <summary>Whether an envelope that is sent now is lost.</summary>
    public bool Drops(PeerLink link, TimeSpan now) => link.Drops(now, random);

    /// <summary>The delay of an envelope that is sent now.</summary>
    public TimeSpan DelayOf(PeerLink link, TimeSpan now) =>
        link.DelayAt(now) + (_baseDelay?.Invoke(link.Peer) ?? TimeSpan.Zero);

    /// <summary>Delivers a probe with the same loss and delay as an envelope on that link.</summary>
    private void SendProbe(LinkProbe probe)
    {
        var now = local.Now;
        if (!peers.TryGet(probe.Peer, out var link) || Drops(link, now) || link.IsBlocked)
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
            scheduler.ScheduleTellOnce(delay, probe.Recipient, probe.Message, ActorRefs.NoSender);
        }
    }
}

using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Paxi.Actors.Remoting;
using Xunit;

namespace Paxi.Actors.Tests.Remoting;

public sealed class QuarantineBackoffTests
{
    [Fact]
    public void Messages_are_dropped_only_between_a_failure_to_reach_a_quarantined_peer_and_its_return()
    {
        using var system = ActorSystem.Create("shop", "akka { loglevel = OFF, remote.retry-gate-closed-for = 60m }");
        var (own, peer) = (new Address("akka.tcp", "shop", "own", 1), new Address("akka.tcp", "shop", "peer", 2));
        var gate = QuarantineBackoff.GateOf(system, peer);
        var failed = new AssociationErrorEvent(new IOException("refused"), own, peer, false, LogLevel.WarningLevel);
        var connected = new AssociatedEvent(own, peer, true);

        Assert.False(IsClosedAfter(failed));
        Assert.False(IsClosedAfter(connected));

        // A process that restarts quickly is connected before its predecessor is quarantined.
        Assert.False(IsClosedAfter(new QuarantinedEvent(peer, 7)));
        Assert.True(IsClosedAfter(failed));
        Assert.False(IsClosedAfter(connected));

        bool IsClosedAfter(RemotingLifecycleEvent change)
        {
            system.EventStream.Publish(change);
            return gate.IsClosed;
        }
    }
}

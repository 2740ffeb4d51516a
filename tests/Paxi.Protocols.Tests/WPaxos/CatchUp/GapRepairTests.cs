using Paxi.Actors.Links;
using Paxi.Protocols.Tests.Paxos;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

public sealed class GapRepairTests : RoleSpec
{
    private readonly LinkSaturation _saturation;

    public GapRepairTests()
        : this(new LinkSaturation())
    {
    }

    private GapRepairTests(LinkSaturation links)
        : base(WPaxosRoles.Peers, protocol: WPaxosProtocol.WPaxos, adjust: own => own with { Saturation = links }) =>
        _saturation = links;

    [Fact]
    public void A_saturated_link_that_delivers_in_bursts_and_loses_messages_gets_few_requests()
    {
        var requests = new List<RecentRequest>();
        for (var second = 1UL; second <= 100; second++)
        {
            Receive(new PeerHeartbeat(Second, 1, second));
            Tell(new AnnouncementsChecked(new Announced(Second, 1, 1, 1), false, IsNewStart: false, IsRepeated: false));
            for (var step = 0; step < 10; step++)
            {
                _saturation.Record(Second, Node.System.ActorSystem.Scheduler.MonotonicClock, isInbound: true);
                Receive(new PeerHeartbeat(Third, 0, 0));
                Advance(100);
                foreach (var request in Sent<RecentRequest>(Second))
                {
                    requests.Add(request);
                    Receive(new RecentSlots(Second, request.Number, IsComplete: true, []));
                }
            }
        }

        Assert.InRange(requests.Count, 1, 8);
        Assert.All(requests, static request => Assert.InRange(request.Milliseconds, 0, 35_000));
    }
}

using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

public sealed class DecisionBacklogTests
{
    [Fact]
    public void The_decisions_that_wait_for_a_stalled_link_take_bounded_memory()
    {
        var (from, transport) = (new ReplicaId(1, 1), new LinkBytes());
        var batch = BatchWriter.Block(1, 1, [(1, new byte[1 << 20])]);
        var decided = new Decided(from, [new Proposal(new Place(new ObjectKey("k"), new Ballot(1, from), 1), batch)]);
        var (backlog, unsent) = (new LinkBacklog(transport), new OutgoingMessages(transport));
        unsent.Enqueue(decided);
        unsent.Hand();
        backlog.OnSent(new Envelope(from, 0, unsent));

        for (var count = 0; count < 40; count++)
        {
            Assert.True(backlog.TrySetAside(decided, TimeSpan.Zero));
            if (backlog.TakeAside(TimeSpan.Zero, out var mustOmit) is not null)
            {
                Assert.True(mustOmit);
            }
        }

        Assert.InRange(backlog.Bytes, PeerLink.MaxBytes - decided.SizeHint, PeerLink.MaxBytes);
    }
}

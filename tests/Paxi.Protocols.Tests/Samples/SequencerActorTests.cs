using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Tests.Paxos;
using SequencerSample;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

/// <summary>The role of the sequencer by itself.</summary>
public sealed class SequencerActorTests() : RoleSpec(SequencerProtocol.Log, protocol: new SequencerProtocol())
{
    [Fact]
    public void A_slow_disk_does_not_fill_the_memory()
    {
        var batch = new Batch(1, new byte[1 << 20]);
        Node.Disk.Stall(TimeSpan.FromMilliseconds(100));
        for (var count = 0; count < 100; count++)
        {
            Tell(new Propose(batch));
        }

        Assert.Equal(36, Told<ProposalRefused>().Count);
        Advance(200);
        Tell(new Propose(batch));
        Assert.Empty(Told<ProposalRefused>());
    }
}

using System.Runtime.CompilerServices;
using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>Epochs do not add up in memory.</summary>
public sealed class FormerLearnerTests() : RoleSpec(PaxosRoles.Learner)
{
    [Fact]
    public void Reads_that_waited_at_the_learner_of_an_earlier_epoch_are_garbage_collected()
    {
        var read = Wait();
        for (var epoch = 0; epoch < 5; epoch++)
        {
            NextEpoch();
            Advance(1_000);
        }

        GC.Collect();
        Assert.False(read.IsAlive);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private WeakReference Wait()
    {
        var batch = Batch("read");
        Tell(new ReadAt(batch, 1, TimeSpan.MaxValue));
        return new WeakReference(batch);
    }
}

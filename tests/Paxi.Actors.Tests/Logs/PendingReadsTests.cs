using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Xunit;
using static Paxi.Actors.Tests.Logs.TestLearner;

namespace Paxi.Actors.Tests.Logs;

public sealed class PendingReadsTests : IDisposable
{
    private readonly TestLearner _host = new(A);
    private readonly List<ReadAt> _answered = [];
    private readonly PendingReads _reads;
    private long _executed;

    public PendingReadsTests() =>
        _reads = new PendingReads(_host, TimeSpan.FromSeconds(1), slot => slot <= _executed, _answered.Add);

    public void Dispose() => _host.Dispose();

    [Fact]
    public void Reads_are_answered_in_the_order_of_slots_and_then_of_arrival()
    {
        ReadAt[] reads = [Read(2), Read(1), Read(3), Read(2), Read(0)];
        Array.ForEach(reads, _reads.Add);
        _executed = 2;
        _reads.AnswerReady();
        Assert.Equal([reads[4], reads[1], reads[0], reads[3]], _answered);
        Assert.Equal(1, _reads.Count);
    }

    [Fact]
    public void Only_the_reads_past_their_deadline_expire()
    {
        ReadAt[] reads = [Read(1, deadline: 5), Read(2, deadline: 1)];
        Array.ForEach(reads, _reads.Add);
        _host.Timers.Clear();
        _host.Now = TimeSpan.FromSeconds(1);
        _reads.Expire();
        Assert.Same(reads[1].Batch, Assert.Single(_host.Take<ReadsRefused>(KernelRoles.Gateway)).Batch);
        Assert.Contains(typeof(ReadTimeout), _host.Timers.Keys);
        _executed = 2;
        _reads.AnswerReady();
        Assert.Equal([reads[0]], _answered);
    }

    [Fact]
    public void A_full_queue_refuses_a_read()
    {
        Enumerable.Repeat(Read(1), PendingReads.MaxCount + 1).ToList().ForEach(_reads.Add);
        Assert.Single(_host.Take<ReadsRefused>());
        Assert.Equal(PendingReads.MaxCount, _reads.Count);
    }

    private static ReadAt Read(long slot, int deadline = 9) =>
        new(Entry(2, "read").Batch, slot, TimeSpan.FromSeconds(deadline));
}

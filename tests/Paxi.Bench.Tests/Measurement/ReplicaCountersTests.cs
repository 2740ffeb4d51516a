using Paxi.Actors;
using Paxi.Bench.Measurement;
using Xunit;

namespace Paxi.Bench.Tests.Measurement;

public sealed class ReplicaCountersTests
{
    [Fact]
    public void Counts_are_summed_and_links_kept_apart()
    {
        var before = (ReplicaCount[])[Count(1, ("links.sent", 10), ("links.sent.1.2", 10), ("links.bytes.1.2", 100)), Count(2, ("links.sent", 4), ("links.sent.1.1", 4))];
        var after = (ReplicaCount[])[Count(1, ("links.sent", 25), ("links.sent.1.2", 25), ("links.bytes.1.2", 350)), Count(2, ("links.sent", 5), ("links.sent.1.1", 5))];
        Assert.Equal([new KeyValuePair<string, long>("links.sent", 16)], ReplicaCounters.Difference(before, after));
        Assert.Equal([new LinkUse("1.1", "1.2", 15, 250), new LinkUse("1.2", "1.1", 1, 0)], ReplicaCounters.Links(before, after));
    }

    [Fact]
    public void A_restarted_replica_counts_from_zero_and_a_silent_one_is_omitted()
    {
        var before = (ReplicaCount[])[Count(1, ("links.sent", 10)), Count(2, ("links.sent", 100))];
        var after = (ReplicaCount[])[Count(1, ("links.sent", 3)), Count(3, ("links.sent", 7))];
        Assert.Equal([new KeyValuePair<string, long>("links.sent", 3)], ReplicaCounters.Difference(before, after));
    }

    [Fact]
    public void Processes_that_were_there_before_say_what_they_use_and_one_of_several_replicas_counts_once()
    {
        var before = (ReplicaProcess[])[Process(1, "a", 100, 2.5), Process(2, "a", 100, 2.5), Process(3, "b", 100, 7), Process(4, "b", 7, 9)];
        var after = (ReplicaProcess[])[Process(1, "a", 100, 3.5), Process(2, "a", 100, 3.6), Process(3, "b", 100, 9), Process(4, "b", 200, 1)];
        Assert.Equal(
            [new ProcessUse("1.1..1.2", TimeSpan.FromSeconds(1), TimeSpan.Zero, 5_000_000), new ProcessUse("1.3", TimeSpan.FromSeconds(2), TimeSpan.Zero, 5_000_000)],
            ReplicaProcess.Difference(before, after));
        Assert.Null(ReplicaProcess.Parse(new ReplicaId(1, 1), "a", "paxi_commands_total 3"));
    }

    private static ReplicaProcess Process(ushort node, string host, double start, double processor) => ReplicaProcess.Parse(new ReplicaId(1, node), host, FormattableString.Invariant(
        $"# TYPE process_cpu_seconds_total counter\nprocess_cpu_seconds_total {processor}\nprocess_start_time_seconds {start}\nprocess_working_set_bytes 5E+06\n"))!;

    private static ReplicaCount Count(ushort node, params (string Name, long Count)[] counters) =>
        new(new ReplicaId(1, node), counters.ToDictionary(static counter => counter.Name, static counter => counter.Count));
}

using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Tests;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// Replicas with starved processors get many jobs at once. A job moves to a new key in a transaction. Times are
/// virtual.
/// </summary>
[Trait("Category", "swarm")]
public sealed class TransactionBacklogTests
{
    private const string Homes = """steal.homes { "1/" = 1, "2/" = 2, "3/" = 3 }""";

    [Fact]
    public void Transactions_that_only_wait_for_the_processor_are_not_aborted()
    {
        const int Jobs = 500;
        using var cluster = new ThreeRegionCluster("client.timeout = 60s");
        cluster.Create(Ohio, "2/running/", Jobs);

        Run(cluster, TimeSpan.FromMicroseconds(250), inFlight: Jobs,
            [.. Enumerable.Range(0, Jobs).Select(static job => (Ohio, Move(Ohio, job)))]);

        Assert.Equal(0, cluster.Count(Ohio, "failed"));
    }

    [ExtendedFact]
    public void A_backlog_on_a_shared_counter_drains_at_no_less_than_half_the_paced_rate()
    {
        var paced = FinishWithSharedCounter(inFlight: 48);

        Assert.All([96, 200, 900], count => Assert.InRange(FinishWithSharedCounter(count), TimeSpan.Zero, 2 * paced));
    }

    private static TimeSpan FinishWithSharedCounter(int inFlight)
    {
        const int JobsPerZone = 300;
        int[] zones = [California, Ohio, Virginia];
        using var cluster = new ThreeRegionCluster($"client.timeout = 60s\n{Homes}");
        Array.ForEach(zones, zone => cluster.Create(zone, $"{zone}/running/", JobsPerZone));
        return Run(cluster, TimeSpan.FromMicroseconds(200), inFlight,
        [
            .. from job in Enumerable.Range(0, JobsPerZone)
               from zone in zones
               select (zone, Move(zone, job, new Add("count", 1))),
        ]);
    }

    private static Conditional Move(int zone, int job, params StoreOperation[] more) => new(
        [Condition.Present($"{zone}/running/{job}")],
        [new DeleteRange(KeyRange.Of($"{zone}/running/{job}")), new Put($"{zone}/done/{job}", "ok"), .. more],
        []);

    /// <summary>Asserts that all jobs finish, and returns how long that takes.</summary>
    /// <param name="cost">The time that an actor of a replica needs for a message.</param>
    private static TimeSpan Run(
        ThreeRegionCluster cluster, TimeSpan cost, int inFlight, (int Zone, Conditional Command)[] jobs)
    {
        var world = cluster.Simulated.World;
        var processors = cluster.Simulated.Nodes.Select(node => new SlowProcessor(node.System, cost)).ToList();
        var unsent = new Queue<(int Zone, Conditional Command)>(jobs);
        var outcomes = new List<Outcome>();
        var began = world.Now;
        processors.ForEach(static processor => processor.Start());
        for (var sent = 0; sent < inFlight; sent++)
        {
            SendNext();
        }

        world.Run(() => outcomes.Count == jobs.Length, TimeSpan.FromSeconds(60));
        var duration = world.Now - began;
        processors.ForEach(static processor => processor.Stop());
        cluster.Advance(2);
        Assert.Equal(jobs.Length, outcomes.Count(static outcome => outcome == Outcome.Done));
        return duration;

        void SendNext()
        {
            if (unsent.TryDequeue(out var job))
            {
                cluster.ClientIn(job.Zone).Send(job.Command, reply =>
                {
                    outcomes.Add(reply.Outcome);
                    SendNext();
                });
            }
        }
    }
}

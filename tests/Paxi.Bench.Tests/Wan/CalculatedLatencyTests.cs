using Paxi.Actors.Links;
using Paxi.Bench.Wan;
using Paxi.Protocols;
using Paxi.Protocols.Raft;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Bench.Tests.Wan;

/// <summary>Without jitter, each latency is a sum of round trips and message costs, so it must match exactly.</summary>
[Trait("Category", "medium")]
public sealed class CalculatedLatencyTests
{
    private const int KeysEach = 10;

    // The round trips within the regions.
    private const double A = 1;
    private const double B = 2;
    private const double C = 3;

    // The round trips between them, which are the means of the two directions.
    private const double AB = 20;
    private const double AC = 60;
    private const double BC = 50;

    private static readonly RegionMatrix s_matrix = RegionMatrix.FromCsv("measured", """
        ,A,B,C
        A,1,19,63
        B,21,2,50
        C,57,50,3
        """);

    /// <summary>The protocol, its settings, and the latencies of reads and of writes in A, B and C.</summary>
    public static TheoryData<string, string, double[], double[]> Protocols
    {
        get
        {
            // The leader is in A, and its nearest follower is in B.
            double[] toLeader = [A, AB, AC];
            double[] throughLeader = [A + AB, AB + AB, AC + AB];
            double[] local = [A, B, C];
            double[] withNearest = [A + AB, B + AB, C + BC];
            return new()
            {
                { "paxos", "", throughLeader, throughLeader },
                { "paxos", "read = leader", toLeader, throughLeader },
                { "raft", "", throughLeader, throughLeader },
                { "epaxos", "", withNearest, withNearest },
                { "wpaxos", "grid.fz = 0", local, local },
                { "wpaxos", "grid.fz = 1", withNearest, withNearest },
                { "wpaxos", "grid.fz = 1, read = leader", local, withNearest },
            };
        }
    }

    /// <summary>There is no warm-up, and most operations are the first of their client.</summary>
    [Theory]
    [MemberData(nameof(Protocols))]
    public void At_a_low_rate_every_operation_takes_its_round_trips(
        string protocol, string configuration, double[] reads, double[] writes) =>
        AssertLatencies(Settings(protocol, configuration, rate: 1, seconds: 12), reads, writes);

    [Theory]
    [MemberData(nameof(Protocols))]
    public void At_a_high_rate_every_operation_takes_its_round_trips(
        string protocol, string configuration, double[] reads, double[] writes) =>
        AssertLatencies(Settings(protocol, configuration, rate: 100, seconds: 0.5), reads, writes);

    /// <summary>Each client pauses for longer than the five minutes after which it would reopen its session.</summary>
    [Fact]
    public void A_long_pause_adds_no_round_trip()
    {
        var settings = Settings("epaxos", "heartbeat-interval = 2s, election-timeout = 10s", 0.03, seconds: 600);
        AssertLatencies(settings, [A + AB, B + AB, C + BC], [A + AB, B + AB, C + BC]);
    }

    /// <summary>
    /// The leader in C sends to A first, and then to B, whose vote it needs. <c>paxos</c> calls Broadcast, and
    /// <c>raft</c> calls Send for each follower. The median omits the writes that wait behind a heartbeat.
    /// </summary>
    [Theory]
    [InlineData("paxos", 100, 0, 0)]
    [InlineData("paxos", 100, 30, 0)]
    [InlineData("paxos", 100, 0, 7)]
    [InlineData("raft", 100, 0, 7)]
    [InlineData("raft", 0, 0, 7)]
    public void A_write_pays_for_its_request_proposal_vote_and_reply(string protocol, int read, int write, int send)
    {
        var costs = new MessageCosts(
            TimeSpan.FromMicroseconds(read), TimeSpan.FromMicroseconds(write), TimeSpan.FromMicroseconds(send));
        var samples = WanExperiment.Run(Settings(protocol, "", rate: 2, seconds: 8) with
        {
            Workload = WanWorkload.Local(3, 1, new() { K = KeysEach, W = 1 }),
            LeaderRegion = 2,
            AskingRegion = 2,
            Costs = costs,
        }).Samples;

        // Replicas read the request, the proposal and the vote, and write the proposal, the vote and the reply.
        // The proposal has two receivers.
        var expected = TimeSpan.FromMilliseconds(C + BC) + (3 * costs.Read) + (3 * costs.Write) + (4 * costs.Send);
        Assert.Equal(expected.TotalMilliseconds, samples.Percentile(50));
    }

    [Fact]
    public void The_model_of_the_paper_writes_equal_messages_once_even_if_they_are_separate_objects()
    {
        var costs = new MessageCosts(TimeSpan.Zero, Write: TimeSpan.FromTicks(100), Send: TimeSpan.FromTicks(1));
        using var cluster = new SimulatedCluster(
            ProtocolList.Find("raft"), new ClusterOptions { Network = new NetworkOptions { ReplicaCosts = costs } });
        cluster.Start();

        long Departure(string to, long term)
        {
            var link = cluster.Network.Link("1.1", to);
            var envelope = new Envelope(cluster.Replicas[0], 0, [new PreVoteReply(term, Granted: false)]);
            return link.From.Processor!.Write(new NetworkDelivery(cluster.Network, link, envelope, null, null, null));
        }

        var first = Departure("1.2", term: 7);
        Assert.Equal(first + 1, Departure("1.3", term: 7));
        Assert.Equal(first + 102, Departure("1.3", term: 8));
    }

    [Fact]
    public void The_owners_have_only_the_keys_of_the_workload()
    {
        var run = WanExperiment.Run(Settings("wpaxos", "", rate: 1, seconds: 1)).Run;
        Assert.Equal([KeysEach], run.Ownership.Select(static sample => sample.Objects).Distinct());
    }

    private static void AssertLatencies(WanSettings settings, double[] reads, double[] writes)
    {
        var samples = WanExperiment.Run(settings).Samples;
        Assert.All(samples.All, static sample => Assert.Equal(WanOutcome.Done, sample.Outcome));
        Assert.Equal(reads.Index(), Latencies(WanOperation.Read));
        Assert.Equal(writes.Index(), Latencies(WanOperation.Write));

        IEnumerable<(int, double)> Latencies(WanOperation operation) => samples.All
            .Where(sample => sample.Operation == operation)
            .Select(static sample => (sample.Region, sample.Milliseconds)).Distinct().Order();
    }

    private static WanSettings Settings(string protocol, string configuration, double rate, double seconds) => new()
    {
        Protocol = ProtocolList.Find(protocol),
        Configuration = configuration,
        Matrix = s_matrix,
        Distances = new WanDistances(LocalSigma: 0),
        Nodes = 1,
        Clients = 12,
        LeaderRegion = 0,
        Workload = WanWorkload.Local(3, 1, new() { K = KeysEach }),
        Preload = [.. Enumerable.Range(0, 3).Select(static home => new WanPreload(home, home * KeysEach, KeysEach))],
        Rate = rate,
        WarmUp = TimeSpan.Zero,
        Length = TimeSpan.FromSeconds(seconds),
    };
}

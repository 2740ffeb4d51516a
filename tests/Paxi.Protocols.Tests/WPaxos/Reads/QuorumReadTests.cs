using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;
using Put = Paxi.Actors.Store.Put;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Reads of a key that another zone owns and keeps.</summary>
[Trait("Category", "medium")]
public sealed class QuorumReadTests
{
    private const string NoMoves = "steal.policy = null";
    private static readonly Get s_read = new("k");

    [Theory]
    [InlineData("", 1, California, Virginia, 11, true)]
    [InlineData("", 1, California, Ohio, 11, true)]
    [InlineData("", 1, Virginia, California, 49, true)]
    [InlineData("", 3, California, Virginia, 11, true)]
    [InlineData("", 1, Ohio, Virginia, 11, false)]
    [InlineData("read = log", 1, Ohio, Virginia, 11, true)]
    [InlineData("grid.fz = 0", 1, California, Virginia, 60, false)]
    public void A_read_asks_the_quorum_if_that_is_faster(
        string settings, int nodes, int owner, int reader, int milliseconds, bool asksQuorum)
    {
        using var cluster = Start(owner, reader, settings, nodes);

        Assert.InRange(cluster.Time(reader, s_read), milliseconds, milliseconds + 2);
        Assert.Equal(asksQuorum, cluster.Count(reader, "quorum-reads") > 0);
    }

    [Fact]
    public void A_reader_that_has_missed_a_write_gets_it_from_the_owner()
    {
        using var cluster = Start(California, Virginia);
        cluster.Do(California, Write("k", 2));

        Assert.Equal([2], cluster.Do(Virginia, s_read).Value!.Value.ToArray());
        Assert.Equal(1, cluster.Count(Virginia, "quorum-reads-failed"));
    }

    [Fact]
    public void A_read_needs_neither_the_owner_nor_the_nearest_zone()
    {
        using var cluster = Start(California, Virginia);
        var (california, ohio) = (new ReplicaId(California, 1), new ReplicaId(Ohio, 1));
        var toCalifornia = cluster.Simulated.Network.Link(new ReplicaId(Virginia, 1), california);
        toCalifornia.IsCut = true;
        Assert.InRange(cluster.Time(Virginia, s_read), 11, 13);

        toCalifornia.IsCut = false;
        cluster.Simulated.Node(ohio).Crash();
        Assert.InRange(cluster.Time(Virginia, s_read), 60, 62);
    }

    [Fact]
    public void A_key_that_is_written_all_the_time_is_read_nearly_as_fast_as_from_its_owner()
    {
        using var cluster = Start(Virginia, California);
        WriteAgain();

        var mean = Enumerable.Range(0, 200).Average(_ => cluster.Time(California, s_read));

        Assert.InRange(mean, 49, 1.04 * 60);

        void WriteAgain() => cluster.ClientIn(Virginia).Send(Write("k"), _ => WriteAgain());
    }

    [Fact]
    public void Quorum_reads_of_a_busy_key_count_for_the_policy()
    {
        using var cluster = Start(California, Virginia, "steal.policy = majority");
        for (var read = 0; read < 40; read++)
        {
            cluster.Do(Virginia, s_read);
            cluster.Advance(0.1);
        }

        Assert.InRange(cluster.Count(Virginia, "quorum-reads"), 15, 35);
        Assert.Equal(Virginia, cluster.ZoneOf("k"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_key_that_a_committed_transaction_holds_is_stale_only_with_the_planted_bug(bool isPlanted)
    {
        Predicate<object> isLost = static _ => false;
        var plants = WPaxosBugs.Owners(Seams.Hands(
            context => TwoPhaseWriter.Install(context).Sending((_, message) => isLost(message) ? null : message)));
        plants = isPlanted ? plants.AddRange(QuorumReadBugs.IgnoresHolds) : plants;
        var protocol = new PlantedProtocol(QuorumReadBugs.All[0] with { Plants = plants });
        using var cluster = Start(California, Virginia, "read = log", protocol: protocol);
        cluster.Simulated.Tolerates = isPlanted ? Tolerated.Everything : default;
        cluster.Do(California, Write("a"));
        cluster.Do(California, new Put("k", new byte[] { 1 }));
        cluster.Advance(1);

        // The first proposal for the key is the hold, and the next one is the release.
        long? hold = null;
        isLost = message => message is Accepts accepts && accepts.Proposals.Any(
            one => one.Place.Object.Span.SequenceEqual("k"u8) && one.Place.Slot > (hold ??= one.Place.Slot));
        var transaction = new Conditional([], [new Put("a", new byte[] { 2 }), new Put("k", new byte[] { 2 })], []);
        cluster.ClientIn(California).Send(transaction, static _ => { });
        cluster.Advance(1);
        Assert.Equal([2], cluster.Do(California, new Get("a") { Mode = ReadMode.Any }).Value!.Value.ToArray());

        isLost = static _ => false;
        Assert.Equal(isPlanted ? 1 : 2, cluster.Do(Virginia, s_read).Value!.Value.Span[0]);
    }

    [Fact]
    public void An_acknowledged_transaction_is_read_although_its_decision_is_not_announced()
    {
        var plants = WPaxosBugs.Owners(Seams.Hands(static context => context.Sending(static (_, sent) => sent switch
        {
            Accepts accepts => accepts with { Decided = [] },
            Decided { Proposals: [{ Share: not null }, ..] } or DecidedUpTo { Places: [_, _, ..] } => null,
            _ => sent,
        })));
        var protocol = new PlantedProtocol(QuorumReadBugs.All[0] with { Plants = plants });
        using var cluster = Start(California, Virginia, "read = log", protocol: protocol);
        cluster.Do(California, new Transact([Write("a", 2), Write("k", 2)]));

        Assert.Equal(2, cluster.Do(Virginia, s_read).Value!.Value.Span[0]);
    }

    /// <summary>The first read goes to the owner, and measures the distances.</summary>
    private static ThreeRegionCluster Start(
        int owner, int reader, string settings = "", int nodes = 1, IProtocol? protocol = null)
    {
        var cluster = new ThreeRegionCluster($"{NoMoves}\n{settings}", protocol ?? WPaxosProtocol.WPaxos, nodes);
        cluster.Do(owner, Write("k"));
        cluster.Advance(1);
        for (var read = 0; read < 2; read++)
        {
            cluster.Do(reader, s_read);
            cluster.Advance(0.2);
        }

        return cluster;
    }
}

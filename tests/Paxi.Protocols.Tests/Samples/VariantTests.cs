using System.Collections.Immutable;
using System.Reflection;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;
using Paxi.Protocols.Variants;
using Paxi.TestKit;
using Paxi.TestKit.Simulation;
using Variants;
using Xunit;
using QuorumsOf = System.Func<
    System.Collections.Immutable.ImmutableArray<Paxi.Actors.ReplicaId>, Paxi.Actors.Quorums.QuorumSystem>;

namespace Paxi.Protocols.Tests.Samples;

/// <summary>Variants of the built-in protocols, including those in <c>samples/Variants</c>.</summary>
public sealed class VariantTests
{
    private const string EagerSweeps = "store.reclaim-bytes = 1, sessions.result-retention = 1s";

    private static readonly ReplicaId s_first = new(1, 1);

    [Theory]
    [InlineData(typeof(GridPaxos))]
    [InlineData(typeof(PairWPaxos))]
    [InlineData(typeof(BurstWPaxos))]
    [Trait("Category", "swarm")]
    public void A_sample_passes_under_random_faults(Type sample)
    {
        for (var seed = 1UL; seed <= 3; seed++)
        {
            var options = new RunOptions { Seed = seed, Zones = 3, Nodes = 2, Operations = 150, Clients = 6 };
            var report = SimulationRun.Run((IProtocol)Activator.CreateInstance(sample)!, options);
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("read = leader")]
    [InlineData("grid.rows = on")]
    public void A_variant_keeps_its_quorums_after_a_sweep(string settings)
    {
        using var cluster = Start(new OwnWPaxos(Majority), $"{EagerSweeps}\n{settings}");
        var client = cluster.AddClient([s_first]);
        Assert.Equal(Outcome.Done, client.Execute(new Set("dead", "v")).Outcome);
        Assert.Equal(Outcome.Done, client.Execute(new Delete("dead")).Outcome);
        cluster.World.Run(() => cluster.Epochs.Newest.Generation.Number > 0, TimeSpan.FromMinutes(2));
        Assert.Equal(1, cluster.Epochs.Newest.Generation.Number);
        Assert.Equal(Outcome.Done, client.Execute(new Set("k", "connected")).Outcome);

        cluster.Network.Partition("1.1", client.Name);

        Assert.NotEqual(Outcome.Done, client.Execute(new Set("k", "alone")).Outcome);
    }

    [Fact]
    public void An_owner_with_other_quorums_reads_alone_only_while_its_lease_lasts()
    {
        using var cluster = Start(new OwnWPaxos(Majority), "read = leader");
        var client = cluster.AddClient([s_first]);
        Assert.Equal(Outcome.Done, client.Execute(new Set("k", "v")).Outcome);

        // A replica renews its leases only once it owns an object.
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("v", client.Execute(new Get("k") { Mode = ReadMode.Leader }).Text);

        cluster.Network.Partition("1.1", client.Name);

        Assert.Equal("v", client.Execute(new Get("k") { Mode = ReadMode.Leader }).Text);
        cluster.World.Advance(cluster.Settings.GetTimeSpan("lease.duration"));
        Assert.NotEqual(Outcome.Done, client.Execute(new Get("k") { Mode = ReadMode.Leader }).Outcome);
    }

    [Fact]
    public void Placement_rules_are_refused_with_other_quorums()
    {
        using var cluster = Start(new OwnWPaxos(Majority));

        var answer = Assert.Single(cluster.ChangePlacement(s_first, new Placement(0, null, [])));

        Assert.Contains("has no placement rules", answer.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public void The_steal_policy_of_a_variant_replaces_the_configured_one(bool moves, int zone)
    {
        using var cluster = Start(new OwnPolicy(moves), $"steal.policy = {(moves ? "null" : "immediate")}");
        Assert.Equal(Outcome.Done, cluster.AddClient([s_first]).Execute(new Set("k", "v")).Outcome);

        var remote = cluster.AddClient([new(2, 1)]);
        Assert.Equal(Outcome.Done, remote.Execute(new Set("k", "1")).Outcome);
        Assert.Equal(Outcome.Done, remote.Execute(new Set("k", "2")).Outcome);
        cluster.World.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(zone, (int?)cluster.OwnerOf(s_first, new ObjectKey("k"))?.Owner?.Zone);
    }

    [Fact]
    public void Disjoint_quorums_are_refused_with_an_example()
    {
        Assert.Contains("do not intersect: {1.1} and {2.1}", Refusal(new OwnPaxos(
            static members => QuorumSystem.Flexible(members, 1, 1))), StringComparison.Ordinal);
        Assert.Contains("do not intersect: {1.1} and {2.1, 3.1}", Refusal(new OwnWPaxos(
            static members => new Counted(members, static count => count >= 1))), StringComparison.Ordinal);
    }

    [Fact]
    public void Quorums_of_other_members_are_refused() => Assert.Contains(
        "must have the members", Refusal(new OwnPaxos(static members => Majority(members[..2]))),
        StringComparison.Ordinal);

    [Fact]
    public void A_quorum_that_another_vote_invalidates_is_refused()
    {
        var protocol = new OwnPaxos(static members => new Counted(members, static count => count == 2));

        var refusal = Assert.ThrowsAny<ArgumentException>(
            () => new SimulatedCluster(protocol, new ClusterOptions { Zones = 1, Nodes = 5 }));

        Assert.Contains("accept {1.1, 1.2} but not {1.1, 1.2, 1.3}", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_quorums_of_a_wrapper_are_checked_in_a_membership_change()
    {
        using var cluster = Start(Wrap("paxos", static members => new Counted(members, static count => count >= 2)));
        cluster.StartSpares();
        cluster.World.Advance(TimeSpan.FromSeconds(2));

        var answers = cluster.ChangeMembers(s_first, cluster.Spares, []);
        cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(30));

        Assert.Contains("do not intersect", Assert.Single(answers).Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_protocol_that_is_not_linearizable_may_have_disjoint_quorums()
    {
        var protocol = Wrap("dynamo", static members => new Counted(members, static count => count >= 1));

        var quorums = ProtocolQuorums.Create(protocol, [s_first, new(2, 1)], Reference.Section());

        Assert.IsType<Counted>(quorums);
    }

    [Fact]
    public void A_wrapper_of_wpaxos_with_other_quorums_is_refused() => Assert.Contains(
        "derive it from WPaxosVariant", Refusal(Wrap("wpaxos", Majority)), StringComparison.Ordinal);

    [Fact]
    public void A_wrapper_of_wpaxos_with_a_fixed_grid_needs_the_same_grid_in_the_settings()
    {
        var protocol = Wrap("wpaxos", static members => QuorumSystem.FlexibleGrid(members, 0));

        Assert.Contains("derive it from WPaxosVariant", Refusal(protocol), StringComparison.Ordinal);
        using var cluster = Start(protocol, "grid.fz = 0");
        Assert.Equal(Outcome.Done, cluster.AddClient([s_first]).Execute(new Set("k", "v")).Outcome);
    }

    [Fact]
    public async Task A_missing_steal_policy_is_refused()
    {
        var refusal = await Assert.ThrowsAsync<ConfigurationException>(
            static async () => await InMemoryReplica.StartAsync(new NoPolicy()));

        Assert.Contains("returned null", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_variant_with_a_placement_opens_its_journal_with_another_fz()
    {
        var (protocol, folder) = (new BurstWPaxos(), Directory.CreateTempSubdirectory("paxi-variant-"));
        try
        {
            using (var store = Open("grid.fz = 0"))
            {
                var epoch = new Epoch(1, [s_first]) { Placement = new Placement(0, null, []) };
                var done = new TaskCompletionSource<JournalException?>(
                    TaskCreationOptions.RunContinuationsAsynchronously);
                store.Commit([EpochJournal.Decided(epoch)], done.SetResult);
                Assert.Null(await done.Task);
            }

            using var again = Open("grid.fz = 1");
            Assert.True(EpochJournal.Find(again)!.HasPlacement);
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        RocksDbJournalStore Open(string settings) => new(folder.FullName, AgreedSettings
            .Of(protocol, Reference.Section(Akka.Configuration.ConfigurationFactory.ParseString(settings)))
            .Identity(s_first, protocol.Name));
    }

    [Fact]
    public void The_simulator_finds_the_violation_of_unsafe_quorums()
    {
        var faults = FaultChoice.Parse("partition");
        var reports = Enumerable.Range(1, 10).Select(seed => SimulationRun.Run(
            new OwnPaxos(Unsafe),
            new RunOptions { Seed = (ulong)seed, Zones = 1, Operations = 300, Clients = 6, Faults = faults }));

        var violation = reports.Select(static report => report.Violation).FirstOrDefault(static one => one is not null);

        Assert.Contains("slot", violation?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_real_replica_refuses_unsafe_quorums()
    {
        var refusal = await Assert.ThrowsAsync<ConfigurationException>(
            static async () => await InMemoryReplica.StartAsync(new OwnPaxos(Unsafe)));

        Assert.Contains("only for the simulator", refusal.Message, StringComparison.Ordinal);
    }

    private static QuorumSystem Majority(ImmutableArray<ReplicaId> members) => QuorumSystem.Majority(members);

    private static QuorumSystem Unsafe(ImmutableArray<ReplicaId> members) =>
        QuorumSystem.Unsafe(members, QuorumRule.Count(1), QuorumRule.Count(1));

    private static string Refusal(IProtocol protocol) =>
        Assert.ThrowsAny<ArgumentException>(() => Start(protocol)).Message;

    private static SimulatedCluster Start(IProtocol protocol, string settings = "")
    {
        var cluster = new SimulatedCluster(
            protocol, new ClusterOptions { Zones = 3, Nodes = 1, SpareZones = 1, Settings = settings });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(3));
        return cluster;
    }

    private static IProtocol Wrap(string name, QuorumsOf quorums)
    {
        var protocol = DispatchProxy.Create<IProtocol, Wrapper>();
        ((Wrapper)protocol).Parts = (ProtocolList.Find(name), quorums);
        return protocol;
    }

    /// <summary>Forwards everything to a built-in protocol, except the quorums.</summary>
    public class Wrapper : DispatchProxy
    {
        public (IProtocol Inner, QuorumsOf Quorums) Parts { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name == nameof(IProtocol.CreateQuorums)
                ? Parts.Quorums((ImmutableArray<ReplicaId>)args![0]!)
                : targetMethod.Invoke(Parts.Inner, args);
    }

    private sealed class OwnPaxos(QuorumsOf quorums) : PaxosVariant("own", (members, _) => quorums(members));

    private sealed class OwnWPaxos(QuorumsOf quorums) : WPaxosVariant("own", (members, _) => quorums(members));

    private sealed class OwnPolicy(bool moves) : WPaxosVariant("own", stealPolicy: _ => new FixedPolicy(moves));

    private sealed class NoPolicy() : WPaxosVariant("own", stealPolicy: static _ => null!);

    private sealed class FixedPolicy(bool moves) : IStealPolicy
    {
        public bool Hit(ReplicaId asked, TimeSpan now) => moves;
    }

    private sealed class Counted(IEnumerable<ReplicaId> members, Func<int, bool> isQuorum) : QuorumSystem(members)
    {
        public override string Name => "by count";

        public override bool IsPhase1Quorum(VoteSet votes) => isQuorum(votes.Count);

        public override bool IsPhase2Quorum(VoteSet votes) => isQuorum(votes.Count);

        public override VoteSet SmallestPhase1(int self) => VoteSet.All(Members.Length);

        public override VoteSet SmallestPhase2(int self) => VoteSet.All(Members.Length);
    }
}

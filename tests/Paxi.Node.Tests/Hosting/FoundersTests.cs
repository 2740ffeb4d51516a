using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>What the empty replica 1.1 concludes from the answers of other nodes. Each zone has one node.</summary>
public sealed class FoundersTests
{
    [Fact]
    public void The_empty_seed_nodes_are_the_founders()
    {
        var found = Find([], Empty(1), Empty(3), Empty(2), Empty(4) with { IsSeed = false });

        Assert.Null(found.Obstacle);
        Assert.Equal([At(1), At(2), At(3)], found.Voters.Select(static voter => voter.Remote));
    }

    [Fact]
    public void One_seed_node_is_enough() => Assert.Equal(IdOf(1), Assert.Single(Find([], Empty(1)).Voters).Id);

    [Theory]
    [InlineData(nameof(SeedState.Down), "refuses connections")]
    [InlineData(nameof(SeedState.Silent), "does not answer")]
    [InlineData(nameof(SeedState.Listening), "is starting")]
    [InlineData(nameof(SeedState.Starting), "is starting")]
    [InlineData(nameof(SeedState.NoReplica), "list the IDs")]
    public void An_empty_majority_waits_for_the_last_seed_node(string state, string reason) =>
        AssertWaits(reason, Find([], Empty(1), Empty(2), new SeedAnswer(At(3), Enum.Parse<SeedState>(state))));

    [Fact]
    public void Two_names_of_one_node_do_not_count_as_two_seed_nodes() =>
        AssertWaits("lead to the same node", Find([], Empty(1), Empty(2), Empty(2) with { Node = At(3) }));

    [Fact]
    public void Two_seed_nodes_need_different_IDs() =>
        AssertWaits("have the same ID", Find([], Empty(1), Empty(2, id: 1)));

    [Fact]
    public void A_node_that_is_no_seed_names_the_founders() =>
        AssertWaits($"created at one of 2.1 ({At(2)})", Find([], Empty(2), Empty(3)));

    [Fact]
    public void Listed_voters_need_not_be_seed_nodes_but_must_all_be_present()
    {
        var (lighthouse, member) = (new SeedAnswer(At(9), SeedState.NoReplica), Empty(2) with { IsSeed = false });

        Assert.Null(Find([IdOf(1), IdOf(2)], lighthouse, member).Obstacle);
        AssertWaits("has not found 3.1", Find([IdOf(1), IdOf(2), IdOf(3)], lighthouse, member));
    }

    private static ReplicaId IdOf(int zone) => new((ushort)zone, 1);

    private static Address At(int zone) => new("akka.tcp", "paxi", $"n{zone}", 1);

    private static SeedAnswer Empty(int zone, int? id = null)
    {
        var self = new ReplicaAddress(IdOf(id ?? zone), At(zone), null);
        var info = new ClusterInfo(self.Id, self.Id, 0, null, [self], ImmutableSortedDictionary<string, string>.Empty);
        return SeedAnswer.Of(At(zone), info with { InitialVoters = [] });
    }

    private static Founders Find(ImmutableArray<ReplicaId> listed, params SeedAnswer[] answers) =>
        Founders.Find(new ReplicaAddress(IdOf(1), At(1), null), listed, answers);

    private static void AssertWaits(string reason, Founders found) =>
        Assert.Contains(reason, found.Obstacle, StringComparison.Ordinal);
}

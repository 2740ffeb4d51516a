using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Integrations.Tests;

public sealed class PartitionTests(ReplicaFixture replica) : IClassFixture<ReplicaFixture>
{
    private readonly string _prefix = $"{Guid.NewGuid():N}/";

    private string Prefix => $"paxi-lease.prefix = \"{_prefix}\"\n";

    [Fact]
    [Trait("Category", "processes")]
    public async Task WhereBothSidesReachTheStoreTheMajorityStays()
    {
        // The two sides detect the partition up to a few seconds apart, and the minority must not ask first.
        // docs/guides/integrations.md gives this delay, and the failure detector of ThreeNodes.
        await using var nodes = await ThreeNodes.StartAsync(Prefix + $$"""
            akka.cluster.split-brain-resolver.lease-majority.acquire-lease-delay-for-minority = 12s
            paxi-lease.client.replicas { "1.1" = "{{replica.Address}}" }
            """);
        await nodes.IsolateAsync(0);

        await nodes.FormAsync(1, 2);
        await nodes.RunsOnAsync(1, 2);
        await Eventually.TrueAsync(() => nodes.HasTerminated(0));
        var winner = (await replica.Client.GetEntryAsync(_prefix + "shop-akka-sbr"))!.Text;
        Assert.Contains(winner, new[] { nodes.OwnerName(1), nodes.OwnerName(2) });
        Assert.False(nodes.HasTerminated(1) || nodes.HasTerminated(2));
        Assert.Equal((1, 1), (nodes.Singleton.Most, nodes.Entity.Most));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task WhereOnlyTheMinorityReachesTheStoreThatStays()
    {
        Line[] lines = [new(replica.Client), new(replica.Client), new(replica.Client)];
        await using var nodes = await ThreeNodes.StartAsync(Prefix, lines);
        lines[0].IsCut = lines[1].IsCut = true;
        await nodes.IsolateAsync(2);

        await nodes.FormAsync(2);
        await nodes.RunsOnAsync(2);
        await Eventually.TrueAsync(() => nodes.HasTerminated(0) && nodes.HasTerminated(1));
        Assert.False(nodes.HasTerminated(2));
        Assert.Equal((1, 1), (nodes.Singleton.Most, nodes.Entity.Most));
    }

    /// <summary>Each side downs the other and lives on, so nothing but the leases stands between one instance and two.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task InASplitBrainSingletonAndShardMoveOnlyWhenTheirLeasesAreLost()
    {
        Line[] lines = [new(replica.Client), new(replica.Client), new(replica.Client)];
        await using var nodes = await ThreeNodes.StartAsync(Prefix + "akka.cluster.downing-provider-class = \"\"", lines);
        await nodes.IsolateAsync(0);
        nodes.Down(0, by: 1);
        nodes.Down(1, by: 0);
        nodes.Down(2, by: 0);
        await nodes.FormAsync(0);
        await nodes.FormAsync(1, 2);

        await Eventually.TrueAsync(() =>
        {
            nodes.Poke(1);
            return nodes.Singleton.Most > 1 || nodes.Entity.Most > 1 || (WasRefused("-singleton-") && WasRefused("-shard-"));
        });
        Assert.Equal([0], nodes.Singleton.Nodes);
        Assert.Equal([0], nodes.Entity.Nodes);

        lines[0].IsCut = true;
        await nodes.RunsOnAsync(1, 2);
        Assert.False(nodes.HasTerminated(0));
        Assert.Equal((1, 1), (nodes.Singleton.Most, nodes.Entity.Most));

        bool WasRefused(string lease) => lines[1].Replies.Concat(lines[2].Replies).Any(reply =>
            reply.Store is ScanResult { Entries: [var entry] } && entry.Key.Contains(lease) && entry.Text == nodes.OwnerName(0));
    }
}

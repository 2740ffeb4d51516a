using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Store;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Single-key leases before and after <see cref="Epoch.StrictLeasesLevel"/>.</summary>
[Trait("Category", "medium")]
public sealed class LeaseUpgradeTests
{
    private static readonly Put s_put = new("k", "v") { Lease = KeyLeases.NewId(TimeSpan.FromMinutes(5), random: 7) };

    [Fact]
    public void The_wrapper_has_a_fixed_encoding() => Assert.Equal(
        "1BE31B76A940CD58222C012602",
        Convert.ToHexString(StoreBodies.Keyed([2], limit: new(300), hasStrictLeases: true)));

    [Fact]
    public void A_first_put_works_before_the_upgrade_and_only_later_commands_are_marked()
    {
        using var cluster = new ThreeRegionCluster(level: Epoch.StrictLeasesLevel - 1);
        var marked = 0;
        cluster.Simulated.Ledger.ExecutedFirst += (_, body) => marked += StoreBodies.HasStrictLeases(body) ? 1 : 0;
        var first = default(FirstPutGuard).Around(s_put);

        cluster.Do(Ohio, first);
        Assert.Equal(Outcome.Failed, cluster.ClientIn(Ohio).Execute(first).Outcome);
        cluster.Do(Ohio, s_put);
        cluster.Do(Ohio, KeyLeases.Abandonment("k", s_put.Lease));
        Assert.Equal(0, marked);

        cluster.UpgradeTo(Epoch.HighestLevel);
        Assert.Equal(Outcome.Failed, cluster.ClientIn(Ohio).Execute(first).Outcome);
        Assert.Null(cluster.Do(Virginia, new Get("k")).Value);
    }
}

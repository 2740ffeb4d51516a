using System.Text;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Bench.Loads;
using Paxi.Bench.Runs;
using Paxi.Bench.Workloads;
using Paxi.Node.UnversionedApi;
using Xunit;

namespace Paxi.Bench.Tests.Runs;

/// <summary>Several load generators on one running cluster.</summary>
public sealed class SharedKeysTests
{
    private static readonly ReplicaId West = new(1, 1);
    private static readonly ReplicaId East = new(3, 1);

    [Theory]
    [InlineData(false, null, "paxi-bench-0")]
    [InlineData(true, null, "bench-check-0")]
    [InlineData(true, "", "0")]
    [InlineData(false, "eu/", "eu/0")]
    public void Generators_share_the_hot_key_whatever_their_first_key(bool check, string? prefix, string key)
    {
        LoadSpec From(int min) => new() { Check = check, Workload = new() { Distribution = "conflict", Min = min } };

        Assert.All(Operations(From(1000), West, 11, prefix), operation => Assert.Equal(key, operation.Key));
        Assert.All(Operations(From(3000), East, 12, prefix), operation => Assert.Equal(key, operation.Key));
    }

    [Fact]
    public void Without_a_replica_the_hot_key_stays_in_the_range_of_keys()
    {
        var load = new LoadSpec { Workload = new() { Distribution = "conflict", Min = 1000 } };

        Assert.All(Operations(load, null, 11), static operation => Assert.Equal("paxi-bench-1000", operation.Key));
    }

    [Theory]
    [InlineData(Workload.UniqueValueBytes)]
    [InlineData(100)]
    public void Generators_draw_different_operations_and_values(int valueBytes)
    {
        var load = new LoadSpec { Workload = new() { W = 1, ValueBytes = valueBytes } };
        var (one, other) = (Operations(load, West, long.MaxValue), Operations(load, West, long.MaxValue / 3));

        Assert.NotEqual(Keys(one), Keys(other));
        string[] values = [.. one.Concat(other).Select(static write => Encoding.UTF8.GetString(write.Value!))];
        Assert.Distinct(values);
        Assert.All(values, static value => Assert.True(ClientWorkload.IsGenerated(value), value));
    }

    [Theory]
    [InlineData("uniform")]
    [InlineData("conflict")]
    public void A_seed_repeats_the_operations_of_each_replica(string distribution)
    {
        var load = new LoadSpec { Seed = 5, Workload = new() { Distribution = distribution, Conflicts = 20 } };

        Assert.Equal(Keys(Operations(load, West, 11)), Keys(Operations(load, West, 12)));
        Assert.NotEqual(Keys(Operations(load, West, 11)), Keys(Operations(load, East, 11)));
    }

    [Theory]
    [InlineData("kpaxos", "partition = \"1:,2:3,3:6\"", "uniform", "another range of paxi.partition")]
    [InlineData("kpaxos", "partition = \"1:,2:h,3:q\"", "uniform", null)]
    [InlineData("kpaxos", "", "conflict", "by their hash")]
    [InlineData("kpaxos", "", "uniform", null)]
    [InlineData("wpaxos", "placement = [{ prefix = \"2\", zones = [2], fz = 0 }]", "uniform", "another placement rule")]
    [InlineData("wpaxos", "steal.homes { \"7\" = 3 }", "uniform", "another home zone than the key 7")]
    [InlineData("wpaxos", "steal.homes { \"eu/\" = 3 }", "conflict", null)]
    [InlineData("paxos", "", "conflict", null)]
    public void A_prefix_that_changes_the_placement_gets_a_warning(
        string algorithm, string more, string distribution, string? effect)
    {
        var (settings, plain) = (Settings(algorithm, more), new Workload(new() { Distribution = distribution }, 1));

        var warning = PrefixEffect.Find(settings, null, plain, SharedKeys.CheckedPrefix);

        Assert.Equal(effect is null, warning is null);
        Assert.Contains(effect ?? "", warning ?? "", StringComparison.Ordinal);
        Assert.Null(PrefixEffect.Find(settings, null, plain, ""));
    }

    [Fact]
    public void The_rules_of_the_running_cluster_count()
    {
        var settings = Settings("wpaxos", "");
        var applied = PlacedVoters.Of(settings.Ids, new Placement(0, null, [new PlacementRule("4", [2], 0)]));
        var status = new PlacementStatus(2, null, applied, null, Stored: true, OwnerLeases: false);

        var warning = PrefixEffect.Find(settings, status, new Workload(new(), 1), "p");

        Assert.Contains("the key p4 has another placement rule", warning, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "the keys 20 to 24")]
    [InlineData(true, "the keys 20 to 24, and writing 25 and upward without a limit, even if those keys exist")]
    public void The_description_names_every_key_that_may_be_overwritten(bool inserts, string expected)
    {
        var load = new LoadSpec { Workload = new() { K = 5, Min = 20, Inserts = inserts } };

        Assert.Equal(expected, SharedKeys.Of("", load).Describe(load, zones: 1));
    }

    private static PaxiSettings Settings(string algorithm, string more) => PaxiSettings.Parse(
        "test", $"paxi {{\n{more}\n}}", new SettingsOverrides { Algorithm = algorithm, Zones = 3, Nodes = 1 });

    private static string[] Keys(LoadOperation[] operations) => Array.ConvertAll(operations, static one => one.Key);

    private static LoadOperation[] Operations(LoadSpec load, ReplicaId? replica, long generator, string? prefix = null)
    {
        var own = SharedKeys.ForGenerator(load, replica, generator);
        var workload = own.Create(1, SharedKeys.Of(prefix, own).Prefix);
        return
        [
            .. from client in Enumerable.Range(0, 4).Select(workload.ForClient)
               from _ in Enumerable.Range(0, 50)
               select client.Next(TimeSpan.Zero),
        ];
    }
}

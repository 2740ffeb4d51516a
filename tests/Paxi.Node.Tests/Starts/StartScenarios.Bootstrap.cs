using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Starts;

/// <content>When empty nodes bootstrap a cluster, and when they must not.</content>
public abstract partial class StartScenarios
{
    [Fact]
    public async Task A_second_seed_node_does_not_bootstrap_alone()
    {
        var (first, second) = (Add(1), Add(2));
        var setup = new Setup { Seeds = [first, second], RequestsBootstrap = true };

        await second.StartAsync(setup);

        await UntilHeldBackAsync(
            second,
            () => Task.FromResult(second.HasLogged("waits for a cluster") || second.HasLogged("still waiting")),
            "waits for a cluster");
        await first.StartAsync(setup);
        await UntilVotingAsync(first, second);
        await UntilVotersAsync(first, first, second);
    }

    [Fact]
    public async Task Seed_nodes_bootstrap_together_and_an_empty_or_removed_one_gets_no_vote_by_restarting()
    {
        var seeds = AddZones(3);
        var (first, second, third) = (seeds[0], seeds[1], seeds[2]);
        var setup = FaultTolerantGrid(seeds);
        await BootstrapAsync(setup, seeds);

        await StopAsync(seeds);
        await first.WipeAsync();
        await first.StartAsync(setup with { RequestsBootstrap = true });
        await UntilItExplainsAsync(first, "needs every seed node");
        await StartAsync(setup, second, third);
        await UntilVotingAsync(seeds);
        Assert.Equal(Value, await first.GetAsync(Key));

        // A server exits when it learns of its removal.
        await first.RemoveVoterAsync(third.Id);
        await Waiting.UntilAsync(async () => third.HasEnded || (await third.VotersAsync())?.Length == 2);
        await third.StartAsync(setup);
        await UntilItExplainsAsync(third, "has no vote");
        await first.PutAsync(Key, "later");
        await third.StopAsync();
        Assert.False(third.HasLogged("no vote yet"), Describe("The removed replica has asked for a vote"));
        await UntilVotersAsync(first, first, second);

        await RunAsync(setup with { JoinsThrough = first }, third);
    }

    [Fact]
    public async Task Rebuilt_seed_nodes_do_not_bootstrap_beside_a_member_even_after_it_has_stopped()
    {
        Machine[] seeds = [Add(1), Add(2)];
        var member = Add(3);
        var setup = Together(seeds) with { RequestsBootstrap = true };
        await BootstrapAsync(setup, [.. seeds, member]);

        await WipeAsync(seeds);
        await StartAsync(setup, seeds);
        await UntilRefusalIsRecordedAsync(seeds);

        await StopAsync([member, .. seeds]);
        await StartAsync(setup, seeds);
        await UntilRefusalIsRecordedAsync(seeds);
    }

    [ExtendedFact]
    public async Task Rebuilt_seed_nodes_join_through_a_member_after_their_refusal()
    {
        var all = AddZones(5);
        var seeds = all[..2];
        var setup = Together(seeds) with { RequestsBootstrap = true };
        await BootstrapAsync(setup, all);
        await UntilVotersAsync(all[2], all);
        await WipeAsync(seeds);
        await StartAsync(setup, seeds);
        await UntilRefusalIsRecordedAsync(seeds);
        await StopAsync(seeds);

        foreach (var seed in seeds)
        {
            await RunAsync(Together(seeds) with { JoinsThrough = all[2] }, seed);
            Assert.Equal(Value, await seed.GetAsync(Key));
        }
    }

    [Theory]
    [InlineData(true)]
    [ExtendedData(false)]
    public async Task A_lone_seed_node_bootstraps_once_and_later_only_joins(bool requestsBootstrap)
    {
        var (seed, second, third) = (Add(1), Add(2), Add(3));
        var lone = new Setup { Seeds = [seed], Protocol = "raft", RequestsBootstrap = requestsBootstrap };
        var member = lone with { InheritsProtocol = true, RequestsBootstrap = false };
        await RunAsync(lone, seed);
        await RunMembersAsync();
        await second.PutAsync(Key, Value);

        await seed.WipeAsync();
        await seed.StartAsync(lone);
        await UntilRefusalIsRecordedAsync(seed);

        await StopAsync(seed, second, third);
        await seed.StartAsync(lone);
        await UntilRefusalIsRecordedAsync(seed);

        await seed.StopAsync();
        await RunMembersAsync();
        await RunAsync(lone with { Seeds = [seed, second] }, seed);
        Assert.Equal(Value, await seed.GetAsync(Key));

        async Task RunMembersAsync()
        {
            await second.StartAsync(member);
            await third.StartAsync(member with { Listed = [third] });
            await UntilVotingAsync(second, third);
            await UntilVotersAsync(second, seed, second, third);
        }
    }

    [ExtendedFact]
    public async Task A_join_that_gives_one_zone_half_of_the_voters_warns()
    {
        var seeds = AddZones(3);
        var setup = FaultTolerantGrid(seeds);
        await BootstrapAsync(setup, seeds);
        var newcomer = Add(zone: 1, node: 2);

        await RunAsync(setup, newcomer);

        await Waiting.UntilAsync(() => newcomer.Warnings.Any(static line => Has(line, "majority")));
    }

    private static Setup FaultTolerantGrid(Machine[] seeds) =>
        new() { Seeds = seeds, Protocol = "wpaxos", Settings = "grid.fz = 1" };

    /// <summary>Waits until each empty seed node has reported a running cluster, and has recorded that.</summary>
    private async Task UntilRefusalIsRecordedAsync(params Machine[] seeds)
    {
        foreach (var seed in seeds)
        {
            await UntilItExplainsAsync(seed, IsCalled);
            await UntilHeldBackAsync(seed, () => Task.FromResult(File.Exists(seed.RefusalFile)), "records its refusal");
        }
    }
}

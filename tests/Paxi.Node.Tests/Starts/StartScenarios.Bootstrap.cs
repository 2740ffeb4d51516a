using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Starts;

/// <content>Only a request creates a cluster, and only if all founders are running and empty.</content>
public abstract partial class StartScenarios
{
    private const string HasLostJournal = "has lost the journal";

    [Theory]
    [InlineData(false)]
    [ExtendedData(true)]
    public async Task Founders_without_their_volumes_wait_and_serve_the_old_data_once_those_are_back(
        bool listsAddresses)
    {
        var founders = AddZones(2);
        var setup = listsAddresses ? new Setup { Listed = founders } : Together(founders);
        await BootstrapAsync(setup, founders);

        await Task.WhenAll(founders.Select(static founder => founder.UnmountAsync()));
        await StartAsync(setup, founders);
        await UntilWaitingForRequestAsync(founders);

        await Task.WhenAll(founders.Select(static founder => founder.MountAsync()));
        await RunAsync(setup, founders);
        Assert.Equal(Value, await founders[1].GetAsync(Key));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_first_founder_waits_alone_and_so_does_a_request(bool listsAddresses)
    {
        var (first, late) = (Add(1), Add(2));
        var setup = listsAddresses ? new Setup { Listed = [first, late] } : Together(first, late);
        var missing = listsAddresses ? $"no such report from {late.Id}" : $":{late.Port}";

        await first.StartAsync(setup);

        await UntilHealthReportsAsync(first, NextStep);
        await UntilHeldBackAsync(
            first,
            async () => Has(
                (await Assert.ThrowsAsync<TimeoutException>(() => first.BootstrapAsync(s_shortWait))).Message, missing),
            $"names {late.Id} when a request times out");

        var request = first.BootstrapAsync();
        await late.StartAsync(setup);
        Assert.True(await request);
        await UntilVotingAsync(first, late);
    }

    [Fact]
    public async Task Concurrent_requests_create_one_cluster_and_a_later_one_changes_nothing()
    {
        var seeds = AddZones(2);
        await StartAsync(Together(seeds), seeds);

        Assert.Contains(true, await Task.WhenAll(seeds.Select(static seed => seed.BootstrapAsync())));

        await UntilVotingAsync(seeds);
        await seeds[0].PutAsync(Key, Value);
        var cluster = await seeds[0].ClusterIdAsync();
        foreach (var seed in seeds)
        {
            Assert.False(await seed.BootstrapAsync());
            Assert.Equal((cluster, Value), (await seed.ClusterIdAsync(), await seed.GetAsync(Key)));
        }
    }

    [Fact]
    public async Task A_single_initial_voter_needs_no_other_seed_node()
    {
        var (other, founder) = (Add(1), Add(2));
        var setup = Together(founder, other).With($"initial-voters = [\"{founder.Id}\"]");
        await BootstrapAsync(setup, founder);

        await RunAsync(setup, other);

        Assert.Equal(Value, await other.GetAsync(Key));
    }

    [Theory]
    [InlineData(false)]
    [ExtendedData(true)]
    public async Task A_single_initial_voter_at_a_new_address_stops_when_it_finds_a_cluster_and_then_joins(
        bool isRemoved)
    {
        var all = AddZones(3);
        var (founder, seeds, successor) = (all[0], all[1..], Add(1));
        var setup = Together(all).With($"initial-voters = [\"{founder.Id}\"]");
        await BootstrapAsync(setup, founder);
        await RunAsync(setup, seeds);
        if (isRemoved)
        {
            await seeds[0].RemoveVoterAsync(founder.Id);
        }

        await Task.WhenAll(seeds.Select(seed => UntilVotersAsync(seed, isRemoved ? seeds : all)));
        await StopAsync(all);
        await successor.StartAsync(setup);
        await UntilWaitingForRequestAsync(successor);
        await Assert.ThrowsAsync<InvalidOperationException>(() => successor.BootstrapAsync());

        await StartAsync(setup, seeds);

        await UntilHeldBackAsync(
            successor, async () => Has(await successor.WhyStoppedAsync(), "to join that cluster"), "is stopped");
        await RunAsync(setup, successor);
        Assert.Equal(Value, await successor.GetAsync(Key));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_replica_that_lists_only_itself_needs_a_confirmation_only_with_seed_nodes(bool isSeedNode)
    {
        var only = Add(1);
        await only.StartAsync(new Setup { Listed = [only], Seeds = isSeedNode ? [only] : [] });
        await UntilWaitingForRequestAsync(only);

        if (isSeedNode)
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => only.BootstrapAsync());
        }

        Assert.True(await only.BootstrapAsync(confirmsSingleVoter: isSeedNode));

        await UntilVotingAsync(only);
        Assert.False(await only.BootstrapAsync());
    }

    [Fact]
    public async Task An_empty_seed_node_replaces_its_predecessor_but_a_removed_one_gets_no_vote_by_restarting()
    {
        var seeds = AddZones(3);
        var (first, second, third) = (seeds[0], seeds[1], seeds[2]);
        var setup = FaultTolerantGrid(seeds);
        await BootstrapAsync(setup, seeds);

        await StopAsync(seeds);
        await first.WipeAsync();
        await first.StartAsync(setup);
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
    public async Task A_request_to_rebuilt_seed_nodes_beside_a_member_changes_nothing()
    {
        Machine[] seeds = [Add(1), Add(2)];
        var member = Add(3);
        var setup = Together(seeds);
        await BootstrapAsync(setup, [.. seeds, member]);
        await UntilVotersAsync(member, [.. seeds, member]);

        await WipeAsync(seeds);
        await StartAsync(setup, seeds);

        foreach (var seed in seeds)
        {
            await UntilHealthReportsAsync(seed, HasLostJournal);
            Assert.False(await seed.BootstrapAsync());
            Assert.False(await seed.IsReadyAsync());
        }
    }

    [ExtendedFact]
    public async Task Rebuilt_seed_nodes_get_their_votes_back_from_a_majority_of_members()
    {
        var all = AddZones(5);
        var seeds = all[..2];
        var setup = Together(seeds);
        await BootstrapAsync(setup, all);
        await Task.WhenAll(all.Select(machine => UntilVotersAsync(machine, all)));
        await WipeAsync(seeds);

        await RunAsync(setup, seeds);

        foreach (var seed in seeds)
        {
            Assert.Equal(Value, await seed.GetAsync(Key));
        }
    }

    [Fact]
    public async Task A_rebuilt_lone_seed_node_waits_for_its_members_and_gets_its_vote_back()
    {
        var (seed, second, third) = (Add(1), Add(2), Add(3));
        var lone = new Setup { Seeds = [seed], Protocol = "raft" };
        var member = lone with { InheritsProtocol = true };
        await BootstrapAsync(lone, seed);
        await RunMembersAsync();

        await StopAsync(second, third);
        await seed.WipeAsync();
        await seed.StartAsync(lone);
        await UntilWaitingForRequestAsync(seed);
        await Assert.ThrowsAsync<InvalidOperationException>(() => seed.BootstrapAsync());

        await RunMembersAsync();
        await UntilVotingAsync(seed);
        Assert.Equal(Value, await seed.GetAsync(Key));

        async Task RunMembersAsync()
        {
            await second.StartAsync(member);
            await third.StartAsync(member with { Listed = [third] });
            await UntilVotingAsync(second, third);
            await UntilVotersAsync(second, seed, second, third);
            await UntilVotersAsync(third, seed, second, third);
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

    private Task UntilHealthReportsAsync(Machine machine, string text) => UntilHeldBackAsync(
        machine, async () => Has(await machine.WhyNotReadyAsync(), text), $"fails its health check with '{text}'");

    /// <summary>
    /// Waits until the replicas of the founders run and name the next step. They warn only after several heartbeats,
    /// by which time a cluster that needed no request would exist.
    /// </summary>
    private async Task UntilWaitingForRequestAsync(params Machine[] founders)
    {
        foreach (var founder in founders)
        {
            await UntilHeldBackAsync(
                founder,
                () => Task.FromResult(
                    founder.Warnings.Any(static line => Has(line, NextStep) && !Has(line, "At present"))),
                "warns that it waits for a request");
            await UntilHealthReportsAsync(founder, "check that its volume is mounted");
        }
    }
}

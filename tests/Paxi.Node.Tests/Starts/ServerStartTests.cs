using Paxi.Actors;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Starts;

/// <summary>Runs the scenarios against <c>paxi server</c>, and adds those about what only a server has.</summary>
[Trait("Category", "processes")]
public sealed class ServerStartTests : StartScenarios
{
    [Fact]
    public async Task A_rebuilt_seed_node_that_a_member_calls_recommends_joining_and_not_bootstrapping()
    {
        var all = AddZones(3);
        var seeds = all[..2];
        var setup = Together(seeds).With("bootstrap = off");
        await StartAsync(setup with { RequestsBootstrap = true }, seeds);
        await RunAsync(setup, all[2]);

        await WipeAsync(seeds);
        await StartAsync(setup, seeds);

        foreach (var seed in seeds)
        {
            await UntilItExplainsAsync(seed, IsCalled);
            await UntilItExplainsAsync(seed, "--join");
        }

        await StopAsync(seeds);
        Assert.All(seeds, static seed => Assert.True(File.Exists(seed.RefusalFile)));
        Assert.All(seeds, static seed => Assert.DoesNotContain(
            seed.Log.SkipWhile(static line => !line.Contains(IsCalled, StringComparison.Ordinal)),
            static line => line.Contains("--bootstrap on", StringComparison.Ordinal)));
    }

    [ExtendedFact]
    public async Task A_founder_inherits_a_setting_that_must_be_equal()
    {
        var founders = AddZones(2);
        var setup = Together(founders);
        await BootstrapAsync(setup.With("lease.duration = 300ms"), founders);

        await RunAsync(setup, founders[1]);

        Assert.Equal("300ms", await founders[1].SettingAsync("lease.duration"));
        Assert.Equal(Value, await founders[1].GetAsync(Key));
    }

    private protected override Machine Create(ReplicaId id, string data) => new ServerMachine(id, data);
}

using Paxi.Actors;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Starts;

/// <summary>Runs the scenarios against <c>paxi server</c>, and adds those about what only a server has.</summary>
[Trait("Category", "processes")]
public sealed class ServerStartTests : StartScenarios
{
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

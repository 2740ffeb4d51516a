using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Caching;
using Xunit;

namespace Paxi.Integrations.Tests;

/// <summary>What is built on another service names the call that adds it.</summary>
public sealed class MissingServiceTests
{
    [Fact]
    public void TheCacheNamesAddPaxiClient()
    {
        using var services = new ServiceCollection().AddPaxiCache().BuildServiceProvider();
        Names("AddPaxiClient", services.GetRequiredService<IDistributedCache>);
    }

    [Fact]
    public void TheClientOfTheApplicationsActorSystemNamesAddAkka()
    {
        using var services = new ServiceCollection().AddPaxiClient().BuildServiceProvider();
        Names("AddAkka", services.GetRequiredService<IPaxiClient>);
    }

    [Theory]
    [InlineData("paxi", "AddPaxiClient")]
    [InlineData("paxi-replica", "AddAkka")]
    public void AHealthCheckNamesItsCall(string name, string call)
    {
        using var services = new ServiceCollection().AddHealthChecks().AddPaxi().AddPaxiReplica().Services.BuildServiceProvider();
        var checks = services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations;
        Names(call, () => checks.Single(check => check.Name == name).Factory(services));
    }

    private static void Names(string call, Func<object> resolve) =>
        Assert.Contains($"call {call}", Assert.Throws<InvalidOperationException>(resolve).Message);
}

using Akka.Actor;
using Akka.Coordination;
using Akka.Hosting;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Caching;
using Paxi.Configuration;
using Paxi.Coordination;
using Paxi.DistributedLock;
using Xunit;

namespace Paxi.Integrations.Tests;

public sealed class ConnectionStringTests(ReplicaFixture replica) : IClassFixture<ReplicaFixture>
{
    [Fact]
    [Trait("Category", "processes")]
    public async Task OneEntryConnectsEveryIntegration()
    {
        await replica.Client.SetAsync("shop/Colour", "red");
        var builder = Builder($"localhost:{Address.Parse(replica.Address).Port},timeout=1m");
        builder.Configuration.AddPaxi("shop");
        builder.Services.AddPaxiClient().AddPaxiCache().AddAkka("shop", static akka => akka
            .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)
            .WithPaxiLease(new PaxiLeaseOption { OperationTimeout = Eventually.WaitTimeout }));
        using var host = builder.Build();
        await host.StartAsync();

        Assert.Equal("red", builder.Configuration["Colour"]);
        await host.Services.GetRequiredService<IDistributedCache>().SetStringAsync("k", "v");
        var locks = new PaxiDistributedLockProvider(host.Services.GetRequiredService<IPaxiClient>());
        await (await locks.CreateLock("one").AcquireAsync(Eventually.WaitTimeout)).DisposeAsync();
        var leases = LeaseProvider.Get(host.Services.GetRequiredService<ActorSystem>());
        Assert.True(await leases.GetLease("one", PaxiLease.ConfigPath, "ann").Acquire());
        await host.StopAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AnInvalidEntryKeepsTheHostFromStarting(bool hasOptions)
    {
        var builder = Builder("localhost");
        _ = hasOptions ? builder.Services.AddPaxiClient(static one => one.Zone = 1) : builder.Services.AddPaxiClient();
        using var host = builder.Build();

        var fault = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());
        Assert.Contains("item 1 of the connection string", fault.Message);
    }

    private static HostApplicationBuilder Builder(string connectionString)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([new("ConnectionStrings:paxi", connectionString)]);
        return builder;
    }
}

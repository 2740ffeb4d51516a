using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Caching;
using Paxi.Configuration;
using Paxi.Coordination;
using Paxi.DistributedLock;
using Paxi.Protocols;
using Paxi.TestKit.Ports;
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

    /// <summary>The split-brain resolver also creates its lease before the embedded replica starts.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task ALeaseUsesTheEntryBesideAnEmbeddedReplicaOfAnotherCluster()
    {
        int[] ports = [.. FreePorts.Take(2)];
        Lease? lease = null;
        using var application = await StartAsync(ports[0], akka => akka
            .WithPaxiLease(new PaxiLeaseOption { OperationTimeout = Eventually.WaitTimeout })
            .WithActors((system, _) => lease = LeaseProvider.Get(system).GetLease("one", PaxiLease.ConfigPath, "ann")));
        using var servers = await StartAsync(ports[1], static _ => { });

        Assert.True(await lease!.Acquire());

        Assert.Equal("ann", await ClientOf(servers).GetStringAsync("akka/leases/one"));
        await application.StopAsync();
        await servers.StopAsync();

        static PaxiClient ClientOf(IHost host) =>
            PaxiExtension.Get(host.Services.GetRequiredService<ActorSystem>()).Client;

        async Task<IHost> StartAsync(int port, Action<AkkaConfigurationBuilder> configure)
        {
            var builder = Builder($"127.0.0.1:{ports[1]}");
            builder.Services.AddAkka("shop", akka =>
            {
                configure(akka);
                akka.AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)
                    .WithRemoting("127.0.0.1", port)
                    .WithClustering(new ClusterOptions { SeedNodes = [$"akka.tcp://shop@127.0.0.1:{port}"] })
                    .WithPaxi(new PaxiOptions
                    {
                        Self = new ReplicaId(1, 1),
                        Protocol = ProtocolList.Find("paxos"),
                        Settings = "journal = memory, client.timeout = 60s",
                    });
            });
            var host = builder.Build();
            await host.StartAsync();
            await ClientOf(host).SetAsync("started", "yes");
            return host;
        }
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

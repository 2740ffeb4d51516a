using Akka.Actor;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Coordination;
using Paxi.Persistence;
using Paxi.Protocols;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

/// <summary>The ways to call <c>WithPaxiClient</c>, and the integrations that share its connection.</summary>
[Collection(nameof(PluginFixture))]
[Trait("Category", "processes")]
public sealed class HostedClientTests(PluginFixture fixture)
{
    private const string PaxisTransport =
        "akka.remote.dot-netty.tcp.transport-class = \"Paxi.Actors.Remoting.SocketTransport, Paxi.Remoting\"";

    private Address Replica => Address.Parse(fixture.Replica.Address);

    private string ConnectionString => $"localhost:{Replica.Port},timeout=60s";

    [Fact]
    public async Task AConnectionStringServesAskPersistenceAndLeasesUntilTheHostStops()
    {
        IActorRef client;
        await using (var app = await Application.StartAsync(akka => akka
            .WithPaxiClient(ConnectionString).WithRemoting("127.0.0.1", 0).WithPaxiPersistence()
            .WithPaxiLease(new PaxiLeaseOption { OperationTimeout = Eventually.WaitTimeout }), "not used"))
        {
            Assert.Null((await SetAsync(app)).Error);
            await (await app.RecoverAsync("hosted")).PersistAsync("a");
            Assert.True(await LeaseProvider.Get(app.System).GetLease("hosted", PaxiLease.ConfigPath, "ann").Acquire());
            client = PaxiExtension.Get(app.System).Client.Actor;
        }

        await ((ActorRefWithCell)client).Underlying.System.WhenTerminated.WaitAsync(Eventually.WaitTimeout);
    }

    [Fact]
    public async Task TheConfiguredConnectionStringAppliesOnlyWithoutAddresses()
    {
        await using var configured = await Application.StartAsync(akka => akka.WithPaxiClient(), ConnectionString);
        Assert.Null((await SetAsync(configured)).Error);

        var options = At(Replica.WithHost("localhost").WithSystem("other"));
        await using var local = await Application.StartAsync(akka => akka.WithPaxiClient(options), "invalid");
        Assert.Null((await SetAsync(local)).Error);
    }

    [Theory]
    [InlineData("paxi", "localhost", "unused = 0")]
    [InlineData("shop", "127.0.0.1", PaxisTransport)]
    public async Task AWrongNameFailsEachCommandBeforeItsTimeout(string system, string host, string hocon)
    {
        await using var app = await Application.StartAsync(akka => akka
            .WithRemoting("127.0.0.1", 0).AddHocon(hocon, HoconAddMode.Prepend)
            .WithPaxiClient(At(Replica.WithHost(host).WithSystem(system))));

        Assert.All([await SetAsync(app), await SetAsync(app)], reply =>
        {
            Assert.Equal((Outcome.Failed, FailureKind.Unavailable), (reply.Outcome, reply.FailureKind));
            Assert.Contains($"identifies itself as {Replica}", reply.Error, StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task AHostStartsWithoutItsClusterAndATimeoutNamesTheAddress()
    {
        var closed = Replica.WithPort(FreePorts.Take(1).Single());
        await using var app = await Application.StartAsync(akka => akka.WithRemoting("127.0.0.1", 0)
            .WithPaxiClient(new() { Addresses = [new(new(1, 1), closed)], Settings = "client.timeout = 1s" }));

        var reply = await SetAsync(app);
        Assert.Equal(FailureKind.TimedOut, reply.FailureKind);
        Assert.Contains(closed.ToString(), reply.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AMistakeInTheSetupStopsTheHostWithItsRemedy()
    {
        await AssertFailsAsync("WithPaxiClient(\"HOST:PORT\")", static akka => akka.WithPaxiClient());
        await AssertFailsAsync("not the REST address", static akka => akka.WithPaxiClient("http://localhost:1"));
        await AssertFailsAsync("missing.pem", akka => akka
            .AddHocon("paxi.tls.authority = missing.pem", HoconAddMode.Prepend).WithPaxiClient(ConnectionString));
        await AssertFailsAsync("call WithRemoting", akka => akka.WithPaxi(
            new() { Self = new(1, 1), Addresses = At(Replica).Addresses, Protocol = ProtocolList.Find("paxos") }));
    }

    private static async Task AssertFailsAsync(string error, Action<AkkaConfigurationBuilder> configure)
    {
        var fault = await Assert.ThrowsAnyAsync<Exception>(() => Application.StartAsync(configure));
        Assert.Contains(error, fault.Message, StringComparison.Ordinal);
    }

    private static PaxiClientOptions At(Address address) =>
        new() { Addresses = [new(new(1, 1), address)], Settings = "client.timeout = 60s" };

    private static Task<Reply> SetAsync(Application app) =>
        ActorRegistry.For(app.System).Get<PaxiClient>().Ask<Reply>(new Set("hosted", "v"), Eventually.WaitTimeout);
}

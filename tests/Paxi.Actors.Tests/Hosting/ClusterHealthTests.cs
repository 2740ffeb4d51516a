using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Tests.Coordination;
using Paxi.Actors.Tests.Security;
using Paxi.Protocols;
using Paxi.TestKit;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Hosting;

/// <summary>The health check of an application whose replicas run elsewhere.</summary>
[Trait("Category", "medium")]
public sealed class ClusterHealthTests
{
    private static readonly ReplicaStatus Status = new(new ReplicaId(1, 1), ReplicaState.Running, "", []);

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_missing_voter_degrades_the_check()
    {
        int[] ports = [.. FreePorts.Take(3)];
        await using var second = new SecureNode(null, "", ports, 1).WithReplica();
        await using var first = new SecureNode(null, "", ports).WithReplica();
        await using (new SecureNode(null, "", ports, 2).WithReplica())
        {
            await PaxiExtension.Get(second.System).WhenReadyAsync().WaitAsync(SecureNode.WaitTimeout);
        }

        await using var client = PaxiClient.Connect($"127.0.0.1:{ports[1]}");
        await using var services = Services(client);

        await UntilAsync(services, HealthStatus.Degraded, "voters are missing: 1.3");
    }

    [Fact]
    public async Task A_full_store_degrades_the_check_until_there_is_room()
    {
        await using var node = await InMemoryReplica.StartAsync(
            ProtocolList.Find("paxos"), settings: "store.quota = 256k");
        await using var client = PaxiClient.Connect($"{node.Address.Split('@')[1]},timeout=00:01:00");
        await using var services = Services(client);
        await using var embedded = Services(node.Client);
        var value = new string('x', 150_000);
        await client.SetAsync("a", value);

        await Assert.ThrowsAnyAsync<PaxiException>(() => client.SetAsync("b", value));
        await UntilAsync(services, HealthStatus.Degraded, "the store is full");
        await UntilAsync(embedded, HealthStatus.Degraded, "the store is full");

        await client.DeleteAsync("a");
        await UntilAsync(services, HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_denied_status_leaves_the_check_healthy_and_is_not_requested_by_each_probe()
    {
        const string Rules = """paxi.access.users.shop { token = t, keys = [{ key = "paxi/health", may = [read] }] }""";
        await using var node = new SecureNode(null, Rules).WithReplica();
        await using var client = node.Connect(null, "t");
        await using var services = Services(client);
        using var timeout = new CancellationTokenSource(SecureNode.WaitTimeout);
        while (node.Refusals == 0)
        {
            Assert.Equal(HealthStatus.Healthy, (await CheckAsync(services)).Status);
            await Task.Delay(100, timeout.Token);
        }

        for (var probe = 0; probe < 20; probe++)
        {
            Assert.Equal(HealthStatus.Healthy, (await CheckAsync(services)).Status);
        }

        await node.SaysAsync("shop lacks the permission monitor");
        Assert.Single(node.Lines("refused"));
        Assert.InRange(node.Refusals, 1, 5);
    }

    [Fact]
    public async Task Another_implementation_of_the_client_gets_only_the_read()
    {
        using var client = new UnsteadyClient();
        await using var services = Services(client);

        Assert.Equal(HealthStatus.Healthy, (await CheckAsync(services)).Status);
        Assert.Single(client.Sent);
    }

    [Fact]
    public async Task An_unanswered_request_delays_one_probe_and_is_repeated_later()
    {
        var clock = new HandClock { Unserved = new() };
        List<TaskCompletionSource<ReplicaStatus?>> requests = [];
        var probe = new StatusProbe(Ask, clock);
        Assert.False(probe.GetAsync(default).IsCompleted);
        clock.Advance(1);
        Assert.Null(await WithoutWaiting());
        requests[0].SetResult(null);
        Assert.Null(await WithoutWaiting());
        Assert.Single(requests);

        clock.Advance(30);
        Assert.Null(await WithoutWaiting());
        requests[1].SetResult(Status);

        // An answer stays in use while the next is late, but not after that one has timed out.
        Assert.False(probe.GetAsync(default).IsCompleted);
        clock.Advance(1);
        Assert.Same(Status, await WithoutWaiting());
        requests[2].SetResult(null);
        Assert.Null(await WithoutWaiting());

        Task<ReplicaStatus?> Ask()
        {
            requests.Add(new());
            return requests[^1].Task;
        }

        Task<ReplicaStatus?> WithoutWaiting()
        {
            var status = probe.GetAsync(default);
            Assert.True(status.IsCompleted);
            return status;
        }
    }

    private static ServiceProvider Services(IPaxiClient client) => new ServiceCollection()
        .AddLogging().AddSingleton(client)
        .AddHealthChecks().AddPaxi(probe: new Get("paxi/health") { Timeout = SecureNode.WaitTimeout })
        .Services.BuildServiceProvider();

    private static async Task<HealthReportEntry> CheckAsync(IServiceProvider services) =>
        (await services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["paxi"];

    private static Task UntilAsync(IServiceProvider services, HealthStatus status, string text = "") =>
        new Polling(SecureNode.WaitTimeout).UntilAsync(async () => await CheckAsync(services) is var entry
            && entry.Status == status && (entry.Description ?? "").Contains(text, StringComparison.Ordinal));
}

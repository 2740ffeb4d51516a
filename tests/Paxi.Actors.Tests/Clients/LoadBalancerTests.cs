using Akka.Actor;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Tests.Remoting;
using Paxi.Actors.Tests.Security;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>A client that uses three replicas only through a TCP load balancer.</summary>
[Trait("Category", "processes")]
public sealed class LoadBalancerTests : IAsyncLifetime
{
    private const string DialsClients = "akka.remote.use-passive-connections = off";

    private readonly int[] _ports = [.. FreePorts.Take(3)];
    private SecureNode[] _nodes = [];
    private int _connections;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_nodes.Select(static node => node.DisposeAsync().AsTask()));

    [Fact]
    public async Task Round_robin_works_through_a_failover_with_TLS_and_users()
    {
        using var authority = new TestAuthority();
        Start(authority.Issue("replica"), RuledReplica.Rules);
        var own = authority.Issue("any");

        await FailOverAsync($"token=of-writer,authority={own.Authority},certificate={own.Certificate},key={own.Key}");
    }

    [ExtendedFact]
    public Task Round_robin_works_through_a_failover_on_Akkas_own_transport()
    {
        Start(null, SecureNode.Akkas);
        return FailOverAsync("");
    }

    [Fact]
    public Task Replicas_may_dial_their_clients()
    {
        Start(null, DialsClients);
        return FailOverAsync("");
    }

    [ExtendedFact]
    public Task Replicas_may_dial_their_clients_on_Akkas_own_transport()
    {
        Start(null, $"{SecureNode.Akkas}\n{DialsClients}");
        return FailOverAsync("");
    }

    [ExtendedFact]
    public async Task Replicas_may_dial_their_clients_with_TLS()
    {
        using var authority = new TestAuthority();
        Start(authority.Issue("replica"), DialsClients);
        var own = authority.Issue("any");

        await FailOverAsync($"authority={own.Authority},certificate={own.Certificate},key={own.Key}");
    }

    [ExtendedFact]
    public async Task A_client_leaves_a_silent_replica_although_its_connection_stays_open()
    {
        Start(null, "");
        using var first = new Relay { NextPort = () => _ports[0] };
        var chosen = first.Port;
        using var balancer = new Relay { NextPort = () => Volatile.Read(ref chosen) };
        await using var client = Connect(balancer, "");
        await client.SetAsync("k", "v");
        await UntilListedAsync(client, "1.1");

        first.Pause();
        Volatile.Write(ref chosen, _ports[1]);

        await UntilListedAsync(client, "1.1", "1.2");
        Assert.True((await client.CompareAndSetAsync("k", "v", "w")).Swapped);
    }

    private static PaxiClient Connect(Relay balancer, string options) => new PaxiConnectionOptions
    {
        ConnectionString = $"127.0.0.1:{balancer.Port},learn-members=false,timeout=1m,{options}",
    }.Connect(NullLoggerFactory.Instance);

    private static Task<RoleStatus> UntilListedAsync(PaxiClient client, params string[] ids) =>
        new Polling(SecureNode.WaitTimeout).FirstAsync(
            () => client.Actor.Ask<RoleStatus>(StatusQuery.Instance, SecureNode.WaitTimeout),
            status => status.Values.Single(static pair => pair.Key == "replicas").Value.Split(' ')
                .Select(static member => member.Split('=')[0]).ToHashSet().SetEquals(ids));

    private void Start(PaxiTlsOptions? tls, string hocon) =>
        _nodes = [.. _ports.Select((_, index) => new SecureNode(tls, hocon, _ports, index).WithReplica())];

    private async Task FailOverAsync(string options)
    {
        using var balancer = new Relay { NextPort = () => _ports[_connections++ % _ports.Length] };
        await using var client = Connect(balancer, options);
        await client.SetAsync("k", "first");
        await UntilListedAsync(client, "1.1", "1.2", "1.3");

        var leader = (await client.SendAsync(new Get("k"))).Leader;
        await _nodes.Single(node => node.Id == leader).DisposeAsync();
        Assert.True((await client.CompareAndSetAsync("k", "first", "second")).Swapped);

        balancer.Break(isReset: true);
        Assert.Equal("second", await client.GetStringAsync("k"));
    }
}

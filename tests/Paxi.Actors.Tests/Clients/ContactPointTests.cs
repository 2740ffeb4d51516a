using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.Tests.Remoting;
using Paxi.Actors.Tests.Security;
using Paxi.Protocols;
using Paxi.TestKit.Ports;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Clients;

/// <summary>Connection strings that lead to embedded replicas.</summary>
[Trait("Category", "processes")]
public sealed class ContactPointTests
{
    [Fact]
    public async Task A_forwarded_port_works_when_the_announced_address_is_unreachable_and_changes()
    {
        using var relay = new Relay();
        await using var client = Connect($"localhost:{relay.Port},cluster-id=any");
        Assert.Equal(
            Outcome.Failed, (await client.SendAsync(new Get("k") { Timeout = TimeSpan.FromMilliseconds(50) })).Outcome);
        foreach (var closed in FreePorts.Take(2))
        {
            await using var node = new SecureNode(null, $"""
                paxi.address."1.1" = "akka.tcp://paxi@127.0.0.1:{closed}"
                akka.remote.dot-netty.tcp.public-port = {closed}
                """, [relay.InnerPort]).WithReplica();

            Assert.Null(await client.GetStringAsync("k"));
            await client.SetAsync("k", "v");
            relay.Break(isReset: true);
            Assert.Equal("v", await client.GetStringAsync("k"));
        }
    }

    [Fact]
    public async Task Another_program_at_an_announced_address_does_not_get_the_token()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var announced = ((IPEndPoint)other.LocalEndpoint).Port;
        await using var node = new SecureNode(null, $"akka.remote.dot-netty.tcp.public-port = {announced}");
        await using var client = Connect($"127.0.0.1:{node.Ports[0]},token=secret");

        _ = client.SendAsync(new Get("k"));
        await AssertNoTokenAsync();
        await using var idle = Connect($"127.0.0.1:{node.Ports[0]},token=secret");
        var verified = new MemberProbes(SystemOf(idle), new ClusterPin([], 7)).VerifyAsync(node.Address, 7);
        await AssertNoTokenAsync();
        Assert.Null(await verified);

        async Task AssertNoTokenAsync()
        {
            using var accepted = await other.AcceptTcpClientAsync().WaitAsync(SecureNode.WaitTimeout);
            using var peer = new RawPeer(accepted.GetStream());
            Assert.Equal("", AkkaHandshake.Find(await peer.ReadAsync())?.Cookie);
        }
    }

    [Fact]
    public async Task The_address_that_a_contact_point_announced_earlier_is_not_dialled()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var announced = ((IPEndPoint)other.LocalEndpoint).Port;
        await using var earlier = new SecureNode(null, $"akka.remote.dot-netty.tcp.public-port = {announced}");
        await using var later = new SecureNode(null).WithReplica();
        var port = earlier.Ports[0];
        using var balancer = new Relay { NextPort = () => Volatile.Read(ref port) };
        await using var client = Connect($"127.0.0.1:{balancer.Port},token=secret,learn-members=false");
        var write = client.SetAsync("k", "v");
        var used = await AnsweredAsync(async () => (await client.Actor.Ask<ClientConnections.Target>(
            new ClientConnections.TargetQuery(null), SecureNode.WaitTimeout)).Address);

        Volatile.Write(ref port, later.Ports[0]);
        balancer.Break(isReset: true);
        await write;

        // A request that began before the change, such as a health check, still has the earlier address.
        await Record.ExceptionAsync(() => RosterLookup.FindReplicaAsync(SystemOf(client), used, SecureNode.WaitTimeout));
        Assert.False(other.Pending());
    }

    [Fact]
    public async Task A_reader_learns_only_the_replicas_whose_certificates_it_trusts()
    {
        using TestAuthority trusted = new(), other = new();
        var both = trusted.Root + ".both";
        await File.WriteAllLinesAsync(both, File.ReadLines(trusted.Root).Concat(File.ReadLines(other.Root)));
        int[] ports = [.. FreePorts.Take(3)];
        await using SecureNode first = Start(other, 0), second = Start(trusted, 1), third = Start(trusted, 2);
        var own = trusted.Issue("any");
        var tls = $"authority={own.Authority},certificate={own.Certificate},key={own.Key}";
        await using var reader = Connect($"127.0.0.1:{ports[1]},token=of-reader,{tls}");
        await using var unknown = Connect($"127.0.0.1:{ports[1]},token=wrong,{tls}");
        await using var misnamed = Connect($"localhost:{ports[1]},token=of-reader,{tls}");

        Assert.Null(await reader.GetStringAsync("k"));
        await SecureNode.UntilAsync(() => RemoteAccess.Of(SystemOf(reader)).Refused.Count > 0);
        await UntilListedAsync(reader, $"1.2={second.Address} 1.3={third.Address}");
        Assert.Null(await reader.GetStringAsync("k"));
        Assert.Contains("matches no user", (await unknown.SendAsync(new Get("k"))).Error, StringComparison.Ordinal);

        var read = misnamed.SendAsync(new Get("k"));
        await SecureNode.UntilAsync(() => SocketTransport.FindObstacle(SystemOf(misnamed))?
            .StartsWith($"localhost:{ports[1]} is refused", StringComparison.Ordinal) == true);
        Assert.False(read.IsCompleted);

        SecureNode Start(TestAuthority authority, int index)
        {
            var files = authority.Issue($"replica{index}");
            files.Authority = both;
            return new SecureNode(files, RuledReplica.Rules, ports, index).WithReplica();
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData(SecureNode.Akkas)]
    public async Task A_learned_address_must_lead_to_the_same_cluster(string transport)
    {
        await using var node = new SecureNode(null, transport).WithReplica();
        await using var client = Connect($"localhost:{node.Ports[0]}");
        await client.SetAsync("k", "v");
        await UntilListedAsync(client, $"1.1={node.Address}");
        var probes = new MemberProbes(SystemOf(client), new ClusterPin([], configured: null));

        var cluster = (await AnsweredAsync(() => probes.DescribeAsync(node.Address, null))).Deployment;

        await AnsweredAsync(() => probes.VerifyAsync(node.Address, cluster));
        Assert.Null(await probes.VerifyAsync(node.Address, cluster + 1));
        Assert.Null(await probes.VerifyAsync(node.Address.WithSystem("other"), cluster));
        Assert.Null(await new MemberProbes(SystemOf(client), new ClusterPin([], cluster + 1))
            .DescribeAsync(node.Address, null));
    }

    [Fact]
    public async Task A_client_learns_embedded_replicas_on_Akkas_own_transport_through_a_load_balancer()
    {
        int[] ports = [.. FreePorts.Take(3)];
        string[] addresses = [.. ports.Select(static port => $"akka.tcp://Shop@127.0.0.1:{port}")];
        var listed = string.Join('\n', addresses.Select(static (one, at) => $"address.\"1.{at + 1}\" = \"{one}\""));
        ActorSystem[] systems = [.. ports.Select(port => ActorSystem.Create(
            "Shop", Akka.Configuration.ConfigurationFactory.ParseString($$"""
                akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
                akka.remote { retry-gate-closed-for = 250ms, dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} } }
                paxi { journal = memory, {{listed}} }
                """).WithFallback(Reference.Whole)))];
        try
        {
            foreach (var (index, system) in systems.Index())
            {
                PaxiExtension.Get(system).StartReplica(
                    new PaxiOptions { Self = new(1, (ushort)(index + 1)), Protocol = ProtocolList.Find("paxos") });
            }

            var connections = 0;
            using var balancer = new Relay { NextPort = () => ports[connections++ % ports.Length] };
            await using var client = Connect($"localhost:{balancer.Port}");
            await client.SetAsync("k", "v");
            await UntilListedAsync(client, $"1.1={addresses[0]} 1.2={addresses[1]} 1.3={addresses[2]}");
        }
        finally
        {
            await Task.WhenAll(systems.Select(static system => system.Terminate()));
        }
    }

    private static PaxiClient Connect(string text) =>
        new PaxiConnectionOptions { ConnectionString = $"{text},timeout=2m" }.Connect(NullLoggerFactory.Instance);

    private static ActorSystem SystemOf(PaxiClient client) => ((ActorRefWithCell)client.Actor).Underlying.System;

    private static Task<RoleStatus> UntilListedAsync(PaxiClient client, string expected) => AnsweredAsync(async () =>
    {
        var status = await client.Actor.Ask<RoleStatus>(StatusQuery.Instance, SecureNode.WaitTimeout);
        var listed = status.Values.Single(static pair => pair.Key == "replicas").Value.Split(' ');
        return listed.ToHashSet().SetEquals(expected.Split(' ')) ? status : null;
    });

    private static async Task<T> AnsweredAsync<T>(Func<Task<T?>> ask)
        where T : class => (await new Polling(SecureNode.WaitTimeout).FirstAsync(ask, answer => answer is not null))!;
}

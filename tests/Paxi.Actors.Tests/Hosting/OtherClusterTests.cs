using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Tests.Journal;
using Paxi.Actors.Tests.Security;
using Paxi.Protocols;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Actors.Tests.Hosting;

/// <summary>
/// An application's client keeps to one cluster, whichever transport each end has. The protocol is <c>wpaxos</c>, which
/// executes the write of an unknown session.
/// </summary>
[Trait("Category", "processes")]
public sealed class OtherClusterTests
{
    private const string Untrusted = $"{SecureNode.Akkas}\nakka.remote.untrusted-mode = on";

    private static readonly TimeSpan s_shortTimeout = TimeSpan.FromSeconds(1);

    private readonly int[] _ports = [.. FreePorts.Take(2)];

    [Theory]
    [InlineData(SecureNode.Akkas, "", "")]
    [InlineData(SecureNode.Akkas, Untrusted, SecureNode.Akkas)]
    [InlineData("", SecureNode.Akkas, SecureNode.Akkas)]
    [InlineData("", "", SecureNode.Akkas)]
    public async Task A_client_refuses_the_cluster_that_has_taken_over_the_address(
        string ofClient, string ofFirst, string ofSecond)
    {
        await using var application = Application(ofClient);
        await using (Replica(ofFirst))
        {
            await WriteAsync(ClientOf(application));
        }

        await using var second = Replica(ofSecond);

        var reply = await UntilRefusedAsync(ClientOf(application), second);

        Assert.Equal(FailureKind.ClusterReplaced, reply.FailureKind);
    }

    [Fact]
    public async Task A_client_on_DotNetty_checks_a_configured_cluster_ID()
    {
        await using var replica = Replica("");
        await using var client = replica.Connect(
            null, hocon: $"{SecureNode.Akkas}\npaxi.client.cluster-id = \"00000000000000ab\"");

        var reply = await UntilRefusedAsync(client, replica);

        Assert.Contains("uses cluster 00000000000000ab", reply.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_client_of_a_replica_on_DotNetty_refuses_another_cluster_at_the_address_of_a_peer()
    {
        await using var own = new SecureNode(null, SecureNode.Akkas, _ports, 1).WithReplica("wpaxos");
        await using (new SecureNode(null, SecureNode.Akkas, _ports).WithReplica("wpaxos"))
        {
            await WriteAsync(ClientOf(own));
        }

        await using var other = Replica(SecureNode.Akkas);

        await UntilRefusedAsync(ClientOf(own), other);
    }

    [Fact]
    public async Task A_later_client_of_an_actor_system_keeps_to_the_cluster_of_the_first()
    {
        using var system = ActorSystem.Create(
            "shop", Reference.Under("paxi", Reference.Section()).WithFallback("akka.loglevel = OFF"));
        var connection = new ConnectionSetup($"127.0.0.1:{_ports[0]}", null);
        await using (Replica(""))
        {
            await using var first = connection.OptionsFor(system).Connect();
            await WriteAsync(first);
        }

        await using var second = Replica("");
        await using var later = connection.OptionsFor(system).Connect();

        await UntilRefusedAsync(later, second);
    }

    [Fact]
    public async Task A_client_on_DotNetty_keeps_working_after_its_replica_has_restarted()
    {
        using var directory = new TemporaryDirectory();
        await using var application = Application(SecureNode.Akkas);
        await using (var first = OnDisk(directory))
        {
            await PaxiExtension.Get(first.System).BootstrapAsync();
            await WriteAsync(ClientOf(application));
        }

        await using var restarted = OnDisk(directory);

        var read = await ClientOf(application).SendAsync(new Get("seat") { Timeout = SecureNode.WaitTimeout });
        Assert.Equal((null, "ann"), (read.Error, read.Text));
    }

    private static PaxiClient ClientOf(SecureNode node) => PaxiExtension.Get(node.System).Client;

    private static async Task WriteAsync(PaxiClient client) =>
        Assert.Null((await client.SendAsync(new Set("seat", "ann") { Timeout = SecureNode.WaitTimeout })).Error);

    /// <summary>Reads and writes until an error names the mismatch. The other cluster must do neither.</summary>
    private static async Task<Reply> UntilRefusedAsync(PaxiClient client, SecureNode other)
    {
        using var end = new CancellationTokenSource(SecureNode.WaitTimeout);
        await PaxiExtension.Get(other.System).WhenReadyAsync(end.Token);
        Reply[] replies;
        do
        {
            end.Token.ThrowIfCancellationRequested();
            replies = await Task.WhenAll(
                client.SendAsync(new Set("seat", "bob") { Timeout = s_shortTimeout }),
                client.SendAsync(new Get("seat") { Timeout = s_shortTimeout }));
            Assert.All(replies, static reply => Assert.NotEqual(Outcome.Done, reply.Outcome));
        }
        while (!replies[0].Error!.Contains("cluster ID mismatch", StringComparison.Ordinal));

        var read = await ClientOf(other).SendAsync(new Get("seat") { Timeout = SecureNode.WaitTimeout });
        Assert.Equal((Outcome.Done, null), (read.Outcome, read.Text));
        return replies[0];
    }

    private SecureNode Application(string hocon) => new(null, hocon, [_ports[0]], innerPort: _ports[1]);

    private SecureNode Replica(string hocon) => new SecureNode(null, hocon, [_ports[0]]).WithReplica("wpaxos");

    private SecureNode OnDisk(TemporaryDirectory directory)
    {
        var (node, protocol) = (new SecureNode(null, "", [_ports[0]]), ProtocolList.Find("wpaxos"));
        var settings = node.Settings with { Journal = JournalKind.Disk, DataDirectory = directory.Path };
        PaxiExtension.Get(node.System).StartReplica(new PaxiOptions
        {
            Self = node.Id,
            Protocol = protocol,
            Store = () => ReplicaHost.OpenJournal(settings, protocol, node.Id, mayJoin: false),
        });
        return node;
    }
}

using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Actors.Tests.Security;

/// <summary>The Akka.Remote port of an embedded replica without users.</summary>
[Trait("Category", "medium")]
public sealed class OpenAccessTests
{
    private const string OnAllAddresses = "akka.remote.dot-netty.tcp.hostname = \"0.0.0.0\"\n"
        + "akka.remote.dot-netty.tcp.public-hostname = \"127.0.0.1\"";

    [Fact]
    public async Task A_replica_that_other_machines_reach_does_not_start()
    {
        await using var node = new SecureNode(null, OnAllAddresses);

        var refusal = Assert.Throws<ConfigurationException>(() => node.WithReplica());

        Assert.StartsWith("other machines could use 0.0.0.0:", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_users_a_node_that_other_machines_reach_needs_TLS_or_clear_text()
    {
        const string Users = "paxi.access { token = r, users.replicas { token = r, may = [replicate] } }";
        await using var replica = new SecureNode(null, $"{OnAllAddresses}\n{Users}");
        await using var client = new SecureNode(null, $"{OnAllAddresses}\n{Users}");
        await using var allowed = new SecureNode(null, $"{OnAllAddresses}\n{Users}\npaxi.access.clear-text = on");
        var config = Akka.Configuration.ConfigurationFactory.ParseString("akka.remote.dot-netty.tcp.port = 0")
            .WithFallback(client.System.Settings.Config);
        var connection = new ConnectionSetup($"127.0.0.1:{allowed.Ports[0]}", null);
        var setup = SystemConfiguration.Setup(client.Settings, config).And(connection);
        using var withString = ActorSystem.Create("app", setup);

        ConfigurationException[] refusals =
        [
            Assert.Throws<ConfigurationException>(() => replica.WithReplica()),
            Assert.Throws<ConfigurationException>(() => PaxiExtension.Get(client.System).Client),
            Assert.Throws<ConfigurationException>(() => PaxiExtension.Get(withString).Client),
        ];

        Assert.All(refusals, static refusal => Assert.Matches("reach 0.0.0.0:[0-9]+ without TLS", refusal.Message));
        allowed.WithReplica();
    }

    [Fact]
    public async Task A_client_of_another_machine_uses_keys_but_does_not_administer()
    {
        await using var node = new SecureNode(null, "paxi.access.anonymous = [read, write]").WithReplica();
        await using var local = node.Connect(null);

        // This is how a client appears that connects through a proxy on the replica's machine.
        await using var remote = node.Connect(null, hocon: "akka.remote.dot-netty.tcp.public-hostname = 192.0.2.7");

        Assert.Null((await remote.SendAsync(new Put("k", default))).Error);
        var denied = await remote.SendAsync(new SetRetention { MaxVersions = 16 });
        Assert.Equal(FailureKind.PermissionDenied, denied.FailureKind);
        Assert.Contains("without users", denied.Error, StringComparison.Ordinal);
        Assert.Null((await local.SendAsync(new SetRetention { MaxVersions = 16 })).Error);
    }
}

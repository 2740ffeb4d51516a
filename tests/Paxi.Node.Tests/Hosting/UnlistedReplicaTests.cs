using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Protocols;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>An embedded replica that has neither addresses nor seed nodes.</summary>
[Trait("Category", "medium")]
public sealed class UnlistedReplicaTests
{
    [Theory]
    [InlineData("", "akka.cluster.seed-nodes")]
    [InlineData("paxi.address { \"1.1\" = null }", "akka.cluster.seed-nodes")]
    [InlineData("paxi.adress { \"1.1\" = \"akka.tcp://shop@127.0.0.1:1\" }", "adress")]
    public async Task The_error_names_seed_nodes_unless_a_setting_is_misspelled(string settings, string expected)
    {
        var system = ActorSystem.Create("shop", $"akka {{ loglevel = OFF, stdout-loglevel = OFF }}\n{settings}");
        try
        {
            var options = new PaxiOptions { Self = new ReplicaId(1, 1), Protocol = ProtocolList.Find("paxos") };
            var fault = Assert.Throws<ConfigurationException>(() => PaxiExtension.Get(system).StartReplica(options));
            Assert.Contains(expected, fault.Message, StringComparison.Ordinal);
            Assert.Contains("actor system shop", fault.Message, StringComparison.Ordinal);
        }
        finally
        {
            await system.Terminate();
        }
    }
}

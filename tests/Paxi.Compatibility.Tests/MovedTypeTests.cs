using Paxi.Actors.Configuration;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>A configuration file may name these types in Paxi.Actors, which a client does not have.</summary>
[Trait("Category", "quick")]
public sealed class MovedTypeTests
{
    [Theory]
    [InlineData("remote.dot-netty.tcp.transport-class", "Paxi.Actors.Remoting.SocketTransport")]
    [InlineData("remote.default-remote-dispatcher.type", "Paxi.Actors.Scheduling.RemotingDispatcherConfigurator")]
    [InlineData("scheduler.implementation", "Paxi.Actors.Scheduling.DeadlineScheduler")]
    public void A_client_needs_no_replica_assembly_for_a_released_type_name(string key, string type)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, $"""
                paxi.address."1.1" = "akka.tcp://paxi@127.0.0.1:1735"
                akka.{key} = "{type}, Paxi.Actors"
                """);
            var config = SystemConfiguration.Client(PaxiSettings.Load(file, SettingsOverrides.None));
            Assert.Equal($"{type}, Paxi.Remoting", config.GetString($"akka.{key}"));
            Assert.Equal("Paxi.Remoting", Type.GetType($"{type}, Paxi.Actors")?.Assembly.GetName().Name);
            Assert.DoesNotContain(", Paxi.Actors", config.Root.ToString(), StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }
}

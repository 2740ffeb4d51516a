using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>Messages and settings name assemblies. Release 0.2.0 has all of these types in Paxi.Actors.</summary>
[Trait("Category", "quick")]
public sealed class MovedTypeTests
{
    private static readonly ReplicaId One = new(1, 1);
    private static readonly ReplicaId Two = new(1, 2);

    [Fact]
    public Task A_status_has_the_released_bytes() => AssertBytesAsync(
        new ReplicaStatus(One, ReplicaState.Running, "", [new RoleStatus("leader", [new("ballot", "1.1.1")])]),
        """
        /gEA/gIAAQABAAH/LgAAAFBheGkuQWN0b3JzLlJlcGxpY2FzLlJvbGVTdGF0dXNbXSwgUGF4aS5BY3RvcnMBAAAA/gMAB2xlYWRlcv+pAAAA
        U3lzdGVtLkNvbGxlY3Rpb25zLkdlbmVyaWMuS2V5VmFsdWVQYWlyYDJbW1N5c3RlbS5TdHJpbmcsIFN5c3RlbS5Qcml2YXRlLkNvcmVMaWIs
        JWNvcmUlXSxbU3lzdGVtLlN0cmluZywgU3lzdGVtLlByaXZhdGUuQ29yZUxpYiwlY29yZSVdXVtdLCBTeXN0ZW0uUHJpdmF0ZS5Db3JlTGli
        LCVjb3JlJQEAAAD+BAAHYmFsbG90BjEuMS4x/gUAAQ==
        """);

    [Fact]
    public Task An_array_and_a_list_of_replicas_have_the_released_bytes() => AssertBytesAsync(
        new ChangeMembers([One], new List<ReplicaId> { Two }),
        """
        /g8A/yQAAABQYXhpLkFjdG9ycy5SZXBsaWNhSWRbXSwgUGF4aS5BY3RvcnMBAAAA/gIAAQABAP9mAAAAU3lzdGVtLkNvbGxlY3Rpb25zLkdl
        bmVyaWMuTGlzdGAxW1tQYXhpLkFjdG9ycy5SZXBsaWNhSWQsIFBheGkuQWN0b3JzXV0sIFN5c3RlbS5Qcml2YXRlLkNvcmVMaWIsJWNvcmUl
        AQAAAP4CAAIAAQA=
        """);

    [Fact]
    public Task A_type_that_occurs_twice_has_the_released_bytes() => AssertBytesAsync(
        new ChangeEnded(new EpochView(2, [One, Two], []), null),
        """
        /hAA/g4A/yQAAABQYXhpLkFjdG9ycy5SZXBsaWNhSWRbXSwgUGF4aS5BY3RvcnMAAAAAAgAAAAAAAAD+EQACAAAA/gIAAQABAP4CAAIAAQAA
        """);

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

    /// <param name="released">What release 0.2.0 writes for the message, in Base64.</param>
    private static async Task AssertBytesAsync(IColdMessage message, string released)
    {
        var system = ActorSystem.Create("moved", Reference.Whole);
        try
        {
            var serializer = new HyperionSerializer((ExtendedActorSystem)system);
            var bytes = Convert.FromBase64String(released);
            Assert.Equal(bytes, serializer.ToBinary(message));
            Assert.Equivalent(message, serializer.FromBinary(bytes, ""), strict: true);
        }
        finally
        {
            await system.Terminate();
        }
    }
}

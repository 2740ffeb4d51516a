using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>During a rolling upgrade, replicas exchange messages with the previous release.</summary>
[Trait("Category", "quick")]
public sealed class WireTests
{
    private static readonly ReplicaId One = new(1, 1);
    private static readonly ReplicaId Two = new(1, 2);
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(3);

    /// <summary>Every control message. Hyperion writes a list with the namespace and assembly of its items.</summary>
    private static readonly Dictionary<string, IControlMessage> ControlMessages = new()
    {
        ["status-request"] = StatusRequest.Instance,
        ["status"] =
            new ReplicaStatus(One, ReplicaState.Stopped, "why", [new RoleStatus("leader", [new("ballot", "1.1.1")])]),
        ["crash"] = new InjectFault(new CrashFault(Duration)),
        ["drop"] = new InjectFault(new DropFault(Two, Duration)),
        ["slow"] = new InjectFault(new SlowFault(Two, TimeSpan.FromMilliseconds(5), Duration)),
        ["flaky"] = new InjectFault(new FlakyFault(Two, 0.25, Duration)),
        ["fault-injected"] = new FaultInjected(new CrashFault(Duration)),
        ["epoch-request"] = EpochRequest.Instance,
        ["epoch"] = new EpochView(3, [One, Two], [One]),
        ["change-with-an-array-and-a-list"] = new ChangeMembers([One], new List<ReplicaId> { Two }),
        ["change-ended"] = new ChangeEnded(new EpochView(2, [One, Two], []), null),
        ["change-refused"] = new ChangeEnded(new EpochView(2, [One], []), "why"),
    };

    /// <summary>Some messages take the next free tag, so removing or inserting one renumbers the others.</summary>
    [Fact]
    public void Messages_keep_their_tags() => Released.AssertKept("tags.txt", [.. ProtocolList.All.SelectMany(Tags)]);

    [Fact]
    public async Task Control_messages_keep_their_bytes()
    {
        var config = ConfigurationFactory.ParseString("paxi.admin = on").WithFallback(Reference.Whole);
        var system = ActorSystem.Create("wire", config);
        try
        {
            var serializer = new HyperionSerializer((ExtendedActorSystem)system);
            var lines = new List<string>();
            foreach (var (name, message) in ControlMessages)
            {
                var bytes = serializer.ToBinary(message);
                Assert.Equivalent(message, serializer.FromBinary(bytes, ""), strict: true);
                lines.Add($"{name} {Convert.ToBase64String(bytes)}");
            }

            Released.AssertKept("hyperion.txt", lines);
        }
        finally
        {
            await system.Terminate();
        }
    }

    private static IEnumerable<string> Tags(IProtocol protocol)
    {
        var registry = WireRegistry.Of(protocol);
        return
        [
            .. registry.Types.Where(static entry => entry.Tag != 0).OrderBy(static entry => entry.Tag)
                .Select(entry => $"{protocol.Name} {entry.Tag} {entry.Type.Name}"),
            $"{protocol.Name} {registry.StampTag} the stamp",

            // Hyperion numbers these types in the order of their registration.
            .. registry.ControlTypes.Select((type, place) => $"{protocol.Name} cold-{place} {type.Name}"),
        ];
    }
}

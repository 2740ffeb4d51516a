using System.Diagnostics;
using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.TestEvent;
using Paxi.Simulation.Cluster;
using Paxi.TestKit.World;

namespace Paxi.TestKit.VirtualTime;

/// <summary>
/// Refuses the methods of Akka's TestKit that compute a deadline from the real clock. They are not virtual, so only the
/// call stack shows that a test has reached one instead of its replacement.
/// </summary>
internal static class RealClockMethods
{
    private const string OnProbe = "pass only a timeout, and declare a probe with var or as a SimulatedProbe";
    private const string OnTest = "call it on the test instead of a probe, and without a cancellation token";

    /// <summary>A method comes before those that it calls.</summary>
    private static readonly (string Name, string Remedy)[] s_methods =
    [
        ("ExpectMsgAllOf", "use ReceiveN, and compare the messages"),
        ("FishUntilMessage", "use IgnoreMessages and ExpectNoMsg"),
        ("ReceiveWhile", "use ReceiveN, FishForMessage, or ReceiveOne in a loop"),
        ("PeekOne", "use ReceiveOne, or AwaitCondition with HasMessages"),
        ("ReceiveN", OnProbe),
        ("FishForMessage", OnProbe),
        ("AwaitConditionNoThrow", "use AwaitCondition, or World.Run with a condition"),
        ("AwaitCondition", OnTest),
        ("AwaitAssert", OnTest),
        ("Within", OnTest),
    ];

    public static void ThrowIfCalling()
    {
        // The state machine of an async method is a nested type that is named after it.
        var callers = string.Join(' ',
            from frame in new StackTrace().GetFrames()
            let method = frame.GetMethod()
            let type = method?.DeclaringType
            where (type?.DeclaringType ?? type) == typeof(TestKitBase)
            select $"{type.Name}.{method.Name}");
        foreach (var (name, remedy) in s_methods)
        {
            if (callers.Contains(name, StringComparison.Ordinal))
            {
                throw Refusal(name, remedy);
            }
        }
    }

    /// <summary>Every use of an event filter begins by publishing <see cref="Mute"/>.</summary>
    public static void RefuseEventFilters(ActorSystem system) => system.EventStream.Subscribe(
        new ReplyPort(SimulatedSystem.Of(system), static _ => throw Refusal(
            "EventFilter",
            "use Sys.EventStream.Subscribe(probe, typeof(Warning)) and probe.ExpectMsg, and AllowErrors for errors")),
        typeof(Mute));

    public static NotSupportedException Refusal(string name, string remedy) =>
        new($"this call of {name} would use the real clock in a test on virtual time; {remedy}");
}

using Akka.Configuration;
using Akka.TestKit;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.World;

/// <summary>
/// The base class for tests that use Akka's TestKit in a deterministic simulation, on virtual time. Actors run only
/// during <c>World.Run()</c>, <c>World.Advance(..)</c>, <c>World.Settle()</c> or <see cref="Expect{T}"/>. Akka's own
/// Expect methods see only the messages that have already arrived, and their timeouts are in real time. To test a
/// cluster, or to use those methods on virtual time, derive from <see cref="ClusterSpec"/>.
/// </summary>
public abstract class SimulationSpec : Akka.TestKit.Xunit2.TestKit
{
    /// <summary>The default timeout of <see cref="Expect{T}"/>, in virtual time.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    private static readonly Config s_testConfig = ConfigurationFactory
        .ParseString("akka.loggers = []\nakka.test.single-expect-default = 100ms\nakka.test.default-timeout = 1s")
        .WithFallback(Akka.TestKit.TestKitBase.DefaultConfig);

    private readonly SeparateClusters _separate = new();

    protected SimulationSpec(ulong seed = 1, Config? config = null)
        : this(new WorldOptions { Seed = seed }, config)
    {
    }

    protected SimulationSpec(WorldOptions options, Config? config = null)
        : this(new SimulatedWorld(options), config)
    {
    }

    private SimulationSpec(SimulatedWorld world, Config? config)
        : base(world.CreateSystem("test", Merge(config)).ActorSystem)
    {
        World = world;
    }

    /// <summary>The simulation. Its first actor system is the test's own, <c>Sys</c>.</summary>
    protected SimulatedWorld World { get; }

    /// <summary>Runs the simulation until <paramref name="probe"/> has a message, and returns it.</summary>
    /// <typeparam name="T">The type that the message must have.</typeparam>
    /// <param name="probe">The receiver, or null for the test actor.</param>
    /// <param name="within">Virtual time to wait; <see cref="DefaultTimeout"/> when null.</param>
    protected T Expect<T>(TestKitBase? probe = null, TimeSpan? within = null)
    {
        var receiver = probe ?? this;
        World.Run(() => receiver.HasMessages, within ?? DefaultTimeout);
        if (!receiver.HasMessages)
        {
            ThrowIfClusterHasNotRun(receiver);
        }

        return receiver.ExpectMsg<T>(TimeSpan.Zero);
    }

    /// <summary>Runs the simulation for <paramref name="span"/>, and asserts that no message arrives.</summary>
    protected void ExpectNothing(TimeSpan span, TestKitBase? probe = null)
    {
        var receiver = probe ?? this;
        World.Run(() => receiver.HasMessages, span);
        ThrowIfClusterHasNotRun(receiver);
        receiver.ExpectNoMsg(TimeSpan.Zero);
    }

    /// <summary>Disposes of the world at once; Akka's own shutdown would wait on the real clock.</summary>
#pragma warning disable CA2215 // The base would terminate the system on the real clock, which is what this replaces.
    protected override void Dispose(bool disposing)
#pragma warning restore CA2215
    {
        try
        {
            AfterAll();
        }
        finally
        {
            World.Dispose();
        }
    }

    private void ThrowIfClusterHasNotRun(TestKitBase receiver) =>
        _separate.ThrowIfAny(cluster => cluster.HasUnreadCommandFrom(receiver.TestActor));

    private static Config Merge(Config? config) => config is null ? s_testConfig : config.WithFallback(s_testConfig);
}

using Akka.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.VirtualTime;
using Paxi.TestKit.World;
using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Paxi.TestKit;

/// <summary>
/// The base class for xunit tests of a cluster, and of code that uses one. It is Akka's TestKit in a deterministic
/// simulation: the cluster and the actors of <c>Sys</c> run whenever the test waits, as in <c>ExpectMsg</c> or an
/// awaited <c>Ask</c>, and timeouts are virtual time. A violated invariant, a logged error or a history that is not
/// linearizable fails the test. While real work is pending, such as <c>Task.Delay</c> or <c>Task.Run</c>, virtual time
/// slows down to real time, and the test reports that its seed may not repeat it.
/// </summary>
public abstract class ClusterSpec : VirtualTimeTestKit
{
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(2);

    private SimulatedCluster? _cluster;

    /// <param name="config">The configuration of <c>Sys</c>. Its provider and loggers are ignored.</param>
    /// <param name="output">Receives the log of <c>Sys</c>.</param>
    /// <exception cref="NotSupportedException">Virtual time does not work with this .NET or Akka.NET.</exception>
    protected ClusterSpec(Config? config = null, ITestOutputHelper? output = null)
        : this(CreateContext(), config, output)
    {
    }

    /// <param name="output">Receives the log of <c>Sys</c>.</param>
    protected ClusterSpec(ITestOutputHelper output)
        : this(null, output)
    {
    }

    private protected ClusterSpec(TestContext context, Config? config, ITestOutputHelper? output)
        : base(context, config, output) => TestContext.Waits.Check = CheckStep;

    private string? RepeatabilityNote => TestContext.Pacer.Cause is { } cause
        ? $"This test of {GetType().Name} used {cause}, so its seed may not repeat it."
        : null;

    /// <summary>The seeds from 1 to a count, for a theory with <c>[MemberData(nameof(Seeds), 20)]</c>.</summary>
    public static TheoryData<int> Seeds(int count) => [.. Enumerable.Range(1, count)];

    /// <summary>Starts the test's cluster, with one client in each zone. No time passes.</summary>
    /// <param name="protocol">The protocol. A built-in one can be given by name, such as <c>wpaxos</c>.</param>
    /// <param name="zones">The number of zones.</param>
    /// <param name="nodes">The number of replicas in each zone.</param>
    /// <param name="seed">Determines all delays, and <c>World.Random</c> from this call on.</param>
    /// <param name="spareZones">The number of further zones for <see cref="SimulatedCluster.JoinZone"/>.</param>
    /// <exception cref="ArgumentException">The protocol is unknown, or a size or setting is wrong.</exception>
    /// <exception cref="InvalidOperationException">The test already has a cluster.</exception>
    public SimulatedCluster StartCluster(
        string protocol, int zones = 1, int nodes = 3, int seed = 1, int spareZones = 0) =>
        StartCluster(ProtocolList.Find(protocol), zones, nodes, seed, spareZones);

    /// <inheritdoc cref="StartCluster(string, int, int, int, int)"/>
    public SimulatedCluster StartCluster(
        IProtocol protocol, int zones = 1, int nodes = 3, int seed = 1, int spareZones = 0)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(zones);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(nodes);
        ArgumentOutOfRangeException.ThrowIfNegative(spareZones);
        return StartCluster(
            protocol, new ClusterOptions { Zones = zones, Nodes = nodes, Seed = (ulong)seed, SpareZones = spareZones });
    }

    /// <inheritdoc cref="StartCluster(string, int, int, int, int)"/>
    public SimulatedCluster StartCluster(string protocol, ClusterOptions options) =>
        StartCluster(ProtocolList.Find(protocol), options);

    /// <inheritdoc cref="StartCluster(string, int, int, int, int)"/>
    public SimulatedCluster StartCluster(IProtocol protocol, ClusterOptions options)
    {
        if (_cluster is not null)
        {
            throw new InvalidOperationException(
                "this test already has a cluster; for several seeds or protocols, make it a theory, "
                + "as with [MemberData(nameof(Seeds), 20)]");
        }

        TestContext.Install();
        var allowed = World.IsExpected;
        _cluster = new SimulatedCluster(protocol, options, World, VirtualTimeProvider.Config);
        if (allowed is not null)
        {
            AllowErrors(allowed);
        }

        TestContext.HasUnreadCommandFrom = _cluster.HasUnreadCommandFrom;
        _cluster.Start();

        // A partition cuts only the links of the endpoints that exist, so spares and clients get theirs now.
        AttachSpares(_cluster);
        foreach (var node in _cluster.Nodes)
        {
            _cluster.Client(node.Id.Zone);
        }

        World.Settle();
        return _cluster;
    }

    /// <summary>From now on, matching logged errors, such as an actor's exception, do not fail the test.</summary>
    /// <remarks>A violated invariant always fails it.</remarks>
    public void AllowErrors(Func<WorldFailure, bool> isExpected)
    {
        ArgumentNullException.ThrowIfNull(isExpected);
        var earlier = World.IsExpected;
        World.IsExpected = failure => !failure.ViolatesInvariant
            && (isExpected(failure) || earlier?.Invoke(failure) == true);
    }

    /// <summary>Checks the run, and disposes of the world.</summary>
#pragma warning disable CA2215 // The base would terminate the system on the real clock.
    protected override void Dispose(bool disposing)
#pragma warning restore CA2215
    {
        if (World.IsDisposed)
        {
            return;
        }

        var hasFailed = TestContext.Outcome.HasFailed;
        try
        {
            CheckRun();
        }
        catch (Exception fault) when (RepeatabilityNote is not null)
        {
            throw new XunitException($"{fault.Message}\n{RepeatabilityNote}", fault);
        }
        finally
        {
            TestContext.Pacer.Stop();
            World.Dispose();
        }

        ReportRepeatability(hasFailed);
    }

    private static TestContext CreateContext()
    {
        PlatformCheck.ThrowIfUnsupported();
        return new TestContext(new SimulatedWorld());
    }

    private void CheckRun()
    {
        try
        {
            AfterAll();
        }
        finally
        {
            TestContext.Stop();
        }

        TestContext.Waits.ThrowIfFailed();
        World.Settle();
        TestContext.Waits.ThrowIfFailed();
        CheckActorsAndStates();
        var undecided = CheckHistory() ?? _cluster?.UncheckedInvariant;
        TestContext.Waits.ThrowIfFailed();
        Assert.True(undecided is null, $"The run could not be checked: {undecided}");
    }

    private void ReportRepeatability(bool hasFailed)
    {
        if (RepeatabilityNote is not { } note)
        {
            return;
        }

        if (Output is not null)
        {
            Output.WriteLine(note);
        }
        else if (hasFailed)
        {
            // xunit shows this exception beside the failure, but does not show the console there.
            throw new XunitException(note);
        }
        else
        {
            Console.WriteLine(note);
        }
    }

    /// <summary>Puts the spare replicas on the network as machines that are down.</summary>
    private void AttachSpares(SimulatedCluster cluster)
    {
        if (cluster.Spares.IsEmpty)
        {
            return;
        }

        var down = World.CreateSystem("spares");
        foreach (var spare in cluster.Spares)
        {
            cluster.Network.Attach(spare, down);
        }

        down.Kill();
    }

    private void CheckActorsAndStates()
    {
        // These checks take virtual time, in which the test no longer answers its actors.
        var actors = SimulatedSystem.Of(Sys);
        List<SimulatedSystem> application = [actors, .. _cluster?.Processes.Select(static one => one.System) ?? []];
        AllowErrors(error => application.Exists(system => system.Name == error.System));
        AwaitingActors.ThrowIfStuck(actors, TestContext.Pacer, TestContext.Waits.DefaultDeadline);
        TestContext.Pacer.Stop();
        application.ForEach(static system => system.Pause());
        _cluster?.CheckCaughtUp(CatchUpTimeout);
    }

    private void CheckStep()
    {
        _cluster?.Checks.ThrowIfViolated();
        if (World.Failures.Count > 0)
        {
            throw new WorldFailedException(
                $"an error was logged; if the test expects it, call AllowErrors first: {World.Failures[0]}",
                World.Failures[0].Cause!);
        }

        World.ThrowIfFailed();
    }

    /// <returns>The reason if a check was inconclusive.</returns>
    private string? CheckHistory()
    {
        if (_cluster is not { Protocol.Promises.Linearizable: true })
        {
            return null;
        }

        // The decided order refers to operations by their positions in the complete history.
        var options = new RunOptions { UsesDecidedOrder = _cluster.Unmodelled.IsEmpty };
        var history = _cluster.Unmodelled.RemoveFrom(_cluster.History.ToHistory());
        var skipped = _cluster.History.Count - history.Operations.Count;
        if (skipped > 0)
        {
            Output?.WriteLine($"{skipped} operations were not checked, because they follow a Put or DeleteRange.");
        }

        return HistoryVerdict.Check(_cluster, history, options).Undecided;
    }
}

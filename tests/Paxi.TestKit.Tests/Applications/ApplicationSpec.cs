using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.Applications;

/// <summary>A spec of code that uses an <c>IPaxiClient</c>. It fails if a real timer or thread took part.</summary>
public abstract class ApplicationSpec : ClusterSpec
{
    public static TheoryData<string> Deployed => ["paxos", "raft", "wpaxos"];

    protected static TimeSpan Seconds(double count) => TimeSpan.FromSeconds(count);

    /// <summary>Any one of its zones may fail.</summary>
    protected SimulatedCluster StartThreeZones(string protocol, int seed = 1) =>
        StartCluster(protocol, zones: 3, nodes: 1, seed: seed);

    /// <summary>Awaits a task, and fails after a minute of virtual time.</summary>
    protected Task<T> Soon<T>(Task<T> task) => task.WaitAsync(Seconds(60), TimeProvider);

    protected Task Soon(Task task) => task.WaitAsync(Seconds(60), TimeProvider);

    protected override void AfterAll()
    {
        World.Settle();
        Assert.Null(TestContext.Pacer.Cause);
    }
}

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The clusters that the current test creates with <c>new</c>. Each has its own world, which stands still while the
/// test waits for a message, so its silence proves nothing.
/// </summary>
internal sealed class SeparateClusters
{
    private static readonly AsyncLocal<SeparateClusters?> s_current = new();

    private readonly List<WeakReference<SimulatedCluster>> _clusters;

    /// <summary>Begins a test. Its field initializers have already run, so it takes over their clusters.</summary>
    public SeparateClusters()
    {
        _clusters = s_current.Value?.Copy() ?? [];
        s_current.Value = this;
    }

    public static void Add(SimulatedCluster cluster)
    {
        var clusters = (s_current.Value ?? new SeparateClusters())._clusters;
        lock (clusters)
        {
            clusters.RemoveAll(static earlier => Living(earlier) is null);
            clusters.Add(new WeakReference<SimulatedCluster>(cluster));
        }
    }

    public void ThrowIfAny(Func<SimulatedCluster, bool> isAwaited)
    {
        if (Copy().Select(Living).OfType<SimulatedCluster>().Any(isAwaited))
        {
            throw new InvalidOperationException(
                "a cluster from 'new SimulatedCluster' has its own world, which does not run while this test waits; "
                + "derive the test from ClusterSpec, and create the cluster with StartCluster");
        }
    }

    private static SimulatedCluster? Living(WeakReference<SimulatedCluster> reference) =>
        reference.TryGetTarget(out var cluster) && !cluster.World.IsDisposed ? cluster : null;

    private List<WeakReference<SimulatedCluster>> Copy()
    {
        lock (_clusters)
        {
            return [.. _clusters];
        }
    }
}

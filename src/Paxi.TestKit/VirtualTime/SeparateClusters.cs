using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.VirtualTime;

/// <summary>
/// The clusters that the current test creates with <c>new</c>. Each has its own world, which stands still while the
/// test waits for a message, so its silence proves nothing.
/// </summary>
internal sealed class SeparateClusters
{
    private readonly List<SimulatedCluster> _clusters = [];

    public SeparateClusters() => SimulatedCluster.CreatedWithOwnWorld.Value = Add;

    public void ThrowIfReplyIsOwed()
    {
        lock (_clusters)
        {
            if (_clusters.Exists(static cluster => cluster.Clients.Any(static client => client.OwesReply)))
            {
                throw new InvalidOperationException(
                    "a command was sent to a SimulatedCluster that has its own world, which does not run while this "
                    + "test waits; derive the test from ClusterSpec, and create the cluster with StartCluster");
            }
        }
    }

    private void Add(SimulatedCluster cluster)
    {
        lock (_clusters)
        {
            _clusters.RemoveAll(static earlier => earlier.World.IsDisposed);
            _clusters.Add(cluster);
        }
    }
}

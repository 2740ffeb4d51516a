using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Node.Cli;
using Xunit;

namespace Paxi.Node.Tests.Cli;

public sealed class ClusterDiscoveryTests
{
    [Theory]
    [InlineData(0UL)]
    [InlineData(8UL)]
    public async Task An_earlier_answer_without_the_known_cluster_id_is_ignored(ulong other)
    {
        var id = new ReplicaId(1, 1);
        var own = new ClusterInfo(id, id, 7, null, [], ImmutableSortedDictionary<string, string>.Empty);

        Assert.Same(own, await ClusterDiscovery.FirstAsync(
            [Task.FromResult(own with { Deployment = other }), Task.FromResult(own)], DeploymentIdentity.Show(7)));
    }
}

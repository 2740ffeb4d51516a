using Paxi.Actors;
using Paxi.Actors.Replicas;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

public sealed class VoterHealthTests
{
    [Theory]
    [InlineData("no", "1.1 1.2", true)]
    [InlineData("no", "1.2 1.11", false)]
    [InlineData("yes", "1.2 1.3", null)]
    public void A_replica_has_a_vote_if_its_epoch_lists_it(string joint, string voters, bool? hasVote) =>
        Assert.Equal(hasVote, new ReplicaStatus(new ReplicaId(1, 1), ReplicaState.Running, "",
            [new RoleStatus(KernelRoles.Epochs, [new("joint", joint), new("voters", voters)])]).Parse().HasVote);
}

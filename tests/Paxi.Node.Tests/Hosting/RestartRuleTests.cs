using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Core.Status;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

public sealed class RestartRuleTests
{
    private const string Paxos = "algorithm = paxos";
    private const string LocalZones = "algorithm = wpaxos, grid.fz = 0";

    /// <param name="zones">
    /// A letter for each voter, the first of which wants to restart: ready (r), silent (-), loading (l), catching
    /// up (c), with a stalled disk (d), or about to restart (x).
    /// </param>
    /// <param name="cut">Two voters that cannot reach each other.</param>
    [Theory]
    [InlineData(Paxos, "rrr", true)]
    [InlineData(Paxos, "rr-", false)]
    [InlineData(Paxos, "rrl", false)]
    [InlineData(Paxos, "rrc", false)]
    [InlineData(Paxos, "rrd", false)]
    [InlineData(Paxos, "rrx", false)]
    [InlineData(Paxos, "rrr", false, "1.2 1.3")]
    [InlineData(Paxos, "r--", true)]
    [InlineData(Paxos, "lr-", true)]
    [InlineData(Paxos, "---", false)]
    [InlineData(Paxos, "r", true)]
    [InlineData(Paxos, "rx", true)]
    [InlineData(Paxos, "rrrr-", true)]
    [InlineData(Paxos, "rrrrr", true, "1.1 1.2")]
    [InlineData(Paxos, "rrrrl", false, "1.1 1.2")]
    [InlineData(Paxos, "rrr--", false, "1.1 1.2")]
    [InlineData(LocalZones, "rrr rrr rrr", true)]
    [InlineData(LocalZones, "rxr rrr rrr", false)]
    [InlineData(LocalZones, "rxr rrr ---", false)]
    [InlineData(LocalZones, "rrr rr- ---", true)]
    [InlineData(LocalZones, "r r r", true)]
    [InlineData("algorithm = wpaxos, grid.fz = 1", "r r -", false)]
    public async Task A_restart_waits_only_if_that_can_save_a_quorum(
        string paxi, string zones, bool isAllowed, string cut = "")
    {
        var letters = zones.Replace(" ", "", StringComparison.Ordinal);
        await using var cluster = new TestCluster(letters.Length, paxi, zoneSize: zones.Split(' ')[0].Length);
        var epoch = new Epoch(1, cluster.Settings.Ids);
        var (self, states) = (epoch.Voters[0], epoch.Voters.Zip(letters).ToDictionary());
        var statuses = epoch.Voters.Where(id => states[id] != '-' && !IsCut(self, id)).Select(StatusOf).ToList();

        Assert.Equal(isAllowed, Allows(self));
        Assert.True(Allows(TestCluster.Id(99)), "a replica without a vote waits");

        bool Allows(ReplicaId replica) =>
            new RestartRule(replica, Deployment.Of(cluster.Settings).Protocol, cluster.Settings.Section)
                .Allows(epoch, statuses, epoch.Voters.Where(id => states[id] == 'x'));

        bool IsCut(ReplicaId one, ReplicaId other) => cut == $"{one} {other}" || cut == $"{other} {one}";

        ReplicaStatus StatusOf(ReplicaId id) => new(
            id, states[id] == 'l' ? ReplicaState.Starting : ReplicaState.Running,
            states[id] switch { 'c' => HealthProblem.CatchingUp, 'd' => HealthProblem.DiskStalled, _ => "" },
            [
                new(KernelRoles.Gateway, [new("leader", "1.1")]),
                new(ReplicaHandle.LinksName, [new(LinksActor.Unavailable, string.Join(
                    ' ', epoch.Voters.Where(peer => states[peer] is '-' or 'l' || IsCut(id, peer))))]),
            ]);
    }
}

using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Core.Status;

namespace Paxi.Node.Hosting;

/// <summary>Decides whether a restart of one replica would interrupt a quorum, and waiting could avoid that.</summary>
/// <param name="settings">The section <c>paxi</c>.</param>
internal sealed class RestartRule(ReplicaId self, IProtocol protocol, Config settings)
{
    public ReplicaId Self => self;

    public bool IsReady(ReplicaStatus status) => HealthProblem.Of(status, protocol.NeedsLeader) is null;

    /// <param name="statuses">Of the replicas that have answered, including this one and those without a vote.</param>
    /// <param name="restarting">Other voters that may stop at any moment.</param>
    public bool Allows(Epoch epoch, IReadOnlyList<ReplicaStatus> statuses, IEnumerable<ReplicaId> restarting)
    {
        if (!epoch.Members.Contains(self))
        {
            return true;
        }

        var voting = statuses.Where(static status =>
            HealthProblem.Of(status, needsLeader: false) is not ({ IsFault: true } or { Kind: ProblemKind.NoVote }));

        // A peer may have a quorum with voters that this replica cannot reach. Just after a partition, voters answer
        // before they count as connected. If this replica is too busy to answer itself, silence proves nothing.
        HashSet<ReplicaId>[] before =
        [
            .. voting.Select(status => ConnectedTo(status, epoch.Members)),
            [.. statuses.Any(status => status.Id == self) ? voting.Select(static status => status.Id) : epoch.Members],
        ];
        var staying = statuses.Where(IsReady).ExceptBy([self, .. restarting], static status => status.Id).ToList();
        var after = staying.ConvertAll(status => ConnectedTo(status, staying.Select(static other => other.Id)));

        // A replacement among three voters passes through two, which need each other only until it completes.
        var mayGrow = epoch.IsJoint || statuses.Any(status => !epoch.Members.Contains(status.Id));
        return QuorumsOf(epoch).All(isQuorum =>
            after.Any(isQuorum) || !before.Any(isQuorum) || (!mayGrow && !isQuorum([.. epoch.Members.Remove(self)])));
    }

    private static HashSet<ReplicaId> ConnectedTo(ReplicaStatus status, IEnumerable<ReplicaId> voters)
    {
        var unavailable = status.Find(ReplicaHandle.LinksName, LinksActor.Unavailable)?.Split(' ') ?? [];
        return [.. voters.Where(voter => !unavailable.Contains(voter.ToString()))];
    }

    /// <summary>Each counts separately, because it serves some requests while others are lost.</summary>
    private IEnumerable<Func<HashSet<ReplicaId>, bool>> QuorumsOf(Epoch epoch)
    {
        if (epoch.Lineup is { } inSync)
        {
            // A majority removes a stopped replica from the in-sync replica set.
            yield return replicas => epoch.Majority().HasBothQuorums(replicas) && replicas.Any(inSync.IsWhole);
            yield break;
        }

        if (epoch.Placement is null)
        {
            yield return replicas => protocol.HasQuorum(epoch.Voters, replicas, settings);
        }

        // A quorum in another zone does not serve the keys that this zone owns.
        var zone = epoch.Members.Where(voter => voter.Zone == self.Zone).ToList();
        foreach (var group in epoch.KeyQuorums(voters => protocol.CreateQuorums(voters, settings)).Groups)
        {
            var quorums = group.Quorums;
            yield return quorums.HasBothQuorums;
            yield return replicas => quorums.IsPhase2Quorum(quorums.SetOf(replicas));
            yield return replicas => quorums.IsPhase2Quorum(quorums.SetOf(replicas.Intersect(zone)));
        }

        if (protocol.Promises.MovesObjects)
        {
            yield return replicas => 2 * zone.Count(replicas.Contains) > zone.Count;
        }
    }
}

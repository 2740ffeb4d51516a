namespace Paxi.Actors.Replicas;

/// <summary>The voters that have not failed, and the links between them that work.</summary>
/// <param name="areConnected">Whether two voters hear each other.</param>
internal sealed class RunningVoters(IReadOnlyList<ReplicaId> ids, Func<ReplicaId, ReplicaId, bool> areConnected)
{
    private readonly Dictionary<ReplicaId, ReplicaId[]> _peers =
        ids.ToDictionary(static id => id, id => ids.Where(peer => areConnected(id, peer)).ToArray());

    public IReadOnlyList<ReplicaId> Ids => ids;

    /// <summary>Whether one of the survivors is connected to a quorum of them, as a leader must be.</summary>
    public bool HaveQuorum(HashSet<ReplicaId> survivors, Func<HashSet<ReplicaId>, bool> isQuorum) =>
        survivors.Any(leader => isQuorum([.. _peers[leader].Where(survivors.Contains)]));

    /// <summary>The voters whose single failure would leave no quorum.</summary>
    public IEnumerable<ReplicaId> FindCritical(Func<HashSet<ReplicaId>, bool> isQuorum) =>
        ids.Where(failed => !HaveQuorum([.. ids.Except([failed])], isQuorum));
}

namespace Paxi.Actors.Roles;

/// <summary>
/// The replicas whose membership change, which this replica drives, lacked nothing but their copy of the state when it
/// was last checked. The epochs write it, and the roles read it.
/// </summary>
internal sealed class ExpectedVoters
{
    private volatile Check? _last;

    public void Note(ReplicaId[] replicas, TimeSpan now) => _last = new Check(replicas, now);

    public TimeSpan? Find(ReplicaId replica) => _last is { } last && last.Replicas.Contains(replica) ? last.At : null;

    private sealed record Check(ReplicaId[] Replicas, TimeSpan At);
}

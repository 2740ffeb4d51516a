namespace Paxi.Actors.Replicas;

/// <summary>
/// The replicas that will become voters as soon as they have caught up, according to the last check of a membership
/// change that this replica coordinates. The epochs actor writes this list, and the roles read it.
/// </summary>
internal sealed class ExpectedVoters
{
    private volatile CheckResult? _last;

    public void Record(ReplicaId[] replicas, TimeSpan now) => _last = new CheckResult(replicas, now);

    public TimeSpan? Find(ReplicaId replica) => _last is { } last && last.Replicas.Contains(replica) ? last.At : null;

    private sealed record CheckResult(ReplicaId[] Replicas, TimeSpan At);
}

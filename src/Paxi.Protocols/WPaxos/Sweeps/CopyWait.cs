using Paxi.Actors;

namespace Paxi.Protocols.WPaxos.Sweeps;

/// <summary>
/// Postpones sweeps while replicas without a vote copy the keys, because a sweep erases their copies. A copy may take
/// any time, but one that does not advance is given up. The waits outlast an epoch.
/// </summary>
/// <param name="silenceTimeout">How long a request postpones sweeps.</param>
/// <param name="progressTimeout">How long progress postpones them, and the limit for requests without it.</param>
internal sealed class CopyWait(TimeSpan silenceTimeout, TimeSpan progressTimeout)
{
    private readonly SortedDictionary<ReplicaId, (TimeSpan Since, TimeSpan Until)> _copies = [];

    public void OnRequest(ReplicaId from, TimeSpan now)
    {
        var (since, until) = _copies.TryGetValue(from, out var copy) && now < copy.Until ? copy : (now, now);
        _copies[from] = (since, until > now + silenceTimeout ? until : now + silenceTimeout);
    }

    public void OnProgress(ReplicaId from, TimeSpan now) => _copies[from] = (now, now + progressTimeout);

    public void OnVoter(ReplicaId voter) => _copies.Remove(voter);

    public bool IsWaiting(TimeSpan now) =>
        _copies.Values.Any(copy => now < copy.Until && now - copy.Since < progressTimeout);
}

namespace Paxi.Actors.Clients;

/// <summary>
/// The replicas that a client may be unable to reach. A leader behind a cut link is still named by its followers, which
/// forward to it. Replicas are named by their index in the settings, and times are ticks of the monotonic clock.
/// <code>
///   answering  --- a command is overdue there, or the connection closes ---> suspected: no hint to it is followed
///   suspected  --- a hint names it, and the ping stays unanswered ---------> unreachable: it gets no retries either
///   any state  --- it answers a ping, or the only attempt of a command ----> answering
/// </code>
/// Pings are sent only when a session would otherwise use the replica, so an idle client sends nothing.
/// </summary>
/// <param name="interval">The time between two pings, and the time that an answer may take.</param>
internal sealed class SilentReplicas(int replicas, TimeSpan interval, Action<int> ping)
{
    private readonly Suspicion?[] _suspicions = new Suspicion?[replicas];

    public void Suspect(int replica) => _suspicions[replica] ??= new Suspicion();

    public void OnAnswered(int replica) => _suspicions[replica] = null;

    /// <summary>Whether the replica is suspected or unreachable. If so, it gets a ping when one is due.</summary>
    public bool CheckSuspected(int replica, long now)
    {
        if (_suspicions[replica] is not { } suspicion)
        {
            return false;
        }

        if (now >= suspicion.NextPingAt)
        {
            suspicion.NextPingAt = now + interval.Ticks;
            suspicion.UnreachableAt ??= suspicion.NextPingAt;
            ping(replica);
        }

        return true;
    }

    /// <summary>Whether the replica is unreachable. If so, it gets a ping when one is due.</summary>
    public bool CheckUnreachable(int replica, long now) =>
        now >= _suspicions[replica]?.UnreachableAt && CheckSuspected(replica, now);

    private sealed class Suspicion
    {
        public long NextPingAt { get; set; } = long.MinValue;

        /// <summary>When the answer to the first ping is overdue; null before that ping.</summary>
        public long? UnreachableAt { get; set; }
    }
}

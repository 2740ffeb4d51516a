using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

// If the protocol has one leader, the client sends its writes to that leader. In other protocols, and for watches and
// reads in the modes Any and Quorum, it leaves its zone only while no replica there serves it.
//
// With dynamo, a retry at another replica makes the outcome of the unanswered writes unknown, even after an
// orderly stop.
//
// A client resends a command when its connection closes, or when a replica has refused it or lost its leader.

/// <summary>
/// The replicas that are local to a client: its <see cref="ClientSettings.Own"/> ones, or else those in the zone of the
/// first. While a session uses another replica, this pings the local ones, so that no command waits for one that is
/// still down. A ping is a request without commands, which a replica refuses as unsupported before any
/// role sees it. Replicas are named by their index in the settings, and times are ticks of the monotonic clock.
/// </summary>
internal sealed class HomeZone
{
    /// <summary>Retry intervals between two rounds of pings.</summary>
    private const int IntervalsBetweenPings = 2;

    private readonly ClientSettings _settings;
    private readonly IRequestSink _sink;
    private readonly int[] _local;
    private readonly int[] _others;
    private readonly long[] _answeredAt;
    private ulong? _session;
    private long _pingAt = long.MinValue;

    public HomeZone(ClientSettings settings, IRequestSink sink)
    {
        (_settings, _sink) = (settings, sink);
        var all = Enumerable.Range(0, settings.Replicas.Length);
        _local = [.. all.Where(Contains)];
        _others = [.. all.Except(_local)];
        _answeredAt = [.. all.Select(static _ => long.MinValue)];
        Silent = new SilentReplicas(settings.Replicas.Length, settings.RetryInterval, SendPing);
    }

    /// <summary>The replicas of any zone that the client's sessions avoid until they answer a ping.</summary>
    public SilentReplicas Silent { get; }

    /// <summary>The local replica to which a session has moved last. The client's other sessions join it.</summary>
    public int? Current { get; set; }

    public bool Contains(int replica) =>
        _settings.Own is { } own ? replica < own : _settings.Replicas[replica].Zone == _settings.Replicas[0].Zone;

    /// <summary>The next replica in a cycle of all local ones, from <paramref name="start"/>, and the others.</summary>
    public int After(int replica, int start)
    {
        if (!Contains(replica))
        {
            var other = Array.IndexOf(_others, replica) + 1;
            return other < _others.Length ? _others[other] : start;
        }

        var next = NextLocal(replica);
        return next == start && _others.Length > 0 ? _others[0] : next;
    }

    /// <summary>Pings the local replicas, unless it has done so recently.</summary>
    public void Ping(long now)
    {
        if (now < _pingAt)
        {
            return;
        }

        _pingAt = now + (IntervalsBetweenPings * _settings.RetryInterval.Ticks);
        Array.ForEach(_local, SendPing);
    }

    /// <summary>Notes the answer to a ping. A replica that is stopping gives another reason.</summary>
    public void OnRefusal(ClientRefusal refusal, long now)
    {
        if (refusal.Session == _session && refusal.Reason == RefusalReason.Unsupported
            && refusal.Request >= 0 && refusal.Request < _answeredAt.Length)
        {
            _answeredAt[refusal.Request] = now;
            Silent.OnAnswered((int)refusal.Request);
        }
    }

    /// <summary>The next local replica after the given one that has answered a ping since then, if any.</summary>
    public int? FindReachable(int after, long since)
    {
        for (var left = _local.Length; left > 0; left--)
        {
            after = NextLocal(after);
            if (_answeredAt[after] > since)
            {
                return after;
            }
        }

        return null;
    }

    /// <summary>Like <see cref="FindReachable"/>, for the last two rounds of pings.</summary>
    public int? FindReachableNow(int after, long now) =>
        FindReachable(after, now - (2 * IntervalsBetweenPings * _settings.RetryInterval.Ticks));

    /// <summary>When a replica of any zone last answered a ping; the minimum if it never has.</summary>
    public long AnsweredAt(int replica) => _answeredAt[replica];

    public void SendPing(int replica)
    {
        var session = _session ??= _sink.ChooseSession(0);
        _sink.Send(_settings.Replicas[replica], new ClientRequests(session, replica, ReadMode.Any, Batch.NoOp));
    }

    private int NextLocal(int replica) => _local[(Array.IndexOf(_local, replica) + 1) % _local.Length];
}

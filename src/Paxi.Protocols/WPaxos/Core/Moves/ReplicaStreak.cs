using Paxi.Actors;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Detects that all requests for an object have come through the same replica for a while. Clients whose replica failed
/// or was slow switch to another one in the zone, while their objects stay behind. Each request then takes an extra
/// hop, and one owner's round becomes several small rounds. Clients that rotate among the replicas produce no streak.
/// </summary>
internal struct ReplicaStreak
{
    /// <summary>Fewer requests than this do not justify a move.</summary>
    private const int MinHits = 16;

    private ReplicaId _asked;
    private int _hits;
    private TimeSpan _since;

    /// <summary>Counts a request that came through that replica.</summary>
    /// <returns>True if all requests have come through it for the given time.</returns>
    public bool Hit(ReplicaId asked, TimeSpan now, TimeSpan time)
    {
        if (asked != _asked)
        {
            (_asked, _hits, _since) = (asked, 0, now);
        }

        _hits = Math.Min(_hits + 1, MinHits);
        return _hits == MinHits && now - _since >= time;
    }
}

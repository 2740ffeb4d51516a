using System.Numerics;
using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Keeps the records of idle client sessions from accumulating in keys. It has such sessions retired, so that replicas
/// refuse their old writes, and then trimmed from the keys (RetirementMessages.cs). It inspects a key only after a
/// write, so keys that nobody writes cost nothing. It lives in memory across epochs. After a restart, the same sessions
/// are retired again.
/// </summary>
internal sealed class IdleSessions(WPaxosOptions options, ObjectStates states)
{
    /// <summary>The limit for each table, whose sessions must fit into one message.</summary>
    private const int MaxSessions = 1 << 16;

    private const int MinSlotsPerInspection = 8, MaxSlotsPerInspection = 64;

    /// <summary>Within one idle time, further keys are inspected only after every few slots.</summary>
    private const int MaxInspectedKeys = 1 << 18;

    /// <summary>The approximate size of a session's record in a key.</summary>
    private const int RecordBytes = 15;

    /// <summary>
    /// A key is crowded if this many of its sessions have been idle for one result retention. It is a quarter of the
    /// sessions at which a key evicts some, after which new clients can get unknown outcomes there.
    /// </summary>
    private const int CrowdedCount = 256;

    /// <summary>The highest number seen of each session that is not retired, and when it was first seen.</summary>
    private readonly Dictionary<ulong, (long Sequence, TimeSpan Since)> _seen = [];

    /// <summary>
    /// The numbers that every replica refuses. The local <see cref="ErasedSessions"/> cannot serve for this, because it
    /// has entries that other replicas lack.
    /// </summary>
    private readonly Dictionary<ulong, long> _retired = [];

    /// <summary>The idle sessions that each key had at its last inspection, until they are worth a sweep.</summary>
    private readonly Dictionary<ObjectKey, int> _idleCounts = [];

    /// <summary>The session counts of the keys inspected in the current period, which lasts one idle time.</summary>
    private Dictionary<ObjectKey, int> _inspected = [];

    private TimeSpan _periodEndsAt;
    private long _idleBytes;
    private bool _hasCrowdedKey;
    private SweepStep? _seal;
    private TimeSpan? _requestedAt;

    /// <summary>
    /// After one retention, a command's result may have expired, so a retry can end as unknown anyway. Waiting longer
    /// saves sweeps. Safety does not depend on this time, so it may differ between replicas.
    /// </summary>
    private TimeSpan IdleTime => (_hasCrowdedKey ? 1 : 4) * options.ResultRetention;

    /// <summary>Fewer sessions are not worth a sweep or a slot.</summary>
    private int MinCount => Math.Max(1, options.SessionsPerKey / 2);

    private bool IsWorthSweep => _hasCrowdedKey || _idleBytes >= options.RetireBytes;

    public void OnExecuted(ReplicaContext context, Place place, TimeSpan now)
    {
        if (!IsInspectionDue(context, place, now))
        {
            return;
        }

        var retired = new List<KeyValuePair<ulong, long>>();
        var idleCount = 0;
        var expiredCount = 0;
        foreach (var session in states.RemainsOf(place.Object).Sessions)
        {
            if (_retired.TryGetValue(session.Key, out var highest) && session.Value <= highest)
            {
                retired.Add(session);
            }
            else
            {
                RecordSequence(session.Key, session.Value, now);
                var idleFor = _seen.TryGetValue(session.Key, out var seen) ? now - seen.Since : TimeSpan.Zero;
                idleCount += idleFor >= IdleTime ? 1 : 0;
                expiredCount += idleFor >= options.ResultRetention ? 1 : 0;
            }
        }

        _hasCrowdedKey |= expiredCount >= Math.Clamp(options.Sessions.MaxSessions / 4, 1, CrowdedCount);
        CountIdle(place.Object, idleCount);
        if (retired.Count >= MinCount && place.Ballot.Owner == context.Self)
        {
            context.Role(WPaxosRoles.Owners).Tell(new TrimSessions(place.Object, retired), ActorRefs.NoSender);
        }
    }

    /// <summary>
    /// Asks for a sweep when enough sessions have been idle for twice the idle time. It retires all that have been idle
    /// for that time once, so the next sweep is not due before the idle time has passed again. A crowded key cannot
    /// wait that long.
    /// </summary>
    public void RequestSweepIfDue(ReplicaContext context, TimeSpan now)
    {
        // This call is periodic, so it frees the keys of the last period even if no write follows.
        if (now >= _periodEndsAt && _inspected.Count > 0)
        {
            _inspected = [];
        }

        if (!IsWorthSweep || _seen.Count < MinCount)
        {
            return;
        }

        // The intervals differ, because the lowest ID would win every conflict between simultaneous sweeps.
        var interval = IdleTime + ((1 + context.Quorums.IndexOf(context.Self)) * options.ElectionTimeout);
        if (now - _requestedAt < interval)
        {
            return;
        }

        _requestedAt = now;
        if (SessionsIdleSince(now - ((_hasCrowdedKey ? 1 : 2) * IdleTime)).Count >= MinCount)
        {
            context.Role(WPaxosRoles.Sweeper)
                .Tell(new RetireSessions(SessionsIdleSince(now - IdleTime)), ActorRefs.NoSender);
        }
    }

    public void OnSealed(SweepStep seal) => _seal = seal;

    /// <summary>Call this when an epoch begins. The sealed sessions are retired only if it names their sweep.</summary>
    public void OnEpoch(ulong sweep)
    {
        var sessions = _seal?.Sweep == sweep ? _seal.Retired : [];
        _seal = null;
        if (sessions.Count > 0)
        {
            _idleCounts.Clear();
            _idleBytes = 0;
            _hasCrowdedKey = false;
        }

        if (_retired.Count + sessions.Count > MaxSessions)
        {
            _retired.Clear();
        }

        foreach (var (session, sequence) in sessions)
        {
            _retired[session] = Math.Max(sequence, _retired.GetValueOrDefault(session));
            if (_seen.GetValueOrDefault(session).Sequence <= sequence)
            {
                _seen.Remove(session);
            }
        }
    }

    private bool IsInspectionDue(ReplicaContext context, Place place, TimeSpan now)
    {
        if (!options.Reclaims || options.SessionsPerKey == 0)
        {
            return false;
        }

        var count = states.SessionCount(place.Object);
        if (count < options.SessionsPerKey)
        {
            return false;
        }

        // A trim takes three inspections without a restart, so a rarely written key cannot wait for more slots.
        if (RetireSessions.IsEnabled(context) && TryAddToPeriod(place.Object, count, now))
        {
            return true;
        }

        // An inspection reads all sessions of the key, so a key with more of them is inspected less often.
        var minSlots = options.SessionsPerKey >= MinSlotsPerInspection ? MinSlotsPerInspection : 1U;
        var slots = Math.Clamp(BitOperations.RoundUpToPowerOf2((uint)count / 4), minSlots, MaxSlotsPerInspection);
        return place.Slot % slots == 0;
    }

    private bool TryAddToPeriod(ObjectKey key, int count, TimeSpan now)
    {
        if (now >= _periodEndsAt)
        {
            _periodEndsAt = now + IdleTime;
            _inspected = [];
        }

        // Clients that start together share slots, so a few slots can add many sessions.
        var isDue = _inspected.TryGetValue(key, out var previousCount)
            ? Math.Abs(count - previousCount) >= CrowdedCount / 4
            : _inspected.Count < MaxInspectedKeys;
        if (isDue)
        {
            _inspected[key] = count;
        }

        return isDue;
    }

    private void CountIdle(ObjectKey key, int count)
    {
        if (IsWorthSweep)
        {
            return;
        }

        _idleCounts.Remove(key, out var previousCount);
        _idleBytes += (count - previousCount) * RecordBytes;
        if (count > 0)
        {
            _idleCounts.Add(key, count);
        }
    }

    private void RecordSequence(ulong session, long sequence, TimeSpan now)
    {
        if (_seen.TryGetValue(session, out var seen) ? sequence > seen.Sequence : _seen.Count < MaxSessions)
        {
            _seen[session] = (sequence, now);
        }
    }

    private List<KeyValuePair<ulong, long>> SessionsIdleSince(TimeSpan time) =>
    [
        .. _seen.Where(seen => seen.Value.Since <= time)
            .Select(static seen => KeyValuePair.Create(seen.Key, seen.Value.Sequence)),
    ];
}

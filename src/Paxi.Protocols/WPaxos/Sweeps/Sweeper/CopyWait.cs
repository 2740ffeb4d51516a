using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Postpones sweeps while a joining replica copies the keys, because a sweep makes it start again. This state survives
/// epoch changes. A copy postpones a sweep only while it advances, and only in two cases:
/// <list type="bullet">
/// <item>This voter drives a membership change that waits for the copy. Even urgent sweeps wait then, so that a
/// replacement finishes. If the replica still gets no vote, sweeps then run for as long as they have waited.</item>
/// <item>It is the replica's first copy, for which no vote may have been requested yet. Urgent sweeps go on.</item>
/// </list>
/// </summary>
/// <param name="silenceTimeout">How long a copy counts as advancing after a request.</param>
/// <param name="progressTimeout">How long it counts after a progress report, or with requests alone.</param>
internal sealed class CopyWait(TimeSpan silenceTimeout, TimeSpan progressTimeout)
{
    /// <summary>A vote is expected for this many progress timeouts. A replica spends up to one on each voter.</summary>
    private const int ExpectedTimeouts = 2;

    /// <summary>A replica that has not copied for this many progress timeouts is forgotten.</summary>
    private const int ForgottenTimeouts = 10;

    private readonly SortedDictionary<ReplicaId, Copy> _copies = [];
    private ReplicaContext _context = null!;
    private TimeSpan _countedUpTo;

    /// <summary>Call this first, in each epoch.</summary>
    public void Begin(ReplicaContext context, TimeSpan now)
    {
        var wasSwept = _context?.Epoch.Generation.SweptEpoch != context.Epoch.Generation.SweptEpoch;
        (_context, _countedUpTo) = (context, now);
        foreach (var (replica, copy) in _copies.ToArray())
        {
            if ((!context.Epoch.IsJoint && context.Epoch.Voters.Contains(replica))
                || now - copy.Until > ForgottenTimeouts * progressTimeout)
            {
                _copies.Remove(replica);
            }
            else if (wasSwept)
            {
                _copies[replica] = new Copy
                {
                    Until = Min(copy.Until, now),
                    PausedUntil = Max(copy.PausedUntil, now + copy.Waited),
                };
            }
        }
    }

    public void OnRequest(ReplicaId from, TimeSpan now)
    {
        var copy = GetOrAddCopy(from);
        (copy.Since, copy.Until) = (now < copy.Until ? copy.Since : now, Max(copy.Until, now + silenceTimeout));
    }

    public void OnProgress(ReplicaId from, TimeSpan now)
    {
        var copy = GetOrAddCopy(from);
        (copy.Since, copy.Until) = (now, now + progressTimeout);
    }

    /// <summary>Counts the time for which a sweep has been due.</summary>
    public void OnTick(TimeSpan now, bool isSweepDue)
    {
        foreach (var replica in isSweepDue ? Awaited(now, isUrgent: true) : [])
        {
            _copies[replica].Waited += Min(now - _countedUpTo, silenceTimeout);
        }

        _countedUpTo = now;
    }

    /// <summary>The replicas that postpone a sweep now.</summary>
    public IEnumerable<ReplicaId> Awaited(TimeSpan now, bool isUrgent) => Copying(now).Where(replica =>
        (_copies[replica].IsFirst && !isUrgent) || (now >= _copies[replica].PausedUntil
            && now - _context.VoteExpectedAt(replica) < ExpectedTimeouts * progressTimeout));

    /// <summary>The replicas whose copies advance. Another voter may be waiting for them.</summary>
    public IEnumerable<ReplicaId> Copying(TimeSpan now) => _copies
        .Where(pair => now < pair.Value.Until && now - pair.Value.Since < progressTimeout)
        .Select(static pair => pair.Key);

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;

    private Copy GetOrAddCopy(ReplicaId replica) =>
        _copies.TryGetValue(replica, out var copy) ? copy : _copies[replica] = new Copy { IsFirst = true };

    /// <summary>A replica's copying since the last sweep.</summary>
    private sealed class Copy
    {
        public bool IsFirst { get; init; }

        /// <summary>Before this time, it postpones no sweep.</summary>
        public TimeSpan PausedUntil { get; init; }

        /// <summary>The time of the last progress report, or of the first request.</summary>
        public TimeSpan Since { get; set; }

        public TimeSpan Until { get; set; }

        /// <summary>How long it has postponed a sweep because its vote was expected.</summary>
        public TimeSpan Waited { get; set; }
    }
}

using System.Collections.Concurrent;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Links;

/// <summary>
/// Records when the link with each peer was last saturated, in either direction. A saturated link is moving bytes, so
/// the peer is alive, and a late message is probably queued and not lost. Use it for timeouts that suspect a peer or
/// repeat a request, and never for a lease. All times are those of the scheduler's monotonic clock.
/// </summary>
public sealed class LinkSaturation
{
    /// <summary>The links drop a message of at least this size while an identical one may be in transit.</summary>
    public const int LargeBytes = ProgressNotice.LargeBytes;

    /// <summary>Limits how long other traffic, which may saturate a link forever, can hide a lost message.</summary>
    internal static readonly TimeSpan MaxPostponement = TimeSpan.FromSeconds(30);

    /// <summary>A link counts as drained after this time without a report. It covers a TCP retransmission.</summary>
    internal static readonly TimeSpan DrainTime = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<ReplicaId, long> _ticks = new();
    private readonly ConcurrentDictionary<ReplicaId, long> _inboundTicks = new();
    private long _latestTicks = long.MinValue;
    private long _outboundTicks = long.MinValue;

    /// <summary>When any link was last saturated.</summary>
    internal TimeSpan LastReport => TimeSpan.FromTicks(Volatile.Read(ref _latestTicks));

    /// <summary>When a peer last reported that this replica's own messages saturate the link.</summary>
    internal TimeSpan LastOutboundReport => TimeSpan.FromTicks(Volatile.Read(ref _outboundTicks));

    /// <summary>The time from which a timeout should count.</summary>
    /// <param name="since">When the wait began.</param>
    /// <param name="peer">The replica that is awaited, or null for any.</param>
    /// <returns>When the link was last saturated, but between 0 and 30 s after <paramref name="since"/>.</returns>
    public TimeSpan TimeoutStart(TimeSpan since, ReplicaId? peer = null) =>
        Latest(since, peer) is var latest && latest > since ? latest : since;

    /// <summary>
    /// Like <see cref="TimeoutStart"/>, but only the direction from the peer counts. Use it for a leader's heartbeats:
    /// traffic to the leader does not delay them, and a leader whose disk hangs still receives that traffic.
    /// </summary>
    /// <param name="since">When the wait began.</param>
    /// <param name="peer">The replica that is awaited.</param>
    public TimeSpan InboundTimeoutStart(TimeSpan since, ReplicaId peer) => TimeSpan.FromTicks(
        Math.Clamp(_inboundTicks.GetValueOrDefault(peer, long.MinValue), since.Ticks, (since + MaxPostponement).Ticks));

    /// <summary>Whether a request or its reply may still be queued on a saturated link.</summary>
    /// <param name="sentAt">When the request was sent.</param>
    /// <param name="now">The current time.</param>
    /// <param name="peer">The replica that it was sent to, or null for any.</param>
    public bool MayBeQueued(TimeSpan sentAt, TimeSpan now, ReplicaId? peer = null) =>
        Latest(sentAt, peer) > now - DrainTime;

    /// <summary>Only the links actor calls this. Roles may read on other threads.</summary>
    internal void Record(ReplicaId peer, TimeSpan now, bool isInbound = false)
    {
        if (isInbound)
        {
            _inboundTicks[peer] = now.Ticks;
        }
        else
        {
            Volatile.Write(ref _outboundTicks, now.Ticks);
        }

        _ticks[peer] = now.Ticks;
        Volatile.Write(ref _latestTicks, now.Ticks);
    }

    private TimeSpan Latest(TimeSpan since, ReplicaId? peer) => TimeSpan.FromTicks(Math.Min(
        peer is { } id ? _ticks.GetValueOrDefault(id, long.MinValue) : LastReport.Ticks,
        (since + MaxPostponement).Ticks));
}

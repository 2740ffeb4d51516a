using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Common;

/// <summary>
/// Detects a stalled disk at a leader that needs it. Heartbeats do not use the disk, so no other replica would notice.
/// </summary>
internal sealed class DiskStallDetector
{
    private const int ElectionTimeouts = 4;

    /// <summary>Counted in heartbeats, because a pause of the process says nothing about the disk.</summary>
    private TimeSpan _waited;

    /// <summary>A vote has become durable.</summary>
    public void Written() => _waited = TimeSpan.Zero;

    /// <summary>
    /// Call this with each heartbeat. Returns whether votes have waited too long without any becoming durable.
    /// </summary>
    public bool Hangs(LogKeeper log, ProtocolOptions options, ReplicaContext context)
    {
        _waited = log.UnwrittenBytes > 0 ? _waited + options.HeartbeatInterval : TimeSpan.Zero;
        return _waited > (ElectionTimeouts * options.ElectionTimeout) + context.DiskAllowance(options.ElectionTimeout);
    }
}

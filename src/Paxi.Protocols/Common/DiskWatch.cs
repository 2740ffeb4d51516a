using Paxi.Actors.Logs;

namespace Paxi.Protocols;

/// <summary>
/// For a leader that cannot go on without its own disk. Heartbeats need none, so nobody else notices when it hangs.
/// </summary>
internal sealed class DiskWatch
{
    private const int ElectionTimeouts = 4;

    /// <summary>Counted in heartbeats, for a pause of the process says nothing of the disk.</summary>
    private TimeSpan _waited;

    /// <summary>A vote has become durable.</summary>
    public void Written() => _waited = TimeSpan.Zero;

    /// <summary>To be asked with each heartbeat: whether votes have waited for too long, and none got through.</summary>
    public bool Hangs(LogKeeper log, ProtocolOptions options)
    {
        _waited = log.UnwrittenBytes > 0 ? _waited + options.HeartbeatInterval : TimeSpan.Zero;
        return _waited > ElectionTimeouts * options.ElectionTimeout;
    }
}

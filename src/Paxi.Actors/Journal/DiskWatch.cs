using Akka.Event;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Journal;

/// <summary>Detects a sync that does not return. Thread-safe.</summary>
/// <param name="electionTimeout">A cluster that is configured for slow disks gets a higher limit.</param>
internal sealed class DiskWatch(ReplicaId self, TimeSpan electionTimeout, ILoggingAdapter log)
{
    /// <summary>The start of the description of a stall.</summary>
    private const string Stalled = ReasonMarkers.DiskStalled;

    /// <summary>How often a replica syncs its journal to find out whether the disk still responds.</summary>
    public static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(5);

    private readonly TimeSpan _limit = TimeSpan.FromSeconds(Math.Max(5, 4 * electionTimeout.TotalSeconds));
    private volatile SyncTimer? _timer;
    private bool _wasStalled;

    /// <summary>The timer of the running journal; null while the journal is stopped or has failed.</summary>
    public SyncTimer? Timer
    {
        get => _timer;
        set => _timer = value;
    }

    public bool CanStore() => _timer is not null && CheckForStall() is null;

    /// <summary>Describes the stall, or returns null if there is none. Logs the start and the end of each.</summary>
    public string? CheckForStall()
    {
        if (_timer?.Age is not { } age)
        {
            return null;
        }

        var stall = age < _limit ? null
            : $"{Stalled}: a sync of the journal has been running for {(long)age.TotalSeconds} s. Check the disk";
        var wasStalled = Interlocked.Exchange(ref _wasStalled, stall is not null);
        if (stall is not null && !wasStalled)
        {
            log.Warning("Replica {0} cannot vote; {1}.", self, stall);
        }
        else if (stall is null && wasStalled)
        {
            log.Info("The disk of replica {0} responds again.", self);
        }

        return stall;
    }
}

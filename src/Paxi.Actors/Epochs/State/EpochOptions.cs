using Akka.Configuration;

namespace Paxi.Actors.Epochs;

/// <summary>The settings of membership changes and their heartbeats, read from the section <c>paxi</c>.</summary>
internal sealed record EpochOptions
{
    /// <summary>No correct peer sends a ballot with this counter or a higher one.</summary>
    internal const uint MaxCounter = uint.MaxValue / 2;

    /// <summary>While nothing depends on heartbeats, one is sent in this many heartbeat intervals.</summary>
    internal const int IdleHeartbeatIntervals = 20;

    /// <summary>The interval of the heartbeats in which members report their epochs.</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The initial timeout of a proposal, which is multiplied by a random factor from 1 to 2.</summary>
    public TimeSpan RetransmitInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>The timeout after which an incomplete membership change is rolled back.</summary>
    public TimeSpan ChangeTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <inheritdoc cref="Replicas.ReplicaStart.HowToBootstrap"/>
    internal string? HowToBootstrap { get; init; }

    /// <inheritdoc cref="Replicas.ReplicaStart.HasSeedNodes"/>
    internal bool HasSeedNodes { get; init; }

    /// <summary>The highest <see cref="Epoch.Level"/> that this replica supports; 0 if its protocol has none.</summary>
    internal int SupportedLevel { get; init; }

    /// <summary>The layout of the <see cref="InitialState"/> that the replica can install; null for none.</summary>
    internal StateLayout? InitialLayout { get; init; }

    /// <summary>Whether a replica that has lost its journal may request a new vote for itself.</summary>
    public bool TakesRequests { get; init; } = true;

    /// <summary>Whether a voter is removed automatically after <see cref="UnreachableAfter"/>.</summary>
    public bool RemovesUnreachable { get; init; }

    /// <summary>How long a majority must not have heard a voter; at least ten heartbeat intervals.</summary>
    public TimeSpan UnreachableAfter { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>
    /// The timeout after which a silent voter is dropped from the in-sync set
    /// (<see cref="Replicas.IProtocol.LeavesOutAfter"/>). It is zero in a protocol without such a set.
    /// </summary>
    public TimeSpan LeavesOutAfter { get; init; }

    /// <summary>How long a voter honors a read lease of an in-sync replica. Zero disables leases.</summary>
    public TimeSpan LeaseDuration { get; init; }

    /// <summary>How long the holder may use a lease after requesting it: the duration less twice the drift.</summary>
    public TimeSpan LeaseTerm { get; init; }

    /// <summary>The interval at which leases are renewed.</summary>
    public TimeSpan LeaseInterval { get; init; }

    /// <summary>How long an idle voter may be silent. This tolerates the loss of one idle heartbeat.</summary>
    internal TimeSpan MaxSilence => ((2 * IdleHeartbeatIntervals) + 1) * HeartbeatInterval;

    /// <summary>Whether the epochs maintain an in-sync set (<see cref="Lineup"/>) for the protocol.</summary>
    internal bool HasInSyncSet => LeavesOutAfter > TimeSpan.Zero;

    /// <summary>Reads the settings, including those of an in-sync set if the protocol has one.</summary>
    /// <param name="leavesOutAfter">The value of <see cref="Replicas.IProtocol.LeavesOutAfter"/>.</param>
    /// <exception cref="ConfigurationException">A value is not a duration.</exception>
    /// <exception cref="ArgumentException">A value is out of range. The message is one line for the user.</exception>
    public static EpochOptions Create(Config paxi, TimeSpan? leavesOutAfter)
    {
        const int MinHeartbeats = 4;
        var options = Create(paxi);
        if (leavesOutAfter is not { } silenceTimeout)
        {
            return options;
        }

        var lease = paxi.GetTimeSpan("lease.duration");
        var drift = paxi.GetLong("lease.max-drift") / 1e6;
        return options with
        {
            LeavesOutAfter = silenceTimeout,
            HeartbeatInterval = options.HeartbeatInterval < silenceTimeout / MinHeartbeats
                ? options.HeartbeatInterval
                : silenceTimeout / MinHeartbeats,
            LeaseDuration = lease,
            LeaseTerm = lease * ((1 - drift) / (1 + drift)),
            LeaseInterval = paxi.GetTimeSpan("heartbeat-interval"),
        };
    }

    /// <exception cref="ConfigurationException">A value is not a duration.</exception>
    /// <exception cref="ArgumentException"><c>epochs.unreachable-after</c> is too short.</exception>
    public static EpochOptions Create(Config paxi)
    {
        const int MinHeartbeats = 10;
        var options = new EpochOptions
        {
            HeartbeatInterval = paxi.GetTimeSpan("epochs.beat-interval"),
            RetransmitInterval = paxi.GetTimeSpan("retransmit-interval"),
            ChangeTimeout = paxi.GetTimeSpan("epochs.change-timeout"),
            TakesRequests = MemberChanges.Read(paxi) != MemberChangeAccess.Off,
            RemovesUnreachable = paxi.GetBoolean("epochs.remove-unreachable"),
            UnreachableAfter = paxi.GetTimeSpan("epochs.unreachable-after"),
        };
        return !options.RemovesUnreachable || options.UnreachableAfter >= MinHeartbeats * options.HeartbeatInterval ? options
            : throw new ArgumentException($"paxi.epochs.unreachable-after = {paxi.GetString("epochs.unreachable-after")}; "
                + $"it must be at least ten times paxi.epochs.beat-interval, {paxi.GetString("epochs.beat-interval")}");
    }
}

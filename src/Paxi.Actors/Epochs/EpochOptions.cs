using Akka.Configuration;

namespace Paxi.Actors.Epochs;

/// <summary>How the epochs behave; from the section <c>paxi</c>.</summary>
public sealed record EpochOptions
{
    /// <summary>A ballot with a counter from here on comes from no correct peer.</summary>
    internal const uint LargestCounter = uint.MaxValue / 2;

    /// <summary>While nothing depends on heartbeats, one is sent in this many heartbeat intervals.</summary>
    internal const int IdleHeartbeatIntervals = 20;

    /// <summary>Members tell each other what they know this often.</summary>
    public TimeSpan BeatInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>A proposal that was not decided is made again after once to twice this time.</summary>
    public TimeSpan RetransmitInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>A change that is not in force after this time is taken back.</summary>
    public TimeSpan ChangeTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>Whether a replica with an empty journal may bootstrap a cluster with other empty replicas.</summary>
    internal bool MayBootstrap { get; init; } = true;

    /// <summary>The highest <see cref="Epoch.Level"/> that this replica supports; 0 if its protocol has none.</summary>
    internal int SupportedLevel { get; init; }

    /// <summary>Whether replicas may ask for votes, for themselves.</summary>
    public bool TakesRequests { get; init; } = true;

    /// <summary>Whether a voter that most have not heard for <see cref="UnreachableAfter"/> is removed without an operator.</summary>
    public bool RemovesUnreachable { get; init; }

    /// <summary>At least ten beats.</summary>
    public TimeSpan UnreachableAfter { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Where the protocol decides only with all who take part: a voter that is silent for this time is left out (<see cref="Replicas.IProtocol.LeavesOutAfter"/>). Zero elsewhere.
    /// </summary>
    public TimeSpan LeavesOutAfter { get; init; }

    /// <summary>How long a voter stands by a lease, on its own clock; zero: no leases. Only with <see cref="LeavesOutAfter"/>.</summary>
    public TimeSpan LeaseDuration { get; init; }

    /// <summary>How long the holder may count on it, on its own clock, from when it asked: less by twice the drift.</summary>
    public TimeSpan LeaseTerm { get; init; }

    /// <summary>Leases are asked for this often.</summary>
    public TimeSpan LeaseInterval { get; init; }

    /// <summary>How long an idle voter may be silent. This tolerates the loss of one idle heartbeat.</summary>
    internal TimeSpan MaxSilence => ((2 * IdleHeartbeatIntervals) + 1) * BeatInterval;

    /// <summary>Whether the epochs maintain an in-sync set (<see cref="Lineup"/>) for the protocol.</summary>
    internal bool HasInSyncSet => LeavesOutAfter > TimeSpan.Zero;

    /// <summary>With what the protocol wants of the epochs.</summary>
    /// <param name="leavesOutAfter">By <see cref="Replicas.IProtocol.LeavesOutAfter"/>.</param>
    /// <exception cref="ConfigurationException">A value is no time.</exception>
    /// <exception cref="ArgumentException">A value is out of range: the one line to show.</exception>
    public static EpochOptions Create(Config paxi, TimeSpan? leavesOutAfter)
    {
        const int FewestBeats = 4;
        var options = Create(paxi);
        if (leavesOutAfter is not { } silence)
        {
            return options;
        }

        var lease = paxi.GetTimeSpan("lease.duration");
        var drift = paxi.GetLong("lease.max-drift") / 1e6;
        return options with
        {
            LeavesOutAfter = silence,
            BeatInterval = options.BeatInterval < silence / FewestBeats ? options.BeatInterval : silence / FewestBeats,
            LeaseDuration = lease,
            LeaseTerm = lease * ((1 - drift) / (1 + drift)),
            LeaseInterval = paxi.GetTimeSpan("heartbeat-interval"),
        };
    }

    /// <exception cref="ConfigurationException">A value is no time.</exception>
    /// <exception cref="ArgumentException">The voters would be removed too soon: the one line to show.</exception>
    public static EpochOptions Create(Config paxi)
    {
        const int FewestBeats = 10;
        var options = new EpochOptions
        {
            BeatInterval = paxi.GetTimeSpan("epochs.beat-interval"),
            RetransmitInterval = paxi.GetTimeSpan("retransmit-interval"),
            ChangeTimeout = paxi.GetTimeSpan("epochs.change-timeout"),
            MayBootstrap = paxi.GetBoolean("bootstrap", true),
            TakesRequests = MemberChanges.Read(paxi) != MemberChangeAccess.Off,
            RemovesUnreachable = paxi.GetBoolean("epochs.remove-unreachable"),
            UnreachableAfter = paxi.GetTimeSpan("epochs.unreachable-after"),
        };
        return !options.RemovesUnreachable || options.UnreachableAfter >= FewestBeats * options.BeatInterval ? options
            : throw new ArgumentException($"paxi.epochs.unreachable-after = {paxi.GetString("epochs.unreachable-after")}; "
                + $"it must be at least ten times paxi.epochs.beat-interval, {paxi.GetString("epochs.beat-interval")}");
    }
}

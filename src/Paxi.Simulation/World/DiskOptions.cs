namespace Paxi.TestKit.World;

/// <summary>How a <see cref="SimulatedDisk"/> behaves; may be replaced at any time.</summary>
public sealed record DiskOptions
{
    /// <summary>How long one commit with its sync takes; commits of one disk follow each other.</summary>
    public DelayDistribution WriteDelay { get; init; } =
        DelayDistribution.Uniform(TimeSpan.FromMicroseconds(100), TimeSpan.FromMicroseconds(800));

    /// <summary>
    /// The probability that a commit fails. After one failure, all later commits to that open store fail too.
    /// </summary>
    public double WriteFailure { get; init; }

    /// <summary>
    /// On a crash, the probability that a commit which was written but not yet synced survives all the same.
    /// </summary>
    public double UnsyncedSurvival { get; init; } = 0.3;

    /// <summary>
    /// On a crash, the probability that the first commit that does not survive leaves a torn record behind.
    /// </summary>
    public double TornTail { get; init; } = 0.5;

    /// <summary>
    /// Whether a commit without writes takes no time beyond waiting for earlier commits, as in the real journal.
    /// Otherwise it takes a <see cref="WriteDelay"/> like any other.
    /// </summary>
    public bool SkipsEmptySyncs { get; init; }

    /// <summary>The most commits that wait for the disk at once.</summary>
    public int LargestQueue { get; init; } = 1 << 16;

    internal DiskOptions Validated()
    {
        NetworkOptions.CheckProbability(WriteFailure, nameof(WriteFailure));
        NetworkOptions.CheckProbability(UnsyncedSurvival, nameof(UnsyncedSurvival));
        NetworkOptions.CheckProbability(TornTail, nameof(TornTail));
        return this;
    }
}

/// <summary>Counters of a disk's activity. They show whether a run actually exercised its faults.</summary>
internal sealed record DiskCounters
{
    /// <summary>Commits that were synced.</summary>
    public long Commits { get; internal set; }

    /// <summary>Commits that failed.</summary>
    public long Failed { get; internal set; }

    /// <summary>Commits that were lost in a crash because they were not synced.</summary>
    public long Lost { get; internal set; }

    /// <summary>The number of commits that survived a crash although they were never synced or acknowledged.</summary>
    public long Survived { get; internal set; }

    /// <summary>Torn records that a recovery found and cut off.</summary>
    public long TornTails { get; internal set; }

    /// <summary>How often a store was opened, which is once for the first start and once for each recovery.</summary>
    public long Opened { get; internal set; }
}

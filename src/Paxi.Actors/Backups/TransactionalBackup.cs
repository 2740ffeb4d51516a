namespace Paxi.Actors.Backups;

/// <summary>
/// Backs up a protocol in which each key has its own log. The backup shows one instant (a cut). If that fails, it at
/// least contains each transaction completely or not at all. README.md in this folder describes the steps. The class
/// has no network and no clock, so the command and the simulator run the same code: the caller completes each round
/// before it asks for the next.
/// </summary>
/// <param name="replicas">The first one that takes part sends the values.</param>
internal sealed class TransactionalBackup(IReadOnlyList<ReplicaId> replicas, Random random) : IDisposable
{
    /// <summary>The pauses double and add up to 38 s, which outlasts a restart and an abandoned recording.</summary>
    private const int MaxAttempts = 7;

    /// <summary>These attempts are counted separately, so that they leave enough for a backup without a cut.</summary>
    private const int MaxCuts = 5;

    /// <summary>The first <see cref="BackupRequest.MarginMilliseconds"/>. It doubles after each failed cut.</summary>
    private const int FirstMarginMilliseconds = 50;

    private static readonly TimeSpan s_backoff = TimeSpan.FromMilliseconds(600);

    private BackupContents _contents = new();

    /// <summary>The limit of <see cref="BackupContents.EstimatedBytes"/>.</summary>
    public long MaxBytes { get; init; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 2;

    /// <summary>How long the caller waits for an answer. A time that the replicas would not allow is reduced.</summary>
    public TimeSpan Timeout
    {
        get;
        init => field = TimeSpan.FromSeconds(Math.Min(value.TotalSeconds, BackupRequest.MaxTimeoutSeconds));
    }

    /// <summary>Whether to fail instead of continuing without a cut.</summary>
    public bool RequiresInstant { get; init; }

    /// <summary>Why the backup continues without a cut; null while it still tries to make one.</summary>
    public string? WhyNoInstant { get; set; }

    /// <summary>After the last round, why there is no backup; null if there is one.</summary>
    public BackupFailure? Failure { get; private set; }

    /// <exception cref="IOException">The temporary file for the values cannot be written.</exception>
    public IEnumerable<BackupRound> Rounds()
    {
        var suspects = new HashSet<ReplicaId>();
        var pause = TimeSpan.Zero;
        for (int failures = 0, cuts = 0; failures < MaxAttempts;)
        {
            var attempt = new BackupAttempt(random.NextInt64(), _contents, suspects, MaxBytes)
            {
                TimeoutSeconds = (int)Math.Ceiling(Timeout.TotalSeconds),
                CutMargin = WhyNoInstant is null ? FirstMarginMilliseconds << cuts : null,
            };
            foreach (var round in attempt.Rounds(replicas, pause))
            {
                yield return round;
            }

            Failure = attempt.Failure;
            switch (Failure)
            {
                case { ConcernsCut: false, IsFinal: false }:
                    pause = s_backoff * (1 << failures++);
                    break;
                case { ConcernsCut: true, IsFinal: false } when cuts + 1 < MaxCuts:
                    pause = s_backoff * (1 << cuts++);
                    break;
                case { ConcernsCut: true } when !RequiresInstant:
                    WhyNoInstant = Failure.Reason;
                    pause = TimeSpan.Zero;
                    break;
                default:
                    yield break;
            }

            _contents.Dispose();
            _contents = new BackupContents();
        }
    }

    /// <inheritdoc cref="BackupContents.Keys"/>
    public IEnumerable<KeyImage> Keys() => _contents.Keys();

    public void Dispose() => _contents.Dispose();
}

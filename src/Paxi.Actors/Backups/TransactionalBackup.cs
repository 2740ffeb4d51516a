namespace Paxi.Actors.Backups;

/// <summary>
/// Takes a backup of whole transactions, as docs/internals/backups.md describes. It has no network and no clock, so the
/// command and the simulator run the same code: the caller completes each round before it asks for the next.
/// </summary>
/// <param name="replicas">The first one that takes part sends the values.</param>
internal sealed class TransactionalBackup(IReadOnlyList<ReplicaId> replicas, Random random) : IDisposable
{
    private const int MaxAttempts = 5;

    private static readonly TimeSpan s_backoff = TimeSpan.FromMilliseconds(400);

    private BackupContents _contents = new();

    /// <summary>After the last round, why there is no backup; null if there is one.</summary>
    public BackupFailure? Failure { get; private set; }

    /// <exception cref="IOException">The temporary file for the values cannot be written.</exception>
    public IEnumerable<BackupRound> Rounds()
    {
        for (var failures = 0; failures < MaxAttempts; failures++)
        {
            var attempt = new BackupAttempt(random.NextInt64(), _contents);
            foreach (var round in attempt.Rounds(replicas, failures * s_backoff))
            {
                yield return round;
            }

            Failure = attempt.Failure;
            if (Failure is null or { IsFinal: true })
            {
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

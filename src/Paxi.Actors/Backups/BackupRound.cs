namespace Paxi.Actors.Backups;

/// <summary>Why a request or an attempt of a backup has failed.</summary>
/// <param name="IsFinal">Whether another attempt would be in vain.</param>
internal sealed record BackupFailure(string Reason, bool IsFinal = false)
{
    /// <summary>Whether an attempt without a cut (a common instant for all keys) might have succeeded.</summary>
    public bool ConcernsCut { get; init; }
}

/// <summary>One request to one replica. The sender sets either the answer or the failure.</summary>
internal sealed class BackupCall(ReplicaId replica, BackupRequest request)
{
    public ReplicaId Replica => replica;

    public BackupRequest Request => request;

    public BackupAnswer? Answer { get; set; }

    public BackupFailure? Failure { get; set; }
}

/// <summary>Calls that are made in parallel, after a delay.</summary>
internal sealed record BackupRound(BackupCall[] Calls, TimeSpan Delay = default);

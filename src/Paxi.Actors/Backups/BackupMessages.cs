namespace Paxi.Actors.Backups;

// The arguments and the result of AdminOperation.Backup, as JSON. Their property names and the numbers of the steps are
// part of the wire format. README.md in this folder has the procedure. Every request can be repeated.

internal enum BackupStep
{
    /// <summary>Begins to record transactions.</summary>
    Start = 1,

    /// <summary>Notes the replica's votes and the keys that transactions hold, and begins to wait for them.</summary>
    Mark = 2,

    /// <summary>Requests only what every answer has.</summary>
    Poll = 3,

    /// <summary>Requests the images of the keys from <see cref="BackupRequest.Cursor"/> on.</summary>
    List = 4,

    /// <summary>Requests the images of <see cref="BackupRequest.Keys"/>. The answer may omit the last ones.</summary>
    Read = 5,

    /// <summary>Ends the recording.</summary>
    End = 6,

    /// <summary>Pauses the learner. All later images show the keys as they are now.</summary>
    Cut = 7,

    /// <summary>Ends the pause. The command needs <see cref="BackupAnswer.HasChanged"/>.</summary>
    Confirm = 8,
}

/// <param name="Id">Random, and different for each attempt.</param>
internal sealed record BackupRequest(long Id, BackupStep Step)
{
    public const int FirstCursor = int.MaxValue;

    /// <summary>Bounds how long a learner is busy with one request.</summary>
    public const int MaxLimit = 8192;

    /// <summary>The limit of <see cref="TimeoutSeconds"/>.</summary>
    public const int MaxTimeoutSeconds = 600;

    /// <summary>In a start, how long the command waits for an answer. It asks no other replica meanwhile.</summary>
    public int TimeoutSeconds { get; init; }

    /// <summary>The number of records that the command has received, and the replica can drop.</summary>
    public long Received { get; init; }

    public int Cursor { get; init; } = FirstCursor;

    /// <summary>The most keys to list.</summary>
    public int Limit { get; init; } = MaxLimit;

    public bool WantsValues { get; init; }

    public byte[][] Keys { get; init; } = [];

    /// <summary>The question that <see cref="BackupAnswer.IsQuorum"/> answers.</summary>
    public BackupWait[] Waits { get; init; } = [];

    /// <summary>In a cut, how much longer than the previous round the pause may take.</summary>
    public int MarginMilliseconds { get; init; }
}

/// <summary>How many rounds of phase 2 an acceptor has received from a replica.</summary>
internal sealed record ProposerCount(ReplicaId Replica, long Rounds);

/// <summary>A replica that waits for no keys other than these.</summary>
internal sealed record BackupWait(ReplicaId Replica, byte[][] Keys);

internal sealed record BackupAnswer(long Epoch)
{
    /// <summary>The number of records since the start, including those that were not sent yet.</summary>
    public long Recorded { get; init; }

    /// <summary>The records after <see cref="BackupRequest.Received"/>, each a <see cref="KeyImage"/>.</summary>
    public ReadOnlyMemory<byte> Records { get; init; }

    /// <summary>The images that were requested.</summary>
    public ReadOnlyMemory<byte> Images { get; init; }

    /// <summary>The cursor at which a list continues; null at its end.</summary>
    public int? Next { get; init; }

    /// <summary>The replicas from which this one has fetched states since the start.</summary>
    public ReplicaId[] Sources { get; init; } = [];

    /// <summary>The keys that the replica still waits for; null if they are too many to list.</summary>
    public byte[][]? Awaited { get; init; }

    /// <summary>Whether, by the request's waits, every key has a phase-1 quorum that does not wait for it.</summary>
    public bool IsQuorum { get; init; }

    /// <summary>How many rounds of phase 2 the replica has received from each proposer.</summary>
    public ProposerCount[] Proposers { get; init; } = [];

    /// <summary>Whether any key has changed at the replica since its cut.</summary>
    public bool HasChanged { get; init; }
}

using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Backups;

/// <summary>What a <see cref="Recording"/> saves.</summary>
internal enum RecordingPhase
{
    /// <summary>Transactions. A backup without a cut stays in this phase.</summary>
    BeforeCut,

    /// <summary>Transactions, and each key before its first change.</summary>
    AfterCut,

    /// <summary>Only each key before its first change, because the transactions of the cut have ended.</summary>
    Copying,
}

/// <summary>
/// What a replica records during one attempt of a backup, so that the backup is consistent although writes continue.
/// The cut is the instant that the backup shows. README.md in this folder defines the other terms.
/// </summary>
internal sealed class Recording(long maxBytes)
{
    /// <summary>The memory that a record or a name takes in addition to its bytes.</summary>
    private const int OverheadBytes = 64;

    private readonly Queue<byte[]> _unreceived = new();
    private readonly OrderedDictionary<ObjectKey, long> _erasedIn = [];
    private readonly HashSet<ObjectKey> _changed = [];
    private long _bytes;

    public RecordingPhase Phase { get; set; }

    public bool WantsTransactions => Failure is null && Phase != RecordingPhase.Copying;

    /// <summary>The keys that have changed since the cut. Their images are among the records.</summary>
    public IReadOnlySet<ObjectKey> Changed => _changed;

    /// <summary>Until when the learner should wait for the confirmation of the cut; null if it need not.</summary>
    public TimeSpan? PausesUntil { get; set; }

    public TimeSpan LastRequestAt { get; set; }

    /// <summary>How long the command may be waiting for other replicas between two requests.</summary>
    public TimeSpan MaxSilence { get; init; }

    /// <summary>Whether any request has followed the start.</summary>
    public bool IsInUse { get; set; }

    /// <summary>Why the recording is incomplete; null while it is complete.</summary>
    public string? Failure { get; private set; }

    public long Recorded { get; private set; }

    /// <inheritdoc cref="BackupAnswer.Sources"/>
    public SortedSet<ReplicaId> Sources { get; } = [];

    /// <summary>The slots that the replica waits for, at most one for each key with a vote or a hold.</summary>
    public Dictionary<ObjectKey, long> Awaited { get; } = [];

    public int ErasedCount => _erasedIn.Count;

    public ObjectKey ErasedAt(int index) => _erasedIn.GetAt(index).Key;

    /// <inheritdoc cref="KeyPosition.ErasedIn"/>
    public long ErasedIn(ObjectKey key) => _erasedIn.Count == 0 ? 0 : _erasedIn.GetValueOrDefault(key);

    public void Add(KeyImage record)
    {
        var writer = new WireWriter(OverheadBytes + record.Key.Length + record.Value.Length);
        record.Write(writer);
        if (TryReserve(writer.Length))
        {
            _unreceived.Enqueue(writer.ToArray());
            Recorded++;
        }
    }

    /// <summary>Returns true if this is the key's first change after the cut.</summary>
    public bool TryAddChanged(ObjectKey key) =>
        Phase != RecordingPhase.BeforeCut && Failure is null && _changed.Add(key) && TryReserve(key.Length);

    public void Erase(ObjectKey key, long epoch)
    {
        Awaited.Remove(key);
        if (_erasedIn.ContainsKey(key) || TryReserve(key.Length))
        {
            _erasedIn[key] = epoch;
        }
    }

    /// <summary>Drops the received records, and returns the next ones, up to the one that passes the size.</summary>
    public ReadOnlyMemory<byte> RecordsAfter(long received, int bytes)
    {
        while (Recorded - _unreceived.Count < received && _unreceived.TryDequeue(out var dropped))
        {
            _bytes -= dropped.Length + OverheadBytes;
        }

        var writer = new WireWriter();
        foreach (var record in _unreceived.TakeWhile(_ => writer.Length < bytes))
        {
            writer.Raw(record);
        }

        return writer.WrittenMemory;
    }

    public void Fail(string reason)
    {
        Failure ??= reason;
        _unreceived.Clear();
        _erasedIn.Clear();
        _changed.Clear();
        PausesUntil = null;
    }

    private bool TryReserve(int bytes)
    {
        _bytes += bytes + OverheadBytes;
        if (_bytes > maxBytes)
        {
            Fail("concurrent changes have filled its memory for the backup");
        }

        return Failure is null;
    }
}

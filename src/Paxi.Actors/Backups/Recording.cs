using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Backups;

/// <summary>What a replica remembers for one attempt of a backup.</summary>
internal sealed class Recording(long maxBytes)
{
    /// <summary>The memory that a record or an erased name takes in addition to its bytes.</summary>
    private const int Overhead = 64;

    private readonly Queue<byte[]> _unreceived = new();
    private readonly OrderedDictionary<ObjectKey, long> _erasedIn = [];
    private long _bytes;

    public TimeSpan LastRequestAt { get; set; }

    /// <summary>How long the command may be waiting for other replicas between two requests.</summary>
    public TimeSpan MaxPause { get; init; }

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
        var writer = new WireWriter(Overhead + record.Key.Length + record.Value.Length);
        record.Write(writer);
        if (TryReserve(writer.Length))
        {
            _unreceived.Enqueue(writer.ToArray());
            Recorded++;
        }
    }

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
            _bytes -= dropped.Length + Overhead;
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
    }

    private bool TryReserve(int bytes)
    {
        _bytes += bytes + Overhead;
        if (_bytes > maxBytes)
        {
            Fail("transactions and sweeps have filled its memory for the backup");
        }

        return Failure is null;
    }
}

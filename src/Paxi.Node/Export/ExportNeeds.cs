using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Node.Common;

namespace Paxi.Node.Export;

/// <summary>The features and space that a cluster needs to import a file.</summary>
internal sealed class ExportNeeds
{
    public const string OffsetKey = "%offset";

    private const string HighestKey = "/highest";
    private const int JournalNumberDigits = 19;

    private readonly HashSet<string> _journals = new(StringComparer.Ordinal);
    private readonly HashSet<string> _unfinished = new(StringComparer.Ordinal);
    private readonly Dictionary<long, int> _keysOfLeases = [];
    private (string First, long Count)? _oversizedKeys;

    public long Keys { get; private set; }

    public long Leases => _keysOfLeases.Count;

    /// <summary>How many leases have more than one key.</summary>
    public long SharedLeases => _keysOfLeases.Values.Count(static keys => keys > 1);

    public int MostKeysOfOneLease => _keysOfLeases.Values.DefaultIfEmpty().Max();

    public TimeSpan LongestTimeToLive { get; private set; }

    public SavedLocks Locks { get; } = new();

    public long NameBytes { get; private set; }

    /// <summary>The size of the names and values, each with its length, as a store counts them.</summary>
    public long Bytes { get; private set; }

    /// <summary>What a voter counts for the keys that expire, where each key has its own log.</summary>
    public long DeadlineBytes { get; private set; }

    /// <summary>The prefixes of the journals of Paxi.Persistence that have keys in the file.</summary>
    public IReadOnlySet<string> Journals => _journals;

    /// <summary>The journals that were saved while a restore or an import was unfinished.</summary>
    public IReadOnlySet<string> UnfinishedJournals => _unfinished;

    /// <summary>Why a protocol without a total order cannot store the keys; null if it can.</summary>
    public string? WhyTotalOrder => _oversizedKeys is var (first, count)
        ? $"the protocol has no total order, so a key has at most {EntryLimits.Base.KeyBytes} bytes of UTF-8 and a "
            + $"value at most {EntryLimits.Base.ValueBytes} bytes. The file exceeds that at the key "
            + $"{ValueText.Show(KeyEncoding.GetBytes(first), 80)}{(count > 1 ? $" and {count - 1} more" : "")}; "
            + "use a cluster of paxos, or a file without such keys"
        : null;

    public void Add(ExportedKey entry)
    {
        var nameBytes = KeyEncoding.GetByteCount(entry.Key);
        if (entry.IsLeased)
        {
            _keysOfLeases[entry.Lease.Id] = _keysOfLeases.GetValueOrDefault(entry.Lease.Id) + 1;
            LongestTimeToLive = entry.Lease.TimeToLive > LongestTimeToLive ? entry.Lease.TimeToLive : LongestTimeToLive;
            DeadlineBytes += KeyDeadlines.BytesOf(nameBytes, hasLock: false);
        }
        else if (entry.FindHeldRecord() is not null)
        {
            DeadlineBytes += KeyDeadlines.BytesOf(nameBytes, hasLock: true);
        }

        Locks.Add(entry);
        Keys++;
        NameBytes += nameBytes;
        Bytes += BufferWriting.SizeOfBytes(nameBytes) + BufferWriting.SizeOfBytes(entry.Value.Length);
        if (EntryLimits.NeededBy(new Set(entry.Key, entry.Value)) != EntryLimits.Base)
        {
            _oversizedKeys = _oversizedKeys is var (first, count) ? (first, count + 1) : (entry.Key, 1);
        }

        if (entry.Key.EndsWith(RestoreMarker.Name, StringComparison.Ordinal))
        {
            _unfinished.Add(entry.Key[..^RestoreMarker.Name.Length]);
        }
        else if (IsJournalNumber(entry.Value) && JournalPrefixOf(entry.Key) is { } prefix)
        {
            _journals.Add(prefix);
        }
    }

    /// <summary>Whether the value has the 19 digits in which Paxi.Persistence stores a 64-bit number.</summary>
    public static bool IsJournalNumber(ReadOnlySpan<byte> value) =>
        value.Length == JournalNumberDigits && !value.ContainsAnyExceptInRange((byte)'0', (byte)'9');

    /// <summary>A journal keeps such numbers in <c>%offset</c> and <c>ID/highest</c> below its prefix.</summary>
    private static string? JournalPrefixOf(string key) =>
        key.EndsWith(OffsetKey, StringComparison.Ordinal) ? key[..^OffsetKey.Length]
        : key.EndsWith(HighestKey, StringComparison.Ordinal)
            ? key[..(key.AsSpan()[..^HighestKey.Length].LastIndexOf('/') + 1)]
        : null;
}

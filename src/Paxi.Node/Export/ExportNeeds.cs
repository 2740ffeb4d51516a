using Paxi.Actors.Clients;
using Paxi.Actors.Revisions;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Cli;

namespace Paxi.Node.Export;

/// <summary>What the keys of a file need from the cluster that gets them. Keys with a lease are not written.</summary>
internal sealed class ExportNeeds
{
    private (string First, long Count)? _large;

    /// <summary>The size of the keys and values. A store needs more than that.</summary>
    public long Bytes { get; private set; }

    /// <summary>The highest fence of a lock, except those that are too high for a floor.</summary>
    public long Fence { get; private set; }

    /// <summary>Why a protocol without a total order cannot store the keys; null if it can.</summary>
    public string? WhyTotalOrder => _large is var (first, count)
        ? $"the protocol has no total order, so a key has at most {EntryLimits.Base.KeyBytes} bytes of UTF-8 and a "
            + $"value at most {EntryLimits.Base.ValueBytes} bytes. The file exceeds that at the key "
            + $"{ValueText.Show(KeyEncoding.GetBytes(first), 80)}{(count > 1 ? $" and {count - 1} more" : "")}; "
            + "use a cluster of paxos, or a file without such keys"
        : null;

    public void Add(ExportedKey entry)
    {
        if (entry.IsLeased)
        {
            return;
        }

        Bytes += KeyEncoding.GetByteCount(entry.Key) + entry.Value.Length;
        if (EntryLimits.NeededBy(new Set(entry.Key, entry.Value)) != EntryLimits.Base)
        {
            _large = _large is var (first, count) ? (first, count + 1) : (entry.Key, 1);
        }

        if (entry.Key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal)
            && LockRecord.Parse(entry.Value) is { Fence: < StoreLimits.MaxBumpedRevision } record)
        {
            Fence = Math.Max(Fence, record.Fence);
        }
    }
}

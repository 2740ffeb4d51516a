using System.Runtime.InteropServices;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Indexes the long polls of watches by age, by key, and by channel (a client has one waiting read on each of its
/// channels). Each range is stored under the common prefix of its keys, so a changed key costs one lookup for each
/// prefix length in use, however many reads are waiting.
/// </summary>
internal sealed class HeldReadIndex
{
    private const long MaxBytes = 64 << 20;

    private readonly Dictionary<(ulong Session, int Channel), HeldRead> _byChannel = [];
    private readonly LinkedList<HeldRead> _byAge = [];

    /// <summary>The reads, keyed by the hash of the prefix. A collision only costs a comparison.</summary>
    private readonly Dictionary<int, HashSet<HeldRead>> _byPrefix = [];

    /// <summary>How many ranges have a prefix of each length.</summary>
    private readonly Dictionary<int, int> _prefixLengths = [];
    private long _bytes;

    public int Count => _byAge.Count;

    public HeldRead? Oldest => _byAge.First?.Value;

    public HeldRead? Find((ulong Session, int Channel) id) => _byChannel.GetValueOrDefault(id);

    /// <summary>Adds a read, or returns false if there is no room. Its channel must not be in use.</summary>
    public bool TryAdd(HeldRead held)
    {
        if (_bytes + held.Bytes > MaxBytes)
        {
            return false;
        }

        _bytes += held.Bytes;
        _byChannel.Add(held.Id, held);
        held.Node = _byAge.AddLast(held);
        foreach (var prefix in PrefixesOf(held))
        {
            (CollectionsMarshal.GetValueRefOrAddDefault(_byPrefix, KeyHash.Of(prefix.Span), out _) ??= []).Add(held);
            CollectionsMarshal.GetValueRefOrAddDefault(_prefixLengths, prefix.Length, out _)++;
        }

        return true;
    }

    public void Remove(HeldRead held)
    {
        _bytes -= held.Bytes;
        _byChannel.Remove(held.Id);
        _byAge.Remove(held.Node!);
        held.Node = null;
        foreach (var prefix in PrefixesOf(held))
        {
            var hash = KeyHash.Of(prefix.Span);
            if (_byPrefix.TryGetValue(hash, out var reads) && reads.Remove(held) && reads.Count == 0)
            {
                _byPrefix.Remove(hash);
            }

            if (--_prefixLengths[prefix.Length] == 0)
            {
                _prefixLengths.Remove(prefix.Length);
            }
        }
    }

    /// <summary>The reads that wait for this change, in an order that does not depend on the hashes.</summary>
    public IEnumerable<HeldRead> WaitingFor(ChangedKey change)
    {
        HashSet<HeldRead>? found = null;
        foreach (var length in _prefixLengths.Keys)
        {
            if (length > change.Key.Length
                || !_byPrefix.TryGetValue(KeyHash.Of(change.Key.AsSpan(0, length)), out var reads))
            {
                continue;
            }

            foreach (var held in reads)
            {
                if (held.Read.FromRevision <= change.Position && held.Ranges.Contains(change.Key))
                {
                    (found ??= []).Add(held);
                }
            }
        }

        return found is null ? [] : found.OrderBy(static held => held.Id);
    }

    private static IEnumerable<ReadOnlyMemory<byte>> PrefixesOf(HeldRead held) => held.Read.Ranges
        .Where(static range => range.Contains(range.Start.Span))
        .Select(static range => range.Start[..SharedLength(range)]);

    private static int SharedLength(KeyRange range)
    {
        if (range.IsSingle || range.IsEndless)
        {
            return range.IsSingle ? range.Start.Length : 0;
        }

        // The end of a prefix range is the prefix with its last byte incremented.
        var shared = range.Start.Span.CommonPrefixLength(range.End.Span);
        return shared == range.End.Length - 1 && shared < range.Start.Length
            && range.Start.Span[shared] + 1 == range.End.Span[shared]
            ? shared + 1
            : shared;
    }
}

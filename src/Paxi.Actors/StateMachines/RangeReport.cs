using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text.Unicode;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>One replica's report of one key in one of its logs, for a scan (see RangeMessages.cs).</summary>
/// <param name="Log">The number of the log among those that a <see cref="KeysQuery"/> passes.</param>
/// <param name="State">
/// The key's state as in a scan's result, or empty if the key is absent. Null if the replica has only the name, or has
/// voted for a write that it has not executed, or sends only <see cref="Digest"/>.
/// </param>
internal readonly record struct KeyClaim(ObjectKey Key, int Log, byte[]? State)
{
    /// <summary>The hash of the state; null if the replica cannot confirm that its state is current.</summary>
    public UInt128? Digest { get; init; }

    public KeyClaim WithDigest()
    {
        if (State is null)
        {
            return this;
        }

        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(State, hash);
        return this with { Digest = BinaryPrimitives.ReadUInt128LittleEndian(hash) };
    }
}

/// <summary>Counts the keys and bytes of a page.</summary>
internal struct PageRoom(int limit)
{
    private int _keys;
    private long _bytes;

    public readonly bool IsFull => _keys >= limit || _bytes >= ScanKeys.PageBytes;

    public void Take(ObjectKey key, byte[]? state, bool isNewKey = true)
    {
        _keys += isNewKey ? 1 : 0;
        _bytes += key.Length + (state?.Length ?? 0);
    }
}

/// <summary>One replica's page of a scan. The roles fill it while its <see cref="KeysQuery"/> passes them.</summary>
/// <param name="isLocal">Whether stale states are acceptable, so that unexecuted votes are ignored.</param>
internal sealed class RangeReport(ScanKeys scan, bool isLocal)
{
    private readonly WireWriter _state = new();
    private PageRoom _room = new(scan.Limit);

    public ScanKeys Scan => scan;

    public bool IsLocal => isLocal;

    /// <summary>After <see cref="EndLog"/>, these are in the scan's order and then by log, each once.</summary>
    public List<KeyClaim> Claims { get; private set; } = [];

    /// <summary>The first key that the page does not cover; null if it reaches the end of the range.</summary>
    public ObjectKey? Next { get; private set; }

    public bool Covers(ObjectKey key) => scan.Range.Contains(key.Span) && IsBeforeNext(key);

    /// <summary>Names a key without a state, in any order. This overrides a state of the same log.</summary>
    public void AddName(ObjectKey key, int log)
    {
        if (Covers(key) && IsKey(key))
        {
            Claims.Add(new KeyClaim(key, log, null));
        }
    }

    /// <summary>Adds the next key of a log; they come in the order of the scan, from its start.</summary>
    /// <param name="store">Has the key's state; null to name the key only.</param>
    /// <returns>False if the page ends before this key.</returns>
    public bool TryAdd(ObjectKey key, int log, KeyValueStore? store)
    {
        if (!Covers(key))
        {
            return false;
        }

        if (_room.IsFull)
        {
            Next = key;
            return false;
        }

        if (IsKey(key))
        {
            var state = store is null ? null : StateOf(key, store);
            Claims.Add(new KeyClaim(key, log, state));
            _room.Take(key, state);
        }

        return true;
    }

    /// <summary>Sorts the claims and limits them to one page, after a log has added its keys.</summary>
    public void EndLog()
    {
        Claims.RemoveAll(claim => !IsBeforeNext(claim.Key));
        Claims.Sort((left, right) => left.Key == right.Key
            ? (left.Log, left.State is not null).CompareTo((right.Log, right.State is not null))
            : scan.Compare(left.Key, right.Key));
        var (kept, room) = (new List<KeyClaim>(Math.Min(Claims.Count, scan.Limit)), new PageRoom(scan.Limit));
        foreach (var claim in Claims)
        {
            var isNewKey = kept.Count == 0 || kept[^1].Key != claim.Key;
            if (isNewKey && room.IsFull)
            {
                Next = claim.Key;
                break;
            }

            if (isNewKey || kept[^1].Log != claim.Log)
            {
                kept.Add(claim);
                room.Take(claim.Key, claim.State, isNewKey);
            }
        }

        (Claims, _room) = (kept, new PageRoom(scan.Limit));
    }

    /// <summary>A protocol may have objects that are not keys of the store.</summary>
    private static bool IsKey(ObjectKey key) =>
        key.Length is > 0 and <= KeyValueStore.MaxLargeKeyBytes && Utf8.IsValid(key.Span);

    private bool IsBeforeNext(ObjectKey key) => Next is not { } next || scan.Compare(key, next) < 0;

    private byte[] StateOf(ObjectKey key, KeyValueStore store)
    {
        _state.Clear();
        store.WriteEntry(key, scan, _state);
        return _state.ToArray();
    }
}

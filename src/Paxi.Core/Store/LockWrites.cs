using System.Globalization;

namespace Paxi.Actors.Store;

/// <summary>
/// Recognizes the keys of locks and elections, for which a full store has a reserve. The gateway admits writes by these
/// rules, and the store counts keys by the same rules.
/// </summary>
internal static class LockWrites
{
    /// <summary>Follows the name of a lock in the key that holds its record.</summary>
    public const string StateSuffix = "/.lock/state";

    /// <summary>A larger record counts as ordinary data, so it cannot use the reserve above the quota.</summary>
    public const int SmallRecordBytes = 4096;

    private const long LeasePrefix = 0x10CC;
    private const int LeaseRandomBits = 48;

    /// <summary>Makes a lease ID that tells the replicas that the lease is for a lock.</summary>
    public static long LeaseId(long random) =>
        (LeasePrefix << LeaseRandomBits) | (random & ((1L << LeaseRandomBits) - 1));

    /// <summary>Makes the ID of a repeatable acquisition, which is positive and has 16 hexadecimal digits.</summary>
    public static long AcquisitionId(long random) => (random & long.MaxValue) | (1L << 62);

    /// <summary>Whether the key is in a lock's queue: it ends with the ID of its lease or of an acquisition.</summary>
    public static bool IsQueueKey(string key, long lease) => IsNamedAfter(KeyEncoding.GetBytes(key), lease)
        || (IsLockLease(lease) && key[(key.LastIndexOf('/') + 1)..] is { Length: 16 } id
            && id.All(char.IsAsciiHexDigitLower));

    public static bool IsLockLease(long lease) => lease >> LeaseRandomBits == LeasePrefix;

    /// <summary>Whether a key with that lease, or 0 for none, belongs to a lock.</summary>
    public static bool IsLockKey(string key, long lease) => IsLockKey(KeyEncoding.GetBytes(key), lease);

    /// <inheritdoc cref="IsLockKey(string, long)"/>
    public static bool IsLockKey(ReadOnlySpan<byte> key, long lease) => lease == 0
        ? IsStateKey(key) || key.EndsWith(LockMarkers.ClaimSuffix) || key.EndsWith("/.lock/waited"u8)
        : IsLockLease(lease) || IsNamedAfter(key, lease) || IsAkkaLease(key);

    /// <summary>Whether it is the key that holds the record of a single-key lock.</summary>
    public static bool IsStateKey(ReadOnlySpan<byte> key) => key.EndsWith(LockMarkers.StateSuffix);

    /// <summary>Whether the key contains the default prefix of Paxi.Coordination.</summary>
    public static bool IsAkkaLease(string key) => IsAkkaLease(KeyEncoding.GetBytes(key));

    /// <summary>Whether the conditions ensure that the key exists. One on the value fails for an absent key.</summary>
    public static bool ReplacesRecord(Put put, IReadOnlyList<Condition> when) =>
        when.Any(condition => condition.Field == EntryField.Value && condition.Range == KeyRange.Of(put.Key));

    /// <summary>etcd's locks and elections end the key with the lease ID in hexadecimal.</summary>
    public static bool IsNamedAfter(ReadOnlySpan<byte> key, long lease)
    {
        var name = key[(key.LastIndexOf((byte)'/') + 1)..];
        var isNegative = name.StartsWith((byte)'-');
        return lease != 0 && long.TryParse(
                name[(isNegative ? 1 : 0)..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id)
            && (isNegative ? unchecked(-id) : id) == lease;
    }

    private static bool IsAkkaLease(ReadOnlySpan<byte> key) => key.IndexOf("akka/leases/"u8) >= 0;
}

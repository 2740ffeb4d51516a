using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Store;

/// <summary>
/// Leases where each key has its own log. Such a lease has one key and exists only in that key's state, so its ID
/// contains its time to live. The field <see cref="Put.Lease"/> says what a put does with it:
/// <code>
/// -id            starts the lease on this key
///  id            keeps the lease, which the key must have
/// long.MinValue  with KeepsValue: restarts the time to live, and makes no revision
/// -1             with KeepsValue: raises the revision of an absent key
/// id            := bit 62 set, seconds (29 bits), random (33 bits)
/// </code>
/// Without <see cref="StoreCode.StrictLeases"/>, a put that keeps the lease restarts the time to live, and the store
/// refuses -1.
/// </summary>
internal static class KeyLeases
{
    public const string OneKeyRule = "where each key has its own log, several keys cannot expire atomically, so a "
        + "lease has one key; use a lease for each key";

    private const int RandomBits = 33;
    private const long Mark = 1L << 62;
    private const long MaxSeconds = (1L << 29) - 1;

    /// <summary>Makes an ID. The time to live is rounded up to whole seconds, and limited to 17 years.</summary>
    public static long NewId(TimeSpan timeToLive, long random) => Mark
        | (Math.Clamp((long)Math.Ceiling(timeToLive.TotalSeconds), 1, MaxSeconds) << RandomBits)
        | (random & ((1L << RandomBits) - 1));

    /// <summary>Zero if the number is not the ID of such a lease.</summary>
    public static TimeSpan TimeToLiveOf(long id) =>
        TimeSpan.FromSeconds(id >= Mark ? (id >> RandomBits) & MaxSeconds : 0);

    /// <summary>The put that also starts the lease on its key.</summary>
    public static Put Starting(Put put, long id) => put with { Lease = -id };

    /// <summary>Restarts the time to live. It succeeds if the key still has the lease.</summary>
    public static Conditional Renewal(string key, long id) =>
        new([Has(key, id)], [new Put(key, default) { KeepsValue = true, Lease = long.MinValue }], []);

    /// <summary>Deletes the key. It succeeds if the key still has the lease.</summary>
    public static Conditional Revocation(string key, long id) =>
        new([Has(key, id)], [new DeleteRange(KeyRange.Of(key))], []);

    /// <summary>
    /// Revokes a lease whose first put may still arrive. If the key is absent, that put's <see cref="FirstPutGuard"/>
    /// fails from then on. A key with another client's value is left alone.
    /// </summary>
    public static Conditional Abandonment(string key, long id) => Revocation(key, id) with
    {
        Else =
        [
            new Conditional([Condition.Absent(key)], [new Put(key, default) { KeepsValue = true, Lease = -1 }], []),
        ],
    };

    public static bool IsRenewal(Put put) => put is { Lease: long.MinValue, KeepsValue: true };

    public static bool IsAbandonment(Put put) => put is { Lease: -1, KeepsValue: true };

    /// <summary>Whether <see cref="StoreCode.StrictLeases"/> can change the effect of the command.</summary>
    public static bool DependsOnStrictLeases(StoreCommand command) => command switch
    {
        // A FirstPutGuard contains a put with a positive lease.
        Put put => put.KeepsLease || put.Lease > 0 || IsAbandonment(put),
        Conditional conditional => conditional.Then.Concat(conditional.Else).Any(DependsOnStrictLeases),
        _ => false,
    };

    private static Condition Has(string key, long id) =>
        new(KeyRange.Of(key), EntryField.Lease, Relation.Equal) { Number = id };
}

/// <summary>
/// A gateway's own command. It deletes a key whose time to live has passed, unless the key was written or renewed since
/// the gateway started to count. The result is a plain <see cref="StoreResult"/>.
/// </summary>
internal sealed record ExpireKey(ObjectKey Key, long Revision, long Renewals) : StoreCommand
{
    internal override StoreCode Code => StoreCode.ExpireKey;
}

using System.Buffers.Binary;

namespace Paxi.Actors.Store;

// The store learns of a single-key lease from its first put, so it cannot tell that a delayed one comes after the lease
// has ended. The put therefore carries numbers that its client knew before it last checked that it holds the lease.
// It is refused, together with its whole transaction, if the leased key has been written since then:
//
//   - A key with a record, which survives a delete, must not be above the revision. That is 0, or a revision that this
//     key had before the check. Revisions never fall, so every later write of the key exceeds it.
//   - A key without a record was never written, or its record was erased by a sweep or lost with a zone. Both raise the
//     floor of new keys, as does a restore. So the floor must not be above the one that was known before the check.
//
// A number that is too low only causes a refusal, so a client may begin with revision 0 and any floor that it has seen.
// The floor is never compared with a record, because existing keys can be below it.
//
// A successor takes over by writing the leased key, so no put takes effect after that. Neither does it after the holder
// has abandoned an absent key. Until then, a late put is like that of a lease which expires late, as any lease may. The
// transaction's other keys need no guard, so their writers cannot starve it.
//
// A put with a TimeToLive has no guard. Nobody holds its lease beforehand, so it may be late like any other write.

/// <summary>
/// The condition under which a put starts a single-key lease. It is encoded as a transaction in place of the put:
/// <code>
/// if mod revision &lt; revision + 1 then the put, else a put that every store refuses
/// </code>
/// The floor is in the condition's unused value. Without <see cref="StoreCode.StrictLeases"/>, the store evaluates this
/// like any transaction, which takes a deleted key for a new one.
/// </summary>
/// <param name="Revision">The highest revision that the key may have.</param>
/// <param name="Floor">The highest <see cref="CreationFloors.Revision"/> at which the key may have no record.</param>
internal readonly record struct FirstPutGuard(long Revision, long Floor)
{
    /// <summary>The line of the refusal by a guard. It differs from that for a lease which has ended.</summary>
    public const string KeyMayHaveChanged = "the key may have changed since the lease was last held";

    /// <summary>It encodes no time to live, so no key has it.</summary>
    private const long NoLease = 1;

    /// <summary>Null unless <see cref="Around"/> has made the transaction.</summary>
    public static FirstPutGuard? Of(Conditional conditional) => conditional is
    {
        When: [{ Field: EntryField.ModRevision, Relation: Relation.Less, Value.Length: sizeof(long) } condition],
        Then: [Put],
        Else: [Put { Lease: NoLease }],
    }
        ? new(condition.Number - 1, BinaryPrimitives.ReadInt64LittleEndian(condition.Value.Span))
        : null;

    /// <summary>The guard that would have held, if a failed one has caused the refusal and the store says so.</summary>
    public static FirstPutGuard? ReportedBy(StoreRefusal refusal) => refusal is { Revision: 0, OldestRevision: 0 }
        ? null
        : new(refusal.Revision, refusal.OldestRevision);

    /// <summary>Makes the put start its <see cref="Put.Lease"/> if this guard holds.</summary>
    public Conditional Around(Put put)
    {
        var floor = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(floor, Floor);
        var unchanged = new Condition(KeyRange.Of(put.Key), EntryField.ModRevision, Relation.Less)
        {
            Number = Revision + 1,
            Value = floor,
        };
        return new([unchanged], [KeyLeases.Starting(put, put.Lease)], [new Put(put.Key, default) { Lease = NoLease }])
        {
            Mode = put.Mode,
            Timeout = put.Timeout,
            HasPriority = put.HasPriority,
        };
    }

    /// <param name="revision">The revision of the key, or 0 if the store has no record of it.</param>
    /// <param name="floor">The floor of new keys that the command carries.</param>
    /// <exception cref="StateMachines.InvalidCommandException">
    /// The guard does not hold. The refusal has both numbers for <see cref="ReportedBy"/>.
    /// </exception>
    public void Check(long revision, long floor)
    {
        if (revision > 0 ? revision > Revision : floor > Floor)
        {
            throw StoreRefusals.Of(StoreFault.NoSuchLease, KeyMayHaveChanged, floor, revision);
        }
    }
}

using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that the size of a transaction is linear in the size of its objects, not quadratic. The slots of a committed
/// transaction may hold a few times the bytes of the largest, plus a small amount per slot. An object's own new
/// state is not counted, because only one slot has it.
/// </summary>
internal sealed class TransactionBytesCheck : Check
{
    /// <summary>A commit, and up to three holds and releases that carry the command.</summary>
    private const int Copies = 4;

    /// <summary>An allowance for the object names and log positions in each slot.</summary>
    private const int BytesPerSlot = 256;

    private readonly HashSet<(string Log, long Slot)> _counted = [];
    private readonly Dictionary<UInt128, (int Slots, long Bytes, int Largest, bool IsCommitted)> _attempts = [];

    public override string Name => "bytes of a transaction";

    public override string Source => "docs/protocols/wpaxos.md, Transactions";

    public override void DecidedShare(ReplicaId replica, string log, long slot, SlotShare share)
    {
        if (!_counted.Add((log, slot)))
        {
            return;
        }

        var (slots, bytes, largest, isCommitted) = _attempts.GetValueOrDefault(share.Attempt);
        (slots, bytes, largest) = (slots + 1, bytes + share.Bytes, Math.Max(largest, share.Bytes));
        isCommitted |= share.Kind is SlotShareKind.Commit or SlotShareKind.Part;
        _attempts[share.Attempt] = (slots, bytes, largest, isCommitted);
        if (isCommitted && bytes > ((long)Copies * largest) + (slots * BytesPerSlot))
        {
            Violate(
                $"with slot {slot}{In(log)} a transaction has {bytes} bytes in {slots} slots, "
                + $"and the largest of them has {largest}");
        }
    }
}

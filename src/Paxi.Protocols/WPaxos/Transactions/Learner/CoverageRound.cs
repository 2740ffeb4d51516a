using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// One <see cref="CoverageQuery"/> about receipts, with its answers. They count only for the receipts that existed when
/// it was sent, because a slot that was empty then may have a part by now.
/// </summary>
/// <param name="asked">The members that get the query.</param>
internal sealed class CoverageRound(VoteSet asked)
{
    private readonly List<HeldReceipt> _receipts = [];

    /// <summary>For each place, the members that cover its slot, and those for which that is empty.</summary>
    private readonly OrderedDictionary<Place, (VoteSet Covered, VoteSet Empty)> _places = [];

    private VoteSet _silent = asked;
    private long _bytes;

    public Place[] Places => [.. _places.Keys];

    public bool IsOver => _receipts.Count == 0 || _silent.IsEmpty;

    /// <summary>The first receipt always has room. Its places fit into a message, because its part did.</summary>
    public bool HasRoom(Receipt receipt, int maxPlaces, int maxBytes) =>
        _receipts.Count == 0 || (_places.Count < maxPlaces && _bytes + receipt.Size <= maxBytes);

    public void Add(HeldReceipt held)
    {
        _receipts.Add(held);
        _bytes += held.Receipt.Size;
        foreach (var place in held.Receipt.Others)
        {
            _places.TryAdd(place, default);
        }
    }

    public void Record(int member, IReadOnlyList<SlotCoverage> slots)
    {
        _silent = _silent.Without(member);
        for (var index = 0; slots.Count == _places.Count && index < slots.Count; index++)
        {
            var (covered, empty) = _places.GetAt(index).Value;
            _places.SetAt(index, (
                slots[index] == SlotCoverage.Covered ? covered.With(member) : covered,
                slots[index] == SlotCoverage.Empty ? empty.With(member) : empty));
        }
    }

    /// <summary>Removes and returns the receipts that no recovery needs, by the answers so far.</summary>
    /// <param name="self">This replica's index.</param>
    public List<HeldReceipt> TakeUnneeded(KeyQuorums keys, int self)
    {
        var unneeded = new List<HeldReceipt>();
        Func<Place, bool> isSettled = IsSettled;
        _receipts.RemoveAll(held =>
        {
            var isUnneeded = held.Receipt.Others.All(isSettled);
            if (isUnneeded)
            {
                unneeded.Add(held);
            }

            return isUnneeded;
        });
        return unneeded;

        bool IsSettled(Place place)
        {
            var (covered, empty) = _places[place];
            var quorums = keys.Of(place.Object).Quorums;

            // A backup from this replica's journal alone needs the receipt until that journal has the slot.
            var isCovered = covered.Contains(self) && quorums.IsPhase2Quorum(covered);

            // A phase-2 quorum has voted for the part, so only a sweep can have emptied its slot.
            var isErased = quorums.IsPhase1Quorum(empty);
            return isCovered || isErased;
        }
    }
}

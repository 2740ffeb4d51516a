using System.Diagnostics.CodeAnalysis;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decided proposals that cannot be executed because an earlier slot of their object is missing. They are grouped by
/// object and sorted by slot.
/// </summary>
internal sealed class WaitingProposals
{
    private const int MaxEntries = 1 << 16;
    private const long MaxBytes = 64 << 20;

    private readonly Dictionary<ObjectKey, SortedList<long, Entry>> _entries = [];
    private long _bytes;

    public int Count { get; private set; }

    /// <summary>
    /// Returns false if there is no room. A proposal that already waits in the slot has the same content, perhaps in
    /// another ballot. This replica's own proposal is kept, because a client may wait for its results.
    /// </summary>
    /// <exception cref="InvariantException">
    /// Two different proposals are decided in one slot. The replica cannot know which one the others execute, so it
    /// must stop.
    /// </exception>
    public bool TryAdd(Place place, Proposal proposal, bool isOwn)
    {
        if (Count >= MaxEntries || _bytes > MaxBytes)
        {
            return false;
        }

        if (!_entries.TryGetValue(place.Object, out var entries))
        {
            _entries.Add(place.Object, entries = []);
        }

        if (!entries.TryGetValue(place.Slot, out var known))
        {
            Count++;
            _bytes += proposal.Size;
        }
        else if (!known.Proposal.HasContentOf(proposal))
        {
            throw new InvariantException("a slot has one decision",
                $"slot {place.Slot} of {place.Object} has two, from {known.Proposal.Place.Ballot} and {place.Ballot}");
        }

        entries[place.Slot] = known is null || isOwn ? new Entry(place.Slot, proposal, isOwn) : known;
        return true;
    }

    /// <summary>The first waiting proposal in the object's log.</summary>
    public bool TryPeek(ObjectKey key, [NotNullWhen(true)] out Entry? first)
    {
        first = _entries.TryGetValue(key, out var entries) ? entries.GetValueAtIndex(0) : null;
        return first is not null;
    }

    /// <summary>Removes the object's first proposal.</summary>
    public void Remove(ObjectKey key)
    {
        var entries = _entries[key];
        _bytes -= entries.GetValueAtIndex(0).Proposal.Size;
        Count--;
        entries.RemoveAt(0);
        if (entries.Count == 0)
        {
            _entries.Remove(key);
        }
    }

    internal sealed record Entry(long Slot, Proposal Proposal, bool IsOwn);
}

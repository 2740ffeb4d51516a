using System.Diagnostics.CodeAnalysis;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>What is decided and cannot be executed yet: an earlier slot of one of its objects is missing. By object, in the order of the slots.</summary>
internal sealed class WaitingProposals
{
    private const int MaxEntries = 1 << 16;
    private const long MaxBytes = 64 << 20;

    private readonly Dictionary<ObjectKey, SortedList<long, Entry>> _entries = [];
    private long _bytes;

    public int Count { get; private set; }

    public bool IsWaiting(ObjectKey key) => _entries.ContainsKey(key);

    /// <summary>False when there is no room. What waits in that slot already is the same, perhaps in another ballot; the own one stays, for somebody may wait for its results.</summary>
    /// <exception cref="InvalidOperationException">It is not the same: two proposals are decided in one slot. A replica that cannot know which of them the others execute must not go on.</exception>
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
            throw new InvalidOperationException(
                $"slot {place.Slot} of object {place.Object} is decided twice and differently, in ballots {known.Proposal.Place.Ballot} and {place.Ballot}");
        }

        entries[place.Slot] = known is null || isOwn ? new Entry(place.Slot, proposal, isOwn) : known;
        return true;
    }

    /// <summary>The first that waits in the object's log.</summary>
    public bool TryPeek(ObjectKey key, [NotNullWhen(true)] out Entry? first)
    {
        first = _entries.TryGetValue(key, out var entries) ? entries.GetValueAtIndex(0) : null;
        return first is not null;
    }

    /// <summary>Takes the first out.</summary>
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

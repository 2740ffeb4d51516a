using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// A reference to a state of a key: either the number of a current key, or a change whose previous state it is.
/// </summary>
internal readonly record struct Found(int Number, long Change)
{
    public ReadOnlySpan<byte> KeyIn(MvccStore store) =>
        Change == 0 ? store.Keys.KeyOf(Number) : store.History.Changes[Change].Key;

    public KeyState StateIn(MvccStore store) =>
        Change == 0 ? store.StateOf(Number) : store.History.Changes[Change].Before;
}

/// <summary>
/// Iterates in key order over the keys that a range had at a revision. It is valid until the next change. For a past
/// revision it merges the current keys with the deleted ones, and the keys that it skips are bounded by the history.
/// </summary>
internal struct RangeWalk
{
    /// <summary>Stands for the current state, including uncommitted writes.</summary>
    public const long Now = long.MaxValue;

    private readonly MvccStore _store;
    private readonly long _revision;
    private readonly bool _descends;
    private KeyOrder.Walk _present;
    private KeyOrder.Walk _deleted;

    /// <summary>The next key number of each walk, or -1 at its end.</summary>
    private int _nextPresent;
    private int _nextDeleted = -1;

    public RangeWalk(MvccStore store, KeyRange range, long revision, bool descends = false)
    {
        (_store, _revision, _descends) = (store, revision, descends);
        _nextPresent = StartWalk(store.Keys, range, out _present);
        if (revision != Now)
        {
            _nextDeleted = StartWalk(store.History.Deleted, range, out _deleted);
        }
    }

    /// <summary>How many keys the range has now.</summary>
    public static int Count(StoredKeys keys, KeyRange range)
    {
        if (range.IsSingle)
        {
            return keys.Find(range.Start.Span, out _) < 0 ? 0 : 1;
        }

        return keys.Between(range.Start.Span, range.End.Span, range.IsEndless).Count;
    }

    public bool TryNext(out Found found)
    {
        var history = _store.History;
        while (_nextPresent >= 0 || _nextDeleted >= 0)
        {
            if (_nextDeleted < 0 || (_nextPresent >= 0 && IsPresentFirst()))
            {
                var last = _revision == Now ? 0 : _store.Slots.Read(_nextPresent).LastChange;
                found = new Found(_nextPresent, history.FirstAfter(_revision, last));
                _present.TryNext(_descends, out _nextPresent);
            }
            else
            {
                found = new Found(-1, history.FirstAfter(_revision, history.LastChangeOf(_nextDeleted)));
                _deleted.TryNext(_descends, out _nextDeleted);
            }

            if (found.Change == 0 ? found.Number >= 0 : history.Changes.GrowthBy(found.Change) <= 0)
            {
                return true;
            }
        }

        found = default;
        return false;
    }

    private readonly bool IsPresentFirst() =>
        (_store.Keys.KeyOf(_nextPresent).SequenceCompareTo(_store.History.Deleted.KeyOf(_nextDeleted)) < 0)
        != _descends;

    private readonly int StartWalk(StoredKeys keys, KeyRange range, out KeyOrder.Walk walk)
    {
        if (range.IsSingle)
        {
            walk = default;
            return keys.Find(range.Start.Span, out _);
        }

        walk = keys.Between(range.Start.Span, range.End.Span, range.IsEndless);
        walk.TryNext(_descends, out var first);
        return first;
    }
}

using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The last executed slot of each object, like Raft's applied index, with digests for comparing two replicas. An object
/// costs a row of 36 bytes, its name, and the row's number in a hash bucket.
/// <code>
/// hash    := StableHash of the object
/// bucket  := the highest 8 bits of hash, which is hash >> 56
/// digest  := the sum over the objects of mix(hash + slot × odd constant), for the table and for each bucket
/// </code>
/// All replicas compute the same digests, so two tables are equal if their digests are, except for a collision, which
/// the next change resolves.
/// </summary>
internal sealed class LearnerTable
{
    private readonly ObjectTable<LearnerRow> _rows = new();
    private readonly Bucket[] _buckets = [.. Enumerable.Range(0, CatchUpWire.Buckets).Select(static _ => new Bucket())];

    /// <summary>The digests of the buckets. They are contiguous, because every executed slot changes one.</summary>
    private readonly ulong[] _digests = new ulong[CatchUpWire.Buckets];

    public int Objects => _rows.Count;

    public ulong Digest { get; private set; }

    /// <summary>The sum of the last slots of all objects.</summary>
    public long Slots { get; private set; }

    /// <summary>The object in that row. When an object is removed, the last one takes its row.</summary>
    public ObjectKey KeyAt(int row) => _rows.KeyAt(row);

    public long Executed(ObjectKey key) => _rows.GetValueOrDefault(key).Slot;

    /// <summary>The object's last executed slot, and the ballot of that slot.</summary>
    public Place Find(ObjectKey key)
    {
        var row = _rows.GetValueOrDefault(key);
        return new Place(key, row.Ballot, row.Slot);
    }

    /// <summary>Records that the object is executed up to this place.</summary>
    /// <returns>True if the object has just become dirty, and must be written at the next checkpoint.</returns>
    public bool Advance(Place place, bool isDirty)
    {
        var number = _rows.GetOrAdd(place.Object, out var isKnown);
        ref var row = ref _rows[number];
        if (place.Slot < row.Slot)
        {
            throw new InvariantException("an executed slot is never undone",
                $"object {place.Object} would go back from slot {row.Slot} to {place.Slot}");
        }

        var keyHash = StableHash.Of(place.Object);
        if (!isKnown)
        {
            _buckets[keyHash >> 56].Add(number);
        }

        var change = DigestTerm(keyHash, place.Slot) - (isKnown ? DigestTerm(keyHash, row.Slot) : 0);
        _digests[keyHash >> 56] += change;
        Digest += change;
        Slots += place.Slot - row.Slot;
        var becomesDirty = isDirty && !row.IsDirty;
        row = new LearnerRow(place.Slot, place.Ballot, isDirty || row.IsDirty, row.IsBehind);
        return becomesDirty;
    }

    /// <summary>Removes an erased object, if it has a row.</summary>
    public void Remove(ObjectKey key)
    {
        if (_rows.Find(key) is not (>= 0 and var number))
        {
            return;
        }

        var (keyHash, slot, last) = (StableHash.Of(key), _rows[number].Slot, _rows.Count - 1);
        _digests[keyHash >> 56] -= DigestTerm(keyHash, slot);
        (Digest, Slots) = (Digest - DigestTerm(keyHash, slot), Slots - slot);
        _buckets[keyHash >> 56].Remove(number);
        if (number < last)
        {
            _buckets[StableHash.Of(_rows.KeyAt(last)) >> 56].Renumber(last, number);
        }

        _rows.Remove(key);
    }

    /// <summary>Whether the object has executed slots that are neither logged nor in a checkpoint.</summary>
    public bool IsDirty(ObjectKey key) => _rows.GetValueOrDefault(key).IsDirty;

    /// <summary>Records that the object's checkpoint was sent to the disk.</summary>
    public Place Clean(ObjectKey key)
    {
        ref var row = ref _rows[_rows.Find(key)];
        row = new LearnerRow(row.Slot, row.Ballot, isDirty: false, isBehind: false);
        return new Place(key, row.Ballot, row.Slot);
    }

    /// <summary>Records whether the object is behind, as <see cref="ExecutedLog"/> defines it.</summary>
    /// <returns>False if that is no change, or if the object has no row.</returns>
    public bool SetBehind(ObjectKey key, bool isBehind)
    {
        if (_rows.Find(key) is not (>= 0 and var number) || _rows[number].IsBehind == isBehind)
        {
            return false;
        }

        ref var row = ref _rows[number];
        row = new LearnerRow(row.Slot, row.Ballot, row.IsDirty, isBehind);
        return true;
    }

    /// <summary>Returns the row's own instance of the name, so that a queue does not keep a second one alive.</summary>
    public ObjectKey Intern(ObjectKey key) => _rows.Find(key) is >= 0 and var number ? _rows.KeyAt(number) : key;

    /// <summary>Every object with its last executed slot.</summary>
    public IEnumerable<Place> Places() => Enumerable.Range(0, _rows.Count)
        .Select(number => new Place(_rows.KeyAt(number), _rows[number].Ballot, _rows[number].Slot));

    public ulong[] Digests() => [.. _digests];

    /// <summary>
    /// The objects of a bucket after the given one, ascending, or from the start if that is empty. Returns at least
    /// one, and otherwise no more than fit into the given bytes.
    /// </summary>
    public (List<Place> Places, bool IsLast) Read(int bucket, ObjectKey after, int max, int room)
    {
        var rows = _buckets[bucket].Sorted(_rows);
        var index = after.Length == 0 ? 0 : CountUpTo(rows, after);
        var places = new List<Place>(Math.Min(max, rows.Count - index));
        for (; index < rows.Count && places.Count < max; index++)
        {
            var row = _rows[rows[index]];
            var place = new Place(_rows.KeyAt(rows[index]), row.Ballot, row.Slot);
            room -= WPaxosWire.SizeOf(place);
            if (room < 0 && places.Count > 0)
            {
                break;
            }

            places.Add(place);
        }

        return (places, index == rows.Count);
    }

    /// <summary>The number of sorted rows whose objects are at or before this one.</summary>
    private int CountUpTo(List<int> rows, ObjectKey key)
    {
        var (low, high) = (0, rows.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _rows.KeyAt(rows[middle]) <= key ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private static ulong DigestTerm(ulong keyHash, long slot) =>
        StableHash.Mix(keyHash + ((ulong)slot * 0x9E37_79B9_7F4A_7C15));

    /// <summary>A row. To save memory, the slot shares a word with two flags: bit 1 is behind, bit 0 dirty.</summary>
    private readonly struct LearnerRow(long slot, Ballot ballot, bool isDirty, bool isBehind)
    {
        private readonly ulong _packed = ((ulong)slot << 2) | (isBehind ? 2UL : 0) | (isDirty ? 1UL : 0);

        public Ballot Ballot { get; } = ballot;

        public long Slot => (long)(_packed >> 2);

        public bool IsBehind => (_packed & 2) != 0;

        public bool IsDirty => (_packed & 1) != 0;
    }

    private sealed class Bucket
    {
        private readonly List<int> _rows = [];
        private bool _isSorted = true;

        public void Add(int row)
        {
            _rows.Add(row);
            _isSorted = false;
        }

        public void Remove(int row) => _rows.RemoveAt(_rows.LastIndexOf(row));

        public void Renumber(int from, int to) => _rows[_rows.LastIndexOf(from)] = to;

        /// <summary>The numbers of the rows, ascending by object.</summary>
        public List<int> Sorted(ObjectTable<LearnerRow> table)
        {
            if (!_isSorted)
            {
                _rows.Sort((one, other) => table.KeyAt(one).CompareTo(table.KeyAt(other)));
                _isSorted = true;
            }

            return _rows;
        }
    }
}

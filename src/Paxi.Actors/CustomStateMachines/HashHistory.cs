namespace Paxi.Actors.CustomStateMachines;

/// <summary>
/// Keeps the latest state hashes of a custom state machine, so that they can be compared when a peer's arrive, and
/// remembers the mismatches. Thread-safe.
/// </summary>
internal sealed class HashHistory
{
    /// <summary>The number of hashes that are kept for lagging peers.</summary>
    public const int MaxRetained = 2048;

    /// <summary>The number of hashes in each heartbeat.</summary>
    public const int MaxSent = 128;

    /// <summary>The number of mismatching logs or objects that are remembered for a peer.</summary>
    public const int MaxDifferences = 16;

    /// <summary>The number of a peer's hashes that are kept for each mismatch, to compare the peers.</summary>
    private const int MaxHashesOfDifference = 16;

    private readonly Lock _lock = new();
    private readonly Dictionary<HashPoint, (ulong Hash, long Number)> _localHashes = [];
    private readonly SortedDictionary<ReplicaId, Peer> _peers = [];
    private Queue<HashPoint> _order = new();
    private long _number;

    /// <summary>Why this replica computes no hashes; null if it does.</summary>
    public string? Obstacle { get; set; }

    public void Add(HashPoint point, ulong hash)
    {
        lock (_lock)
        {
            if (_localHashes.TryAdd(point, (hash, ++_number)))
            {
                _order.Enqueue(point);
            }

            if (_order.Count > MaxRetained)
            {
                _localHashes.Remove(_order.Dequeue());
            }
        }
    }

    /// <summary>Discards the hashes of that log, and all mismatches.</summary>
    public void Forget(string log)
    {
        lock (_lock)
        {
            _order = new Queue<HashPoint>(_order.Where(point => point.Name != log || !_localHashes.Remove(point)));
            _peers.Clear();
        }
    }

    public StateHash[] Latest()
    {
        lock (_lock)
        {
            return [.. _order.TakeLast(MaxSent).Select(point => new StateHash(point, _localHashes[point].Hash))];
        }
    }

    /// <summary>
    /// Compares a peer's hashes. A mismatch remains until a later hash of the same log or object is equal, or the peer
    /// restarts.
    /// </summary>
    /// <returns>How many of its hashes were compared for the first time, and the differences that are new.</returns>
    public (int Compared, List<HashPoint> Found) Compare(ReplicaId from, ulong start, IEnumerable<StateHash> hashes)
    {
        var (compared, found) = (0, new List<HashPoint>());
        lock (_lock)
        {
            if (!_peers.TryGetValue(from, out var peer) || peer.Start != start)
            {
                _peers[from] = peer = new Peer(start);
            }

            foreach (var (point, hash) in hashes)
            {
                if (_localHashes.TryGetValue(point, out var own) && peer.TryMarkCompared(own.Number))
                {
                    compared++;
                    if (peer.RecordComparison(new StateHash(point, hash), own.Number, isEqual: own.Hash == hash))
                    {
                        found.Add(point);
                    }
                }
            }
        }

        return (compared, found);
    }

    /// <summary>The given peers that have a mismatch, each with the position of one.</summary>
    public List<(ReplicaId Peer, HashPoint Point)> Differing(IEnumerable<ReplicaId> peers)
    {
        lock (_lock)
        {
            return [.. peers.Where(id => _peers.GetValueOrDefault(id)?.Differences.Count > 0)
                .Select(id => (id, _peers[id].Differences[0].Point))];
        }
    }

    /// <summary>The latest hashes of the given peers in each log or object that differs.</summary>
    public List<HashMismatch> Mismatches(IEnumerable<ReplicaId> peers)
    {
        lock (_lock)
        {
            return
            [
                .. from id in peers
                   where _peers.ContainsKey(id)
                   from difference in _peers[id].Differences
                   from hash in difference.Hashes
                   select new HashMismatch(id, hash),
            ];
        }
    }

    /// <summary>A log or object in which a peer differs.</summary>
    private sealed class Difference
    {
        /// <summary>The peer's hashes, oldest first.</summary>
        public List<StateHash> Hashes { get; } = [];

        /// <summary>The number of the local hash at <see cref="Point"/>.</summary>
        public long Number { get; private set; }

        public HashPoint Point => Hashes[^1].Point;

        public void Add(StateHash hash, long number)
        {
            Number = number;
            Hashes.Add(hash);
            if (Hashes.Count > MaxHashesOfDifference)
            {
                Hashes.RemoveAt(0);
            }
        }
    }

    private sealed class Peer(ulong start)
    {
        /// <summary>The numbers of the local hashes that were compared, indexed modulo the length.</summary>
        private readonly long[] _compared = new long[MaxRetained];

        public ulong Start => start;

        public List<Difference> Differences { get; } = [];

        public bool TryMarkCompared(long number)
        {
            var isFirst = _compared[number % MaxRetained] != number;
            _compared[number % MaxRetained] = number;
            return isFirst;
        }

        /// <returns>Whether that is a new difference.</returns>
        public bool RecordComparison(StateHash hash, long number, bool isEqual)
        {
            var difference = Differences.Find(
                known => known.Point.IsObject == hash.Point.IsObject && known.Point.Name == hash.Point.Name);
            if (difference is null)
            {
                if (isEqual || Differences.Count == MaxDifferences)
                {
                    return false;
                }

                Differences.Add(new Difference());
                Differences[^1].Add(hash, number);
                return true;
            }

            if (number > difference.Number && isEqual)
            {
                Differences.Remove(difference);
            }
            else if (number > difference.Number)
            {
                difference.Add(hash, number);
            }

            return false;
        }
    }
}

/// <summary>A hash of a peer that is not this replica's at the same position.</summary>
internal sealed record HashMismatch(ReplicaId Peer, StateHash Theirs);

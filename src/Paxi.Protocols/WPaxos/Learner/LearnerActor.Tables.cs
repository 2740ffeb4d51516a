using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// The comparison of tables: which objects is another replica ahead in?
internal sealed partial class LearnerActor
{
    /// <summary>Objects that a message tells of.</summary>
    private const int MaxEntries = 1024;

    private const int MaxEntryBytes = 1 << 20;

    private const int BucketsUnderWay = 8;

    private static readonly TimeSpan LongestTableWait = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How much longer than usual a peer's answer may take. It grows with each comparison that is given up, since on a
    /// long link no answer would ever be in time.
    /// </summary>
    private readonly Dictionary<ReplicaId, TimeSpan> _tableWaits = [];

    private Comparison? _comparison;

    /// <summary>One at a time; the peers ask again.</summary>
    private void OnCompare(ReplicaId peer)
    {
        if (_comparison is null && !_fetch.IsFull)
        {
            _comparison = new Comparison(peer) { AskedAt = Now };
            _context.Links.Send(peer, new TableRequest(_self, -1, default));
            TickIfBusy();
        }
    }

    private void TendComparison()
    {
        if (_comparison is { } comparison && _options.RetransmitInterval + _tableWaits.GetValueOrDefault(comparison.Peer) is var waited
            && comparison.AskedAt + waited <= Now)
        {
            _tableWaits[comparison.Peer] = waited < LongestTableWait ? waited : LongestTableWait;
            _comparison = null;
        }
    }

    private void OnTableRequest(TableRequest request)
    {
        if (request.Bucket < 0)
        {
            _context.Links.Send(request.From, new TableDigests(_self, _table.Digests()));
            return;
        }

        var (places, isLast) = _table.Read(request.Bucket, request.After, MaxEntries, MaxEntryBytes);
        _context.Links.Send(request.From, new TableEntries(_self, request.Bucket, isLast, places));
    }

    private void OnDigests(TableDigests digests)
    {
        if (_comparison is not { IsListed: false } comparison || digests.From != comparison.Peer || digests.Buckets.Count != WPaxosWire.Buckets)
        {
            return;
        }

        comparison.IsListed = true;
        var own = _table.Digests();
        for (var bucket = 0; bucket < own.Length; bucket++)
        {
            if (own[bucket] != digests.Buckets[bucket])
            {
                comparison.Buckets.Enqueue(bucket);
            }
        }

        AskBuckets(comparison);
    }

    private void OnEntries(TableEntries entries)
    {
        if (_comparison is not { } comparison || entries.From != comparison.Peer || !comparison.Asked.Contains(entries.Bucket))
        {
            return;
        }

        foreach (var place in entries.Places)
        {
            if (place.Slot <= Sanity.LargestSlot && place.Slot > _table.Executed(place.Object))
            {
                Want(place.Object, place.Slot, entries.From, TimeSpan.Zero);
            }
        }

        if (entries.IsLast || entries.Places.Count == 0)
        {
            comparison.Asked.Remove(entries.Bucket);
        }
        else
        {
            _context.Links.Send(comparison.Peer, new TableRequest(_self, entries.Bucket, entries.Places[^1].Object));
        }

        AskBuckets(comparison);
        AskNow();
    }

    /// <summary>Goes on with the buckets that are left; without one, or without room for more, that is the end.</summary>
    private void AskBuckets(Comparison comparison)
    {
        if (_fetch.IsFull || comparison.Buckets.Count + comparison.Asked.Count == 0)
        {
            _tableWaits.Remove(comparison.Peer);
            _comparison = null;
            return;
        }

        comparison.AskedAt = Now;
        while (comparison.Asked.Count < BucketsUnderWay && comparison.Buckets.TryDequeue(out var bucket))
        {
            comparison.Asked.Add(bucket);
            _context.Links.Send(comparison.Peer, new TableRequest(_self, bucket, default));
        }
    }

    private sealed class Comparison(ReplicaId peer)
    {
        public ReplicaId Peer { get; } = peer;

        /// <summary>Whether the digests of the buckets have come.</summary>
        public bool IsListed { get; set; }

        /// <summary>That differ, and were not asked for yet.</summary>
        public Queue<int> Buckets { get; } = new();

        public HashSet<int> Asked { get; } = [];

        /// <summary>At the beginning, or with the last answer.</summary>
        public TimeSpan AskedAt { get; set; }
    }
}

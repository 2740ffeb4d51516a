using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Anti-entropy between learners. It compares this replica's table with a peer's, bucket by bucket, and has the objects
/// fetched in which the peer is ahead. It also answers the comparisons of peers.
/// </summary>
internal sealed class TableComparer(
    ReplicaContext context, WPaxosOptions options, LearnerTable table, StateFetch fetch, ITimeProvider clock)
{
    /// <summary>The objects in one message.</summary>
    private const int MaxEntries = 1024;

    private const int MaxEntryBytes = 1 << 20;

    private const int MaxBucketsInFlight = 8;

    private static readonly TimeSpan MaxExtraTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How much longer than usual a peer's answer may take. It grows with each comparison that is given up, since on a
    /// long link no answer would ever be in time.
    /// </summary>
    private readonly Dictionary<ReplicaId, TimeSpan> _extraTimeouts = [];

    private Comparison? _comparison;

    public bool IsRunning => _comparison is not null;

    private TimeSpan Now => clock.MonotonicClock;

    /// <summary>Only one comparison runs at a time. One that is skipped is requested again.</summary>
    public void Start(ReplicaId peer)
    {
        if (_comparison is null && !fetch.IsFull)
        {
            _comparison = new Comparison(peer) { AskedAt = Now };
            context.Links.Send(peer, new TableRequest(context.Self, -1, default));
        }
    }

    /// <summary>Abandons a comparison whose peer has not answered in time.</summary>
    public void CheckTimeout()
    {
        if (_comparison is { } comparison
            && options.RetransmitInterval + _extraTimeouts.GetValueOrDefault(comparison.Peer) is var timeout
            && context.Saturation.TimeoutStart(comparison.AskedAt, comparison.Peer) + timeout <= Now)
        {
            _extraTimeouts[comparison.Peer] = timeout < MaxExtraTimeout ? timeout : MaxExtraTimeout;
            _comparison = null;
        }
    }

    public void OnRequest(TableRequest request)
    {
        if (request.Bucket < 0)
        {
            context.Links.Send(request.From, new TableDigests(context.Self, table.Digests()));
            return;
        }

        var (places, isLast) = table.Read(request.Bucket, request.After, MaxEntries, MaxEntryBytes);
        context.Links.Send(request.From, new TableEntries(context.Self, request.Bucket, isLast, places));
    }

    public void OnDigests(TableDigests digests)
    {
        if (_comparison is not { IsListed: false } comparison || digests.From != comparison.Peer
            || digests.Buckets.Count != WPaxosWire.Buckets)
        {
            return;
        }

        comparison.IsListed = true;
        var own = table.Digests();
        for (var bucket = 0; bucket < own.Length; bucket++)
        {
            if (own[bucket] != digests.Buckets[bucket])
            {
                comparison.Buckets.Enqueue(bucket);
            }
        }

        AskBuckets(comparison);
    }

    public void OnEntries(TableEntries entries)
    {
        if (_comparison is not { } comparison || entries.From != comparison.Peer
            || !comparison.Asked.Contains(entries.Bucket))
        {
            return;
        }

        foreach (var place in entries.Places)
        {
            if (place.Slot <= Validation.LargestSlot && place.Slot > table.Executed(place.Object))
            {
                fetch.Want(place.Object, place.Slot, entries.From, Now);
            }
        }

        if (entries.IsLast || entries.Places.Count == 0)
        {
            comparison.Asked.Remove(entries.Bucket);
        }
        else
        {
            var after = entries.Places[^1].Object;
            context.Links.Send(comparison.Peer, new TableRequest(context.Self, entries.Bucket, after));
        }

        AskBuckets(comparison);
        fetch.Ask(Now, table);
    }

    /// <summary>Asks for the next buckets. The comparison ends when none is left, or the fetch is full.</summary>
    private void AskBuckets(Comparison comparison)
    {
        if (fetch.IsFull || comparison.Buckets.Count + comparison.Asked.Count == 0)
        {
            _extraTimeouts.Remove(comparison.Peer);
            _comparison = null;
            return;
        }

        comparison.AskedAt = Now;
        while (comparison.Asked.Count < MaxBucketsInFlight && comparison.Buckets.TryDequeue(out var bucket))
        {
            comparison.Asked.Add(bucket);
            context.Links.Send(comparison.Peer, new TableRequest(context.Self, bucket, default));
        }
    }

    private sealed class Comparison(ReplicaId peer)
    {
        public ReplicaId Peer { get; } = peer;

        /// <summary>Whether the digests of the buckets have come.</summary>
        public bool IsListed { get; set; }

        /// <summary>The buckets that differ and were not requested yet.</summary>
        public Queue<int> Buckets { get; } = new();

        public HashSet<int> Asked { get; } = [];

        /// <summary>At the beginning, or with the last answer.</summary>
        public TimeSpan AskedAt { get; set; }
    }
}

using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Anti-entropy between learners. It compares this replica's table with a peer's, bucket by bucket, and has the objects
/// fetched in which the peer is ahead. It also answers the comparisons of peers.
/// </summary>
internal sealed class TableComparer(
    ReplicaContext context, WPaxosOptions options, LearnerTable table, BulkFetch fetch, ITimeProvider clock)
{
    /// <summary>The limit for the objects in one message.</summary>
    private const int MaxEntries = 1024;

    private const int MaxEntryBytes = 256 << 10;

    private const int MaxBucketsInFlight = 32;

    /// <summary>No further bucket is requested while so many objects wait for their states.</summary>
    private const int MaxMissing = 1 << 14;

    /// <summary>The timeout doubles with each repetition, because on a long link no answer would be in time.</summary>
    private const int MaxRepetitions = 3;

    /// <summary>The bucket number that requests the digests of all buckets.</summary>
    private const int AllDigests = -1;

    private Comparison? _comparison;

    public bool IsRunning => _comparison is not null;

    private TimeSpan Now => clock.MonotonicClock;

    public void Start(ReplicaId peer, bool isSecondPass = false)
    {
        _comparison = new Comparison(peer) { IsSecondPass = isSecondPass };
        _comparison.Pages.Enqueue((AllDigests, default));
        Continue();
    }

    public void Abandon() => _comparison = null;

    /// <summary>Repeats the requests that were not answered in time, or abandons the comparison.</summary>
    public void CheckTimeout()
    {
        if (_comparison is not { Asked.Count: > 0 } comparison
            || context.Saturation.TimeoutStart(comparison.AskedAt, comparison.Peer)
            + (options.RetransmitInterval * (1 << comparison.Doublings)) > Now)
        {
            return;
        }

        if (comparison.Repetitions++ == MaxRepetitions)
        {
            End(comparison, isComplete: false);
            return;
        }

        (comparison.AskedAt, comparison.Doublings) = (Now, Math.Max(comparison.Doublings, comparison.Repetitions));
        foreach (var (bucket, after) in comparison.Asked)
        {
            context.Links.Send(comparison.Peer, new TableRequest(context.Self, bucket, after));
        }
    }

    public void OnRequest(TableRequest request)
    {
        if (request.Bucket == AllDigests)
        {
            context.Links.Send(request.From, new TableDigests(context.Self, table.Digests()));
            return;
        }

        var (places, isLast) = table.Read(request.Bucket, request.After, MaxEntries, MaxEntryBytes);
        context.Links.Send(request.From, new TableEntries(context.Self, request.Bucket, isLast, places));
    }

    public void OnDigests(TableDigests digests)
    {
        if (_comparison is not { } comparison || digests.From != comparison.Peer
            || digests.Buckets.Count != CatchUpWire.Buckets || !comparison.Asked.Remove(AllDigests))
        {
            return;
        }

        var own = table.Digests();
        for (var bucket = 0; bucket < own.Length; bucket++)
        {
            if (own[bucket] != digests.Buckets[bucket])
            {
                comparison.Pages.Enqueue((bucket, default));
            }
        }

        (comparison.AskedAt, comparison.Repetitions) = (Now, 0);
        Continue();
    }

    public void OnEntries(TableEntries entries)
    {
        if (_comparison is not { } comparison || entries.From != comparison.Peer)
        {
            return;
        }

        // A repeated request may be answered twice.
        if (!comparison.Asked.TryGetValue(entries.Bucket, out var after))
        {
            return;
        }

        // The second answer may also arrive after the bucket's next page was requested.
        if (after.Length > 0 && entries.Places is [var first, ..] && first.Object <= after)
        {
            return;
        }

        var missing = entries.Places
            .Where(place => place.Slot <= Validation.MaxSlot && place.Slot > table.Executed(place.Object)).ToList();
        fetch.Want(entries.From, missing, Now);
        missing.ForEach(comparison.Missing.Enqueue);
        comparison.Asked.Remove(entries.Bucket);
        if (entries is { IsLast: false, Places: [.., var last] })
        {
            comparison.Pages.Enqueue((entries.Bucket, last.Object));
        }

        (comparison.AskedAt, comparison.Repetitions) = (Now, 0);
        Continue();
        fetch.Ask(Now);
    }

    /// <summary>Requests the next pages. The comparison ends when none is left, and the states have arrived.</summary>
    public void Continue()
    {
        if (_comparison is not { } comparison)
        {
            return;
        }

        while (comparison.Missing.TryPeek(out var place)
            && (table.Executed(place.Object) >= place.Slot || !fetch.Wants(place.Object)))
        {
            comparison.Missing.Dequeue();
            comparison.HasDroppedAny |= table.Executed(place.Object) < place.Slot;
        }

        while (comparison.Asked.Count < MaxBucketsInFlight && comparison.Missing.Count < MaxMissing
            && comparison.Pages.TryDequeue(out var page))
        {
            (comparison.Asked[page.Bucket], comparison.AskedAt) = (page.After, Now);
            context.Links.Send(comparison.Peer, new TableRequest(context.Self, page.Bucket, page.After));
        }

        if (comparison.Pages.Count + comparison.Asked.Count + comparison.Missing.Count > 0)
        {
            return;
        }

        if (comparison is { HasDroppedAny: true, IsSecondPass: false })
        {
            // The objects may have been queued for a replica that was then lost, although this peer has them too.
            Start(comparison.Peer, isSecondPass: true);
        }
        else
        {
            End(comparison, isComplete: !comparison.HasDroppedAny);
        }
    }

    private void End(Comparison comparison, bool isComplete)
    {
        _comparison = null;
        context.Role(WPaxosRoles.Peers).Tell(new TablesCompared(comparison.Peer, isComplete), ActorRefs.NoSender);
    }

    private sealed class Comparison(ReplicaId peer)
    {
        public ReplicaId Peer { get; } = peer;

        /// <summary>The pages that have not been requested yet.</summary>
        public Queue<(int Bucket, ObjectKey After)> Pages { get; } = new();

        /// <summary>The requests in flight, by bucket.</summary>
        public SortedDictionary<int, ObjectKey> Asked { get; } = [];

        /// <summary>The places in which the peer is ahead, until their states have arrived.</summary>
        public Queue<Place> Missing { get; } = new();

        /// <summary>Whether a fetch was given up, for example because its source was lost.</summary>
        public bool HasDroppedAny { get; set; }

        public bool IsSecondPass { get; init; }

        /// <summary>The time of the last request or answer.</summary>
        public TimeSpan AskedAt { get; set; }

        /// <summary>The number of retransmissions since the last answer.</summary>
        public int Repetitions { get; set; }

        public int Doublings { get; set; }
    }
}
